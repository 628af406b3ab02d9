/** Keeps one connection to the cluster open, and replaces it when it closes or falls silent. */
import type { TimerHandle, Timers } from '../../../contracts/interfaces/ports.ts';
import {
  type ReplicaHello,
  TOOL_PROTOCOL,
  type ToReplica,
} from '../../../contracts/runs/tool-protocol.ts';
import type { ReplicaSocket, SocketEvents } from './replica-socket.ts';
import type { StandIn } from './stand-in.ts';

export type Refusal = Extract<ToReplica, { readonly type: 'error' }>;

export interface LinkPorts {
  readonly timers: Pick<Timers, 'after'>;
  /** Calls a function once the current callback and its promises have run. */
  readonly soon: (act: () => void) => void;
  /** Reads a monotonic clock. */
  readonly nowMs: () => number;
  /** Opens a socket to the next node. It reports no event before it has returned. */
  readonly open: (events: SocketEvents) => ReplicaSocket;
  readonly backoffMs: (failures: number) => number;
  /** Called when a connection has ended, with the number that have ended since the last welcome. */
  readonly onFailure: (failures: number, refusal: Refusal | undefined) => void;
}

interface LinkOwner {
  readonly hello: (connection: number) => ReplicaHello;
  readonly receive: (message: ToReplica) => void;
  /** Sends whatever an earlier connection may have lost. */
  readonly sendAgain: () => void;
  readonly standIn: Pick<StandIn, 'connection' | 'claimConnection' | 'relay'>;
}

/** Ticks are counted instead of time, so that a tool that blocks the event loop does not end the connection. */
const TICK_MS = 1_000;
const SILENT_TICKS = (4 * TOOL_PROTOCOL.pingMs) / TICK_MS;
const SLOW_LINK_TICKS = 3 * SILENT_TICKS;
const CONNECT_TICKS = 5;
/** A node disconnects a replica that is silent for this long, and may then give its calls to another. */
const FROZEN_MS = 10 * TOOL_PROTOCOL.pingMs;
/** An outdated connection is read for this long, because it may hold acknowledgements and cancellations. */
const LAST_READ_MS = 50;
const REFUSED_DELAY_MS = 5_000;
/** The node commits once for each batch, so under load a shorter interval increases the delay. */
const BATCH_MS = 8;
const BATCH_LENGTH_MAX = 64 * 1024;

export class ReplicaLink {
  readonly #ports: LinkPorts;
  readonly #owner: LinkOwner;
  #socket: ReplicaSocket | undefined;
  #timer: TimerHandle | undefined;
  #isWelcomed = false;
  #ticksLeft = 0;
  /** A large call on a slow link looks like silence, so each silence raises the limit for a while. */
  #silentTicks = SILENT_TICKS;
  /** The number of this thread's latest connection. */
  #connection = 0;
  /** The connection of the stand-in that has been sent everything. */
  #relayedTo = 0;
  #tickedAtMs = 0;
  #failures = 0;
  #batch = '';
  #batchTimer: TimerHandle | undefined;
  #batchSentAtMs = -Infinity;
  #isFlushDue = false;

  constructor(ports: LinkPorts, owner: LinkOwner) {
    this.#ports = ports;
    this.#owner = owner;
    this.#connect();
  }

  get isOpen(): boolean {
    return this.#isWelcomed && !this.#isOutdated;
  }

