/** The messages that cross a link. A frame carries any number of them, in order. */
import type { SkeinError, TraceContext } from '../../contracts/index.ts';

/** A message to an actor. */
export interface UserMessage {
  /**
   * An actor ref: an object of a class registered with `registerWireType`, compared by identity.
   */
  readonly target: object;
  readonly sender: object | undefined;
  readonly type: string;
  readonly payload: unknown;
  /** The ID of the ask on the sender's thread, or 0 if no reply is expected. */
  readonly askId: number;
  /**
   * The time left until the deadline. It is relative, because the clocks of two machines differ.
   */
  readonly leftMs: number | undefined;
  readonly trace: TraceContext | undefined;
  /** The sender's wall-clock time, for the hop's span. It is 0 unless the trace is sampled. */
  readonly sentAtMs: number;
}

/** The outcome of an ask to another thread. */
export type Answer =
  | { readonly kind: 'answered'; readonly value: unknown }
  | { readonly kind: 'not-delivered' | 'unknown'; readonly error: SkeinError };

export interface WireSignal {
  readonly kind: 'signal';
  readonly to: string;
  readonly incarnation: number;
  readonly signal: unknown;
}

/** Starts an actor on the receiving thread for a parent on another thread. */
export interface WireSpawn {
  readonly kind: 'spawn';
  readonly path: string;
  readonly incarnation: number;
  readonly parent: unknown;
  /** The URL of the ES module that exports the definition. */
  readonly module: string;
  readonly exportName: string;
  readonly args: unknown;
}

/** The infrequent control messages: signals and remote spawns. */
export type OtherMessage = WireSignal | WireSpawn;
