import { createRequire } from 'node:module';
import { createServer } from 'node:http2';
import { loadSync } from '@grpc/proto-loader';
import { wrapped } from './grpc-stand-in.ts';
import { freePort } from './ports.ts';

const definition = loadSync(createRequire(import.meta.url).resolve('etcd3/proto/rpc.proto'), {
  keepCase: true,
  longs: String,
  enums: String,
  defaults: true,
  oneofs: true,
});

function method(service, name) {
  const methods = definition[`etcdserverpb.${service}`];

  const found = methods[name];
  if (found === undefined) throw new Error(`rpc.proto has no ${service}.${name}`);
  return found;
}

const RANGE = method('KV', 'Range');
const KEEP_ALIVE = method('Lease', 'LeaseKeepAlive');

/**
 * A server of HTTP/2 that answers `Range` and `LeaseKeepAlive`, and whose answers say over which connection they came: the member ID is the
 * number of the connection, counted over all servers of a test.
 */
export class SessionServer {
  /** The connections that are open, the oldest first. */
  sessions = new Map();
  #sockets = new Set();
  /**
   * Each keepalive stream. `asked`: the lease of each request so far. `token`: what the client sent when it opened the
   * stream. `answer(lease)` sends one answer, asked for or not. `end(status)` ends it; etcd 3.6 does so with 1 (CANCELLED).
   */
  keepalives = [];
  /** Comes to answer each keepalive; answers at once unless said otherwise. */
  onKeepAlive = (stream, leaseId) => stream.answer(leaseId);
  static #lastNumber = 0;
  #server;
  #port = 0;

  constructor() {
    this.#server = this.#make();
  }

  static async start(host = '127.0.0.1') {
    const server = new SessionServer();
    await server.#listen(host, await freePort(host));
    return server;
  }

  get port() {
    return this.#port;
  }

  /** How many connections there have been. */
  static get count() {
    return SessionServer.#lastNumber;
  }

  /** Ends all connections at once, by their sockets: a session that was told to close, and then to be destroyed, leaves its socket open. */
  cut() {
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Ends all connections and takes new ones on the same port, as a process that was started again does. */
  async restart() {
    const { address } = this.#server.address();
    await this.#stop();
    this.#server = this.#make();
    await this.#listen(address, this.#port);
  }

  async [Symbol.asyncDispose]() {
    await this.#stop();
  }

  #make() {
    const server = createServer();
    server.on('connection', (socket) => {
      this.#sockets.add(socket);
      socket.once('close', () => this.#sockets.delete(socket));
    });
    server.on('session', (session) => {
      SessionServer.#lastNumber += 1;
      const number = SessionServer.#lastNumber;
      this.sessions.set(number, session);
      session.on('error', () => undefined);
      session.once('close', () => this.sessions.delete(number));
      session.on('stream', (stream, headers) => {
        stream.on('error', () => undefined);
        const header = { cluster_id: '1', member_id: String(number), revision: '1', raft_term: '1' };
        const { ':path': path, token } = headers;
        if (path === KEEP_ALIVE.path) this.#serveKeepAlive(stream, header, token?.toString());
        else this.#serveRange(stream, header);
      });
    });
    return server;
  }

  #serveRange(stream, header) {
    stream.resume();
    stream.once('end', () => {
      if (stream.destroyed) return;
      greet(stream);
      stream.end(wrapped(RANGE.responseSerialize({ header, kvs: [], count: '0' })));
    });
  }

  #serveKeepAlive(stream, header, token) {
    let status = 0;
    const keepalive = {
      asked: [],
      token,
      get isClosed() {
        return stream.closed;
      },
      answer: (ID, ttl = 9) => {
        const answer = { header, ID, TTL: String(ttl) };
        if (!stream.destroyed) stream.write(wrapped(KEEP_ALIVE.responseSerialize(answer)));
      },
      end: (code = 0) => {
        status = code;
        stream.end();
      },
    };
    this.keepalives.push(keepalive);
    greet(stream, () => status);
    stream.on('data', (bytes) => {
      // Each request comes in one piece, behind 5 bytes of head.
      const { ID } = KEEP_ALIVE.requestDeserialize(bytes.subarray(5));
      keepalive.asked.push(String(ID));
      this.onKeepAlive(keepalive, String(ID));
    });
  }

  async #listen(host, port) {
    await new Promise((resolve) => this.#server.listen(port, host, resolve));
    this.#port = this.#server.address().port;
  }

  async #stop() {
    const closed = new Promise((resolve) => this.#server.close(() => resolve()));
    this.cut();
    await closed;
  }
}

function greet(stream, status = () => 0) {
  stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true });
  stream.on('wantTrailers', () => {
    const code = status();
    stream.sendTrailers({
      'grpc-status': String(code),
      ...(code === 0 ? {} : { 'grpc-message': 'context canceled' }),
    });
  });
}
