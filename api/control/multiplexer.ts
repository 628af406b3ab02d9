/**
 * Carries many connections over one socket. A frame has a type, the number of its connection and the
 * length of its data. There is no flow control, because both sides read all that they are sent.
 */
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';

const FRAME = { open: 0, data: 1, close: 2 } as const;
const HEADER = { idAt: 1, idBytes: 6, lengthAt: 7, bytes: 11 } as const;
/** A large write is sent in parts, so that other connections get their turn. */
const PART_BYTES = 64 * 1024;
const NO_DATA: Buffer = Buffer.alloc(0);
/** Only the client closes an idle socket, so no request can cross the close. */
const IDLE_MS = 5_000;

export class Multiplexer {
  readonly #socket: Socket;
  readonly #accept: ((connection: Duplex) => void) | undefined;
  readonly #open = new Map<number, Duplex>();
  #unread = NO_DATA;
  #lastId = 0;

  /** The server passes `accept`. The client's end keeps the process alive only while it has connections. */
  constructor(socket: Socket, accept?: (connection: Duplex) => void) {
    this.#socket = socket;
    this.#accept = accept;
    socket.on('data', (chunk: Buffer) => this.#read(chunk));
    socket.on('error', () => undefined);
    socket.once('end', () => socket.destroy());
    socket.once('close', () => {
      for (const id of this.#open.keys()) this.#closedByPeer(id);
    });
    if (accept) return;
    socket.setTimeout(IDLE_MS);
    socket.on('timeout', () => this.#open.size === 0 && socket.destroy());
  }

  get isOpen(): boolean {
    return !this.#socket.destroyed;
  }

  connect(): Duplex {
    const id = ++this.#lastId;
    this.#socket.ref();
    this.#send(FRAME.open, id);
    return this.#add(id);
  }

  #add(id: number): Duplex {
    const close = (): void => {
      if (this.#remove(id)) this.#send(FRAME.close, id);
    };
    const write = (data: Buffer, done: () => void): void => {
      if (data.length === 0 || !this.#open.has(id)) return done();
      const rest = data.subarray(PART_BYTES);
      this.#send(FRAME.data, id, data.subarray(0, PART_BYTES), () => write(rest, done));
    };
    const connection = new Duplex({
      read: () => undefined,
      writev: (chunks, done) => write(Buffer.concat(chunks.map(({ chunk }) => chunk)), done),
      destroy: (error, done) => {
        close();
        done(error);
      },
    });
    connection.once('finish', () => connection.destroy());
    this.#open.set(id, connection);
    return connection;
  }

  #remove(id: number): boolean {
    const wasOpen = this.#open.delete(id);
    if (!this.#accept && this.#open.size === 0) this.#socket.unref();
    return wasOpen;
  }

  /** A client still reads the rest of its response. A server has no use for the rest of a request. */
  #closedByPeer(id: number): void {
    const connection = this.#open.get(id);
    this.#remove(id);
    if (this.#accept) connection?.destroy();
    else connection?.push(null);
  }

  #send(type: number, id: number, data = NO_DATA, onSent?: () => void): void {
    const header = Buffer.alloc(HEADER.bytes);
    header.writeUInt8(type);
    header.writeUIntBE(id, HEADER.idAt, HEADER.idBytes);
    header.writeUInt32BE(data.length, HEADER.lengthAt);
    this.#socket.write(Buffer.concat([header, data]), onSent);
  }

  #read(chunk: Buffer): void {
    let bytes = Buffer.concat([this.#unread, chunk]);
    while (bytes.length >= HEADER.bytes) {
      const length = bytes.readUInt32BE(HEADER.lengthAt);
      if (length > PART_BYTES) return void this.#socket.destroy();
      const end = HEADER.bytes + length;
      if (bytes.length < end) break;
      const id = bytes.readUIntBE(HEADER.idAt, HEADER.idBytes);
      if (bytes[0] === FRAME.open) this.#accept?.(this.#add(id));
      else if (bytes[0] === FRAME.data) this.#open.get(id)?.push(bytes.subarray(HEADER.bytes, end));
      else this.#closedByPeer(id);
      bytes = bytes.subarray(end);
    }
    this.#unread = bytes;
  }
}
