/**
 * A connection to ctdbd's socket, as smbd has one. It matches replies to controls, and knows nothing of their meaning. The
 * tool `ctdb` will not do for the fence: from 4.22 on it needs a readable ctdb.conf, and each call is a fork.
 */
import { connect, type Socket } from 'node:net';
import {
  broadcastPacket,
  controlPacket,
  messagePacket,
  OPCODE,
  type Packet,
  PacketReader,
  ProtocolError,
  THIS_NODE,
} from './packet.ts';

const READ_BYTES = 16_384;

type Control = keyof typeof OPCODE;
export type OnReply = (data: Buffer, status: number) => void;

export class Connection {
  readonly #socket: Socket;
  /** By the ID of the control. */
  readonly #waiting = new Map<number, OnReply>();
  /** By SRVID. */
  readonly #listeners = new Map<bigint, (data: Buffer) => void>();
  #output: Buffer[] = [];
  #lastId = 0;

  /** @param onEnd called once, when the connection has ended; with the reason, unless ctdbd or `close` has closed it */
  constructor(path: string, onEnd: (error?: unknown) => void) {
    const reader = new PacketReader();
    let failure: unknown;
    // `onread` and one buffer for all reads cost far less than a stream, which would allocate 64 KiB each time.
    const buffer = Buffer.alloc(READ_BYTES);
    const callback = (length: number): boolean => {
      try {
        for (const packet of reader.read(Buffer.copyBytesFrom(buffer, 0, length))) this.#receive(packet);
      } catch (error) {
        if (!(error instanceof ProtocolError)) throw error;
        this.#socket.destroy(error);
      }
      return true;
    };
    this.#socket = connect({ path, onread: { buffer, callback } })
      .on('error', (error) => (failure = error))
      .on('close', () => {
        onEnd(failure);
      });
  }

  close(): void {
    this.#socket.destroy();
  }

  /** A control to the local ctdbd, which has no reason to refuse it. */
  ask(name: Control, onReply?: OnReply, data?: Buffer, srvid?: bigint): void {
    const checked: OnReply = (reply, status) => {
      if (status < 0) throw new ProtocolError(`the control ${name} failed with status ${status}`);
      onReply?.(reply, status);
    };
    this.control(THIS_NODE, name, checked, data, srvid);
  }

  /** A control that may be refused. Its status is negative then. */
  control(to: number, name: Control, onReply: OnReply, data?: Buffer, srvid?: bigint): void {
    this.#lastId = (this.#lastId % 0x7fffffff) + 1;
    this.#waiting.set(this.#lastId, onReply);
    this.#write(controlPacket(to, this.#lastId, OPCODE[name], data, srvid));
  }

  /** A control to all connected nodes, this one included. None replies. */
  broadcast(name: Control, data: Buffer): void {
    this.#write(broadcastPacket(OPCODE[name], data));
  }

  send(to: number, srvid: bigint, data: Buffer): void {
    this.#write(messagePacket(to, srvid, data));
  }

  listen(srvid: bigint, onMessage: (data: Buffer) => void): void {
    this.#listeners.set(srvid, onMessage);
    this.ask('REGISTER_SRVID', undefined, undefined, srvid);
  }

  /** Writes the packets now that would be written at the end of this turn. */
  readonly flush = (): void => {
    if (this.#output.length > 0) this.#socket.write(Buffer.concat(this.#output));
    this.#output = [];
  };

  /** All packets of one turn go in one write, so that ctdbd wakes once. */
  #write(packet: Buffer): void {
    if (this.#output.push(packet) === 1) queueMicrotask(this.flush);
  }

  #receive(packet: Packet): void {
    if (packet.kind === 'message') {
      this.#listeners.get(packet.srvid)?.(packet.data);
      return;
    }
    const onReply = this.#waiting.get(packet.id);
    if (onReply === undefined) throw new ProtocolError(`a reply has the unknown ID ${packet.id}`);
    this.#waiting.delete(packet.id);
    onReply(packet.data, packet.status);
  }
}
