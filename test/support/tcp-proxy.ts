import { connect, createServer } from 'node:net';
import { freePort } from './ports.ts';

/**
 * A TCP relay in front of one server, whose faults can be turned on and off while it runs:
 *
 * - `pause(direction)`: what is sent stays in the relay until `resume`; TCP itself goes on, so nobody sees an error;
 * - `drop(direction)`: what is sent is thrown away for good, which no stream recovers from;
 * - `cut()`: all connections are reset, new ones are welcome;
 * - `refuse()` / `accept()`: nobody listens on the port any more, and again;
 * - `lead(endpoint)`: new connections go to another server;
 * - `blackHole()`: both directions paused, for the connections that are open and for all to come.
 */
export class TcpProxy {
  #links = new Set();
  #paused = new Set();
  #dropped = new Set();
  #target;
  #server;
  #address;
  #port = 0;
  /** For how long bytes are kept, in each direction. */
  delayMs = 0;
  /** How many connections were accepted so far. */
  accepted = 0;
  /** How many bytes were relayed so far in each direction. */
  relayed = { toServer: 0, fromServer: 0 };
  /** Called with each part that is relayed, in either direction. */
  onBytes;

  constructor(target) {
    this.#target = target;
    this.#server = this.#makeServer();
  }

  /** Starts a relay to `endpoint` (`host:port`), by default on a free port of 127.0.0.1. */
  static async start(endpoint, { address = '127.0.0.1', port } = {}) {
    const proxy = new TcpProxy(targetFrom(endpoint));
    proxy.#address = address;
    // Not one of the kernel's choice, which any connection or other test could take between `refuse` and `accept`.
    proxy.#port = port ?? (await freePort());
    await proxy.accept();
    return proxy;
  }

  /** `address:port`, as in the helper's `hosts`. */
  get endpoint() {
    return `${this.#address}:${this.#port}`;
  }

  /** How many connections are open now. */
  get open() {
    return this.#links.size;
  }

  pause(direction) {
    this.#paused.add(direction);
    for (const link of this.#links) source(link, direction).pause();
  }

  drop(direction) {
    this.#dropped.add(direction);
  }

  /** Ends `pause`, `drop` and `blackHole`; what was paused is delivered now. */
  resume() {
    this.#paused.clear();
    this.#dropped.clear();
    for (const link of this.#links) {
      link.client.resume();
      link.server.resume();
    }
  }

  blackHole() {
    this.pause('toServer');
    this.pause('fromServer');
  }

  cut() {
    for (const { client, server } of this.#links) {
      client.resetAndDestroy();
      server.resetAndDestroy();
    }
  }

  /** Relays the connections to come to another server. */
  lead(endpoint) {
    this.#target = targetFrom(endpoint);
  }

  /** Stops listening; resolves when connections are refused. Open connections stay open. */
  async refuse() {
    const closing = this.#server;
    // `close` waits for the open connections too; the port itself is free at once.
    closing.close();
    this.#server = this.#makeServer();
    await new Promise((resolve) => setImmediate(resolve));
  }

  /** Listens, after `refuse` on the same port as before. */
  async accept() {
    await new Promise((resolve, reject) => {
      this.#server.once('error', reject);
      this.#server.listen(this.#port, this.#address, resolve);
    });
  }

  async [Symbol.asyncDispose]() {
    await this.refuse();
    this.cut();
  }

  #makeServer() {
    return createServer((client) => {
      this.accepted += 1;
      const server = connect(this.#target.port, this.#target.host);
      const link = { client, server };
      this.#links.add(link);
      this.#relay(link, 'toServer');
      this.#relay(link, 'fromServer');
      const end = () => {
        this.#links.delete(link);
        client.destroy();
        server.destroy();
      };
      for (const socket of [client, server]) {
        socket.setNoDelay(true);
        // A connection that was cut ends with an error, here and at the other end: it is what was asked for.
        socket.on('error', end);
        socket.on('close', end);
      }
    });
  }

  #relay(link, direction) {
    const from = source(link, direction);
    const to = from === link.client ? link.server : link.client;
    from.on('data', (bytes) => {
      if (this.#dropped.has(direction)) return;
      this.relayed[direction] += bytes.length;
      this.onBytes?.(bytes);
      if (this.delayMs === 0) to.write(bytes);
      else setTimeout(() => to.write(bytes), this.delayMs);
    });
    from.on('end', () => to.end());
    if (this.#paused.has(direction)) from.pause();
  }
}

function targetFrom(endpoint) {
  const colon = endpoint.lastIndexOf(':');
  return { host: endpoint.slice(0, colon), port: Number(endpoint.slice(colon + 1)) };
}

function source(link, direction) {
  return direction === 'toServer' ? link.client : link.server;
}
