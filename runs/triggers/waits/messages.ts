/** The messages between the runs that wait for events and their tenant's events actor. */
import type {
  EventFilter,
  Json,
  ReceivedEvent,
  Result,
  RunId,
  TenantId,
  TraceHeaders,
} from '../../../contracts/index.ts';
import type { NewEvent } from '../../../contracts/schemas.ts';

/** A run between its start or a retry and its end. The end of one must not release the waits of the next. */
export interface WaitOwner {
  readonly run: RunId;
  readonly epoch: string;
}

/** Asks for the first event that matches. If there is none, the wait is registered. It is safe to repeat. */
export interface WaitRequest extends WaitOwner, EventFilter {
  readonly step: string;
  /** The sender's clock, from which the actor corrects `sinceMs` and `untilMs` for the skew of its own. */
  readonly nowMs: number;
  /** The start of the run. It counts only without `after`. */
  readonly sinceMs: number;
  /** The event that has started the run. While the actor has it, it counts instead of `sinceMs`. */
  readonly origin?: Pick<NewEvent, 'name' | 'id'> | undefined;
  readonly after?: number | undefined;
  readonly seen: readonly number[];
  readonly untilMs?: number | undefined;
}

/** The answer to a `WaitRequest`. */
export interface WaitAnswer {
  readonly event?: ReceivedEvent;
  /** The actor has stored the wait, and keeps it until it is released. */
  readonly isRegistered: boolean;
  /** Events that the wait should have seen were dropped early, for lack of space. */
  readonly hasGap?: true;
}

/** Ends one wait of a run or, without `step`, all of them. */
export interface WaitRelease extends WaitOwner {
  readonly step?: string | undefined;
}

/** Selects what an erasure deletes: the waits of some runs, and the kept events that concern them or have a label. */
export interface KeptErasure {
  readonly runs: readonly string[];
  /** It has the form `NAME=VALUE`, and selects the events up to `untilMs`. */
  readonly label?: string | undefined;
  readonly untilMs?: number | undefined;
}

/** A message in the events actor's outbox. With `step`, that wait has its event. Without, the run may have ended unnoticed. */
export interface WaitNotice extends WaitRelease {
  readonly isWaitNotice: true;
  /** The trace of the event's publisher, to which the run's trace gets a link. */
  readonly traceparent?: string;
  /** The erasure of a tenant finds the message by this. */
  readonly sender: { readonly tenant: TenantId };
}

/** Returns whether a message for runs is such a notice. */
export const isWaitNotice = (message: unknown): message is WaitNotice =>
  typeof message === 'object' && message !== null && 'isWaitNotice' in message;

/** An event that a workflow or an actor publishes. */
export interface EventFromCode extends Pick<NewEvent, 'name' | 'id' | 'context'> {
  readonly payload?: Json;
  readonly callerTrace?: TraceHeaders;
  /** The ID of the run, or the address of the actor. */
  readonly publisher: string;
  /** See `EventHead`. */
  readonly requestedAtMs?: number;
}

/** How runs and actors reach the events of their tenant. Each method is safe to repeat. */
export interface RunEvents {
  readonly publish: (tenant: TenantId, event: EventFromCode) => Promise<Result<unknown>>;
  readonly wait: (tenant: TenantId, request: WaitRequest) => Promise<Result<WaitAnswer>>;
  readonly release: (tenant: TenantId, release: WaitRelease) => Promise<Result<unknown>>;
}
