/** What an operator can do about an actor that is stuck. */
import type { Json } from '../errors/outcome.ts';

/** Selects one of an actor's failing reminders by its name, or one of its failed durable messages by its ID. */
export interface FailingWorkId {
  readonly reminder?: string | undefined;
  readonly message?: string | undefined;
}

/** A change to one actor that its code does not make. A retry without a selection applies to all of its failing work. */
export type ActorRepair =
  | { readonly action: 'pause' | 'resume' }
  | ({ readonly action: 'retry' | 'discard' } & FailingWorkId)
  | { readonly action: 'replaceState'; readonly state: Json };

/** The result of a repair. */
export interface RepairResult {
  /** The number of reminders and messages that were retried or discarded. For other repairs it is 1, or 0 if nothing had to change. */
  readonly changed: number;
}

/** A reminder or a durable message whose last attempt has failed. */
export interface FailingWork {
  readonly kind: string;
  readonly key: string;
  readonly trigger: 'reminder' | 'message';
  /** The name of the reminder, or the ID of the message. */
  readonly id: string;
  /** The name of the reminder, or the method that the message calls. */
  readonly method: string;
  /** The receiver of a message that cannot be delivered. `kind` and `key` are then those of its sender. */
  readonly to?: { readonly kind: string; readonly key: string };
  readonly failures: number;
  readonly reason: string;
  readonly retryAtMs: number;
  /** Its actor is paused, so it is not retried. */
  readonly isPaused: boolean;
}

/** A list of failing reminders and messages. */
export interface FailingWorkList {
  readonly failing: readonly FailingWork[];
  /** A limit was reached, so more may be failing. */
  readonly isTruncated: boolean;
}
