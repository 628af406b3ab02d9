/** The replica's side of its stand-in (`stand-in-loop.ts`): keeps their shared memory up to date. */
import { TOOL_PROTOCOL, type ToReplica } from '../../../contracts/runs/tool-protocol.ts';
import type { RelayedMessage, StandInData, StandInMemory } from './stand-in-loop.ts';

export interface StandInThread {
  readonly relay: (message: RelayedMessage) => void;
  readonly stop: () => void;
}

export interface StandInEvents {
  /** Must be called on the replica's thread once a second. */
  readonly onTick: () => void;
  readonly onMessage: (message: ToReplica) => void;
}

/** Runs `runStandIn` on another thread. Returns undefined if that is not possible. */
export type StartStandIn = (data: StandInData, events: StandInEvents) => StandInThread | undefined;

/** A `hello` cannot list more calls, or longer IDs. The memory of an unused slot is never touched. */
const SLOTS = 10 * TOOL_PROTOCOL.concurrencyMax;
const SLOT_BYTES = 64;

const counter = (): Int32Array => new Int32Array(new SharedArrayBuffer(4));

export class StandIn {
  readonly #memory: StandInMemory = {
    connection: counter(),
    pulse: counter(),
    slotsUsed: counter(),
    lengths: new Uint8Array(new SharedArrayBuffer(SLOTS)),
    ids: new Uint8Array(new SharedArrayBuffer(SLOTS * SLOT_BYTES)),
  };
  readonly #ids = Buffer.from(this.#memory.ids.buffer);
  readonly #slots = new Map<string, number>();
  readonly #freeSlots: number[] = [];
  #thread: StandInThread | undefined;

  /** The number of the newest connection of either thread. */
  get connection(): number {
    return Atomics.load(this.#memory.connection, 0);
  }

  /** Returns the number for a new connection of the replica, which ends that of the stand-in. */
  claimConnection(): number {
    return Atomics.add(this.#memory.connection, 0, 1) + 1;
  }

  /** Does nothing while the thread is running. */
  start(
    startThread: StartStandIn,
    hello: StandInData['hello'],
    onMessage: StandInEvents['onMessage'],
  ): void {
    const memory = this.#memory;
    const onTick = (): void => void Atomics.add(memory.pulse, 0, 1);
    this.#thread ??= startThread({ memory, hello }, { onTick, onMessage });
  }

  stop(): void {
    this.#thread?.stop();
  }

  relay(message: RelayedMessage): void {
    this.#thread?.relay(message);
  }

  /** Adds a call to those that the stand-in would list. */
  list(id: string): void {
    const { slotsUsed, lengths } = this.#memory;
    const slot = this.#freeSlots.pop() ?? Atomics.add(slotsUsed, 0, 1);
    if (slot >= SLOTS) return;
    this.#slots.set(id, slot);
    Atomics.store(lengths, slot, this.#ids.write(id, slot * SLOT_BYTES, SLOT_BYTES));
  }

  unlist(id: string): void {
    const slot = this.#slots.get(id);
    if (slot === undefined) return;
    this.#slots.delete(id);
    Atomics.store(this.#memory.lengths, slot, 0);
    this.#freeSlots.push(slot);
  }
}
