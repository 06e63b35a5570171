import { once } from 'node:events';
import { connect, createServer } from 'node:net';

// RFC 9113, 6.8: the frame with which a graceful shutdown begins. All streams may go on, and there is no error.
const GOAWAY = Buffer.from('000008' + '0700' + '00000000' + '7fffffff' + '00000000', 'hex');
// RFC 8446, 6: the fatal alert internal_error.
const TLS_ALERT = Buffer.from('1503030002' + '0250', 'hex');

/** One endpoint: a TCP relay to a member. With several members it is a load balancer that takes them in turn. */
export class Relay {
  /** What becomes of connections: `relay`, `silent` (for good), `reset` or `alert` (in reply to the next bytes). */
  mode = 'relay';
  /** For how long the member's bytes are held back. */
  delayMs = 0;
  /** `client` or `member`: one bit is flipped in the next bytes from there. */
  damageFrom;
  port = 0;
  #address;
  #members;
  #turn = 0;
  #server;
  #clients = new Set();

  constructor(address, members) {
    this.#address = address;
    this.#members = members;
  }

  get endpoint() {
    return `${this.#address}:${this.port}`;
  }

  /** Listens, on the same port each time. */
  async listen() {
    this.#server = createServer({ noDelay: true }, (client) => this.#accept(client));
    await once(this.#server.listen(this.port, this.#address), 'listening');
    this.port = this.#server.address().port;
  }

  /** Resets all connections, and refuses new ones until `listen`. */
  refuse() {
    this.#server.close();
    this.reset();
  }

  reset() {
    for (const client of this.#clients) {
      if (client.writable) client.resetAndDestroy();
      else client.destroy();
    }
  }

  /** Sends GOAWAY on all connections. Not for TLS. */
  goAway() {
    for (const client of this.#clients) client.write(GOAWAY);
  }

  #accept(client) {
    const { address, clientPort } = this.#members[this.#turn++ % this.#members.length];
    const member = connect({ host: address, port: clientPort, noDelay: true });
    this.#clients.add(client);
    let isSilent = false;
    let queue = Promise.resolve();
    const later = (action) => {
      const due = new Promise((resolve) => setTimeout(resolve, this.delayMs));
      queue = Promise.all([queue, due]).then(action);
    };
    const pass = (from, bytes, write) => {
      isSilent ||= this.mode === 'silent';
      if (isSilent || !client.writable) return;
      if (this.damageFrom === from) {
        bytes[bytes.length - 1] ^= 1;
        this.damageFrom = undefined;
      }
      if (this.mode === 'reset') client.resetAndDestroy();
      else if (this.mode === 'alert') client.end(TLS_ALERT);
      else write();
    };
    client.on('data', (bytes) => pass('client', bytes, () => member.write(bytes)));
    member.on('data', (bytes) => pass('member', bytes, () => later(() => client.write(bytes))));
    client.on('close', () => {
      this.#clients.delete(client);
      member.destroy();
    });
    member.on('close', () => later(() => client.destroy()));
    for (const socket of [client, member]) socket.on('error', () => undefined);
  }
}
