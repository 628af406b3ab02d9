/**
 * What the stand-in of a replica does, on a thread of its own. While a tool blocks the replica's thread,
 * it connects as the same instance, lists the calls that the replica holds, and answers pings.
 *
 * The thread evaluates the text of `runStandIn`, because a bundler would leave a separate file behind.
 * That function must therefore refer to nothing outside itself.
 */
import type { ReplicaHello, ToReplica } from '../../../contracts/runs/tool-protocol.ts';
import type { ReplicaSocket, SocketEvents } from './replica-socket.ts';

/** The memory that both threads use. Each counter is an array of one element. */
export interface StandInMemory {
  /** The number of the instance's newest connection. A thread claims a connection by increasing it. */
  readonly connection: Int32Array;
  /** The replica's event loop increases it on every tick. */
  readonly pulse: Int32Array;
  /** The number of slots that have ever been used. It exceeds their capacity if a call did not fit. */
  readonly slotsUsed: Int32Array;
  /** For each slot, the length of the ID of a call, or 0. */
  readonly lengths: Uint8Array;
  /** The IDs, in slots of equal size. */
  readonly ids: Uint8Array;
}

export interface StandInData {
  readonly memory: StandInMemory;
  readonly hello: Omit<ReplicaHello, 'connection' | 'calls'>;
}

/** A message that the replica sends over a connection of its stand-in. */
export interface RelayedMessage {
  readonly connection: number;
  readonly text: string;
}

export interface StandInPorts {
  /** Opens a socket to the next node. It reports no event before it has returned. */
  readonly open: (events: SocketEvents) => ReplicaSocket;
  /** Passes a message on to the replica, which reads it when its thread is free. */
  readonly forward: (message: ToReplica) => void;
}

export interface StandInLoop {
  /** Must be called once a second. Ticks are counted, so a process that was paused is not taken for blocked. */
  readonly tick: () => void;
  readonly relay: (message: RelayedMessage) => void;
}

export function runStandIn({ memory, hello }: StandInData, ports: StandInPorts): StandInLoop {
  const BLOCKED_TICKS = 4;
  const CONNECT_TICKS = 5;
  const SILENT_TICKS = 12;
  let pulse = Atomics.load(memory.pulse, 0);
  let missedPulses = 0;
  let socket: ReplicaSocket | undefined;
  let ticksLeft = 0;
  /** The number of the open connection, or 0 before its hello. */
  let connection = 0;
  /** What the replica has sent before the welcome. It is undefined afterwards. */
  let early: string[] | undefined;

  function isBlocked(): boolean {
    return missedPulses >= BLOCKED_TICKS && Atomics.load(memory.pulse, 0) === pulse;
  }

  function isReplaced(): boolean {
    return connection !== 0 && Atomics.load(memory.connection, 0) !== connection;
  }

  function close(): void {
    const closing = socket;
    socket = undefined;
    connection = 0;
    closing?.close();
  }

  function heldCalls(slots: number): string[] {
    const slotBytes = memory.ids.length / memory.lengths.length;
    const calls: string[] = [];
    for (let slot = 0; slot < slots; slot++) {
      const length = Atomics.load(memory.lengths, slot);
      const start = slot * slotBytes;
      if (length > 0) calls.push(new TextDecoder().decode(memory.ids.slice(start, start + length)));
    }
    return calls;
  }

  /**
   * The connection is claimed before the calls are read, and the replica lists a call before it checks its
   * own connection. A call that is missing here has therefore not begun, and never will.
   */
  function greet(): void {
    if (!isBlocked()) return close();
    connection = Atomics.add(memory.connection, 0, 1) + 1;
    const slots = Atomics.load(memory.slotsUsed, 0);
    if (slots > memory.lengths.length) return close();
    early = [];
    ticksLeft = SILENT_TICKS;
    socket?.send(JSON.stringify({ ...hello, connection, calls: heldCalls(slots) }));
  }

  function receive(text: string): void {
    let message: ToReplica;
    try {
      message = JSON.parse(text) ?? {};
    } catch {
      return close();
    }
    ticksLeft = SILENT_TICKS;
    if (message.type === 'ack' || message.type === 'cancel') ports.forward(message);
    // A pong tells the node that the instance has no newer connection.
    if (message.type === 'error' || isReplaced()) return close();
    if (message.type === 'ping') socket?.send('{"type":"pong"}');
    if (message.type !== 'welcome') return;
    for (const each of early ?? []) socket?.send(each);
    early = undefined;
  }

  function connect(): void {
    const opened: ReplicaSocket = ports.open({
      onOpen: () => opened === socket && greet(),
      onMessage: (text) => opened === socket && receive(text),
      onClose: () => opened === socket && close(),
    });
    socket = opened;
    ticksLeft = CONNECT_TICKS;
  }

  return {
    tick: () => {
      const latest = Atomics.load(memory.pulse, 0);
      missedPulses = latest === pulse ? missedPulses + 1 : 0;
      pulse = latest;
      if (socket && (isReplaced() || ticksLeft-- <= 0)) close();
      if (!socket && isBlocked()) connect();
    },
    relay: (message) => {
      if (message.connection !== connection) return;
      if (early) early.push(message.text);
      else socket?.send(message.text);
    },
  };
}
