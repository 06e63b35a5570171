import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer } from 'node:net';

const TYPE = { a: 1, aaaa: 28, srv: 33 };
const CNAME = 5;
const NXDOMAIN = 3;
const SERVFAIL = 2;

function encodeName(name) {
  const labels = name.split('.').filter((label) => label !== '');
  return Buffer.concat([
    ...labels.map((label) => Buffer.concat([Buffer.from([label.length]), Buffer.from(label)])),
    Buffer.from([0]),
  ]);
}

function decodeQuestion(query) {
  const labels = [];
  let at = 12;
  for (;;) {
    const length = query.readUInt8(at);
    at += 1;
    if (length === 0) break;
    labels.push(query.toString('latin1', at, at + length));
    at += length;
  }
  return { name: labels.join('.').toLowerCase(), type: query.readUInt16BE(at), end: at + 4 };
}

/** `::1`, the only address of IPv6 that the tests tell. */
const LOOPBACK_6 = Buffer.alloc(16).fill(1, 15);

function answersFor(zone, type) {
  const addresses = zone.addresses ?? [];
  switch (type) {
    case TYPE.a:
      return addresses
        .filter((text) => !text.includes(':'))
        .map((text) => Buffer.from(text.split('.').map(Number)));
    case TYPE.aaaa:
      return addresses.filter((text) => text === '::1').map(() => LOOPBACK_6);
    case TYPE.srv:
      return (zone.srv ?? []).map(({ host, port, priority = 0, weight = 0 }) => {
        const head = Buffer.alloc(6);
        head.writeUInt16BE(priority, 0);
        head.writeUInt16BE(weight, 2);
        head.writeUInt16BE(port, 4);
        return Buffer.concat([head, encodeName(host)]);
      });
    default:
      return [];
  }
}

const LATE_MS = 1_200;
const TRUNCATED = 0x0200;

/** A name server for tests: it knows what it is told, and can be made to fail or to fall silent. */
export class DnsServer {
  zones = new Map();
  /** Names asked for so far, in order, once for each question. */
  asked = [];
  mood = 'answers';
  /** Before each answer, as of a distant server. */
  delayMs = 0;
  /** Questions of these types get no answer, whatever the mood. */
  drops = new Set();
  /** Questions about these names get none either. */
  dropsNames = new Set();
  #socket;
  #tcp;
  #isClosed = false;

  constructor(socket, tcp) {
    this.#socket = socket;
    this.#tcp = tcp;
    socket.on('message', (query, sender) => {
      const { name, type, end } = decodeQuestion(query);
      this.asked.push(name);
      if (this.mood === 'silent' || this.dropsNames.has(name)) return;
      for (const dropped of this.drops) if (TYPE[dropped] === type) return;
      const send = () => {
        const reply = this.#reply(query, name, type, end, this.mood === 'truncates');
        if (!this.#isClosed) socket.send(reply, sender.port, sender.address);
      };
      const delayMs = this.mood === 'late' ? LATE_MS : this.delayMs;
      if (delayMs > 0) setTimeout(send, delayMs).unref();
      else send();
    });
    tcp.on('connection', (connection) => {
      connection.on('error', () => undefined);
      connection.on('data', (message) => {
        const query = message.subarray(2);
        const { name, type, end } = decodeQuestion(query);
        const reply = this.#reply(query, name, type, end, false);
        const length = Buffer.alloc(2);
        length.writeUInt16BE(reply.length);
        connection.end(Buffer.concat([length, reply]));
      });
    });
  }

  get address() {
    return this.#socket.address().address;
  }

  static async start(address) {
    const tcp = createServer().listen(53, address);
    const socket = createSocket('udp4').bind(53, address);
    await Promise.all([tcp, socket].map((one) => once(one, 'listening')));
    return new DnsServer(socket, tcp);
  }

  async [Symbol.asyncDispose]() {
    this.#isClosed = true;
    await new Promise((resolve) => this.#socket.close(resolve));
    await new Promise((resolve) => this.#tcp.close(() => resolve()));
  }

  #reply(query, name, type, end, isTruncated) {
    const zone = this.mood === 'denies' ? undefined : this.zones.get(name);
    const isLoop = this.mood === 'aliasLoop';
    const known = zone === undefined || this.mood === 'fails' || isTruncated ? [] : answersFor(zone, type);
    const answers = isLoop ? [encodeName(name)] : known;
    const head = Buffer.alloc(12);
    query.copy(head, 0, 0, 2);
    if (this.mood === 'otherId') head.writeUInt16BE(query.readUInt16BE(0) ^ 1, 0);
    const code = this.mood === 'fails' ? SERVFAIL : zone === undefined ? NXDOMAIN : 0;
    head.writeUInt16BE(0x8580 | code | (isTruncated ? TRUNCATED : 0), 2); // an authoritative answer, recursion available
    head.writeUInt16BE(1, 4);
    head.writeUInt16BE(answers.length, 6);
    const records = answers.map((data) => {
      const record = Buffer.alloc(12);
      record.writeUInt16BE(0xc00c, 0); // the name of the question
      record.writeUInt16BE(isLoop ? CNAME : type, 2);
      record.writeUInt16BE(1, 4); // IN; the TTL stays 0
      record.writeUInt16BE(data.length, 10);
      return Buffer.concat([record, data]);
    });
    const question =
      this.mood === 'otherName'
        ? Buffer.concat([encodeName('other.test'), query.subarray(end - 4, end)])
        : query.subarray(12, end);
    return Buffer.concat([head, question, ...records]);
  }
}