  /** Whether the stand-in has connected since this thread last did. */
  get #isReplaced(): boolean {
    return this.#owner.standIn.connection !== this.#connection;
  }

  /** The calls that wait in an outdated connection may have gone to another replica, so none of them may begin. */
  get #isOutdated(): boolean {
    return this.#isReplaced || this.#ports.nowMs() - this.#tickedAtMs > FROZEN_MS;
  }

  /** A message is dropped while there is no connection. */
  send(text: string): void {
    this.#flush();
    if (this.#isReplaced) this.#relay(text);
    else if (this.#isWelcomed) this.#socket?.send(text);
  }

  /** Like `send`, but the messages of one callback share a frame. */
  sendSoon(text: string): void {
    if (!this.#add(text) || this.#isFlushDue) return;
    this.#isFlushDue = true;
    this.#ports.soon(() => {
      this.#isFlushDue = false;
      this.#flush();
    });
  }

  /** Like `send`, but messages that follow each other closely share a frame. */
  sendBatched(text: string): void {
    const { timers, nowMs } = this.#ports;
    if (!this.#add(text)) return;
    if (nowMs() - this.#batchSentAtMs >= BATCH_MS) this.#flush();
    else this.#batchTimer ??= timers.after(BATCH_MS, () => this.#flush());
  }

  /** Returns whether the message now waits in the batch. A large one is sent alone, so that no frame exceeds the limit. */
  #add(text: string): boolean {
    if (this.#isReplaced || !this.#isWelcomed || text.length >= BATCH_LENGTH_MAX) {
      this.send(text);
      return false;
    }
    this.#batch += this.#batch === '' ? text : TOOL_PROTOCOL.separator + text;
    if (this.#batch.length >= BATCH_LENGTH_MAX) this.#flush();
    return this.#batch !== '';
  }

  /** A tool that blocks the thread may still emit items and send heartbeats. */
  #relay(text: string): void {
    const { standIn, sendAgain } = this.#owner;
    const { connection } = standIn;
    if (this.#relayedTo !== connection) {
      this.#relayedTo = connection;
      sendAgain();
    }
    // The stand-in may have reconnected meanwhile. It then drops this, and the next message repeats it.
    standIn.relay({ connection, text });
  }

  #flush(): void {
    if (this.#batch === '') return;
    this.#batchTimer?.cancel();
    this.#batchTimer = undefined;
    this.#socket?.send(this.#batch);
    this.#batch = '';
    this.#batchSentAtMs = this.#ports.nowMs();
  }

  close(): void {
    const socket = this.#socket;
    this.#socket = undefined;
    this.#isWelcomed = false;
    this.#timer?.cancel();
    // Without a socket, this drops the batch.
    this.#flush();
    socket?.close();
  }

  /** Replaces a working connection with one that `open` chooses anew. */
  move(): void {
    this.#flush();
    this.close();
    this.#connect();
  }

  /** A replaced socket is ignored. A call from it would be missing in the `hello` of its successor. */
  #connect(): void {
    const socket: ReplicaSocket = this.#ports.open({
      onOpen: () => {
        if (socket !== this.#socket) return;
        this.#ticksLeft = SILENT_TICKS;
        this.#tickedAtMs = this.#ports.nowMs();
        this.#connection = this.#owner.standIn.claimConnection();
        socket.send(JSON.stringify(this.#owner.hello(this.#connection)));
      },
      onMessage: (text) => {
        for (const line of text.split('\n'))
          if (line !== '' && socket === this.#socket) this.#receive(line);
      },
      onClose: () => socket === this.#socket && this.#reconnect(),
    });
    this.#socket = socket;
    this.#ticksLeft = CONNECT_TICKS;
    this.#tick();
  }

  #tick(): void {
    if (this.#isWelcomed && this.#isOutdated) {
      this.#timer = this.#ports.timers.after(LAST_READ_MS, () => this.#reconnect());
      return;
    }
    this.#tickedAtMs = this.#ports.nowMs();
    if (this.#ticksLeft-- > 0) {
      this.#timer = this.#ports.timers.after(TICK_MS, () => this.#tick());
      return;
    }
    if (this.#isWelcomed) this.#silentTicks = SLOW_LINK_TICKS;
    this.#reconnect();
  }

  #receive(text: string): void {
    const message = parse(text);
    if (message?.type === 'ping') this.#silentTicks = Math.max(SILENT_TICKS, this.#silentTicks - 1);
    this.#ticksLeft = this.#silentTicks;
    if (!message || message.type === 'error') return this.#reconnect(message);
    // A pong tells the node that the instance has no newer connection, so it is never relayed.
    if (message.type === 'ping') return this.#pong();
    if (message.type === 'welcome') {
      this.#isWelcomed = true;
      this.#failures = 0;
    }
    this.#owner.receive(message);
  }

  #pong(): void {
    this.#flush();
    if (this.isOpen) this.#socket?.send('{"type":"pong"}');
  }

  #reconnect(refusal?: Refusal): void {
    const { timers, backoffMs, onFailure } = this.#ports;
    this.close();
    const delayMs = refusal?.retryable === false ? REFUSED_DELAY_MS : backoffMs(this.#failures);
    this.#timer = timers.after(delayMs, () => this.#connect());
    onFailure(++this.#failures, refusal);
  }
}

function parse(text: string): ToReplica | undefined {
  try {
    return JSON.parse(text) ?? undefined;
  } catch {
    return undefined;
  }
}
