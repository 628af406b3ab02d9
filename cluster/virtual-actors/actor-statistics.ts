/** The counters of one actor type on one node, for metrics and alerts. */
import { type Clock, keepNewest } from '../../contracts/index.ts';

/** What the actors of one type have done on this node since the type was registered. */
export interface VirtualActorStatistics {
  readonly kind: string;
  /** The number of active actors. */
  readonly active: number;
  /** The messages that wait for them, in all and for the busiest one. */
  readonly queued: number;
  readonly longestQueue: number;
  /** The receivers for which durable messages from these actors are waiting, counted once in each partition. */
  readonly waitingReceivers: number;
  readonly activations: number;
  /** The turns that were answered, and those that threw or could not be committed. */
  readonly turns: number;
  readonly failedTurns: number;
  /** The messages that were refused with ACTOR_OVERLOADED. */
  readonly refused: number;
  /** The address of the actor that last refused a message, if that was within a minute. */
  readonly overloaded: string | null;
}

/**
 * A stored actor. The key of a type with tenants starts with the tenant.
 * @internal
 */
export interface ReportedActor {
  readonly kind: string;
  readonly key: string;
  readonly hasTenants: boolean;
}

/**
 * An actor that gets more messages than it handles.
 * @internal
 */
export interface HotActor extends ReportedActor {
  readonly queued: number;
  readonly isRefusing: boolean;
}

/**
 * A call that an actor has refused with ACTOR_OVERLOADED.
 * @internal
 */
export interface RefusedCall extends ReportedActor {
  /** The name that the caller has given, for which the actor may have no handler. */
  readonly method: string;
}

/** Receives the time from the start of each turn until its changes were durable. */
export type TurnObserver = (kind: string, elapsedMs: number) => void;

const OVERLOADED_MS = 60_000;
const REFUSING_MAX = 100;

export class ActorCounters {
  readonly #kind: string;
  readonly #clock: Clock;
  readonly #onTurn: TurnObserver | undefined;
  readonly #counts = { activations: 0, turns: 0, failedTurns: 0, refused: 0 };
  /** The time of each actor's latest refusal, by its address. */
  readonly #refusals = new Map<string, number>();
  #lastRefusal: { readonly actor: string; readonly atMs: number } | undefined;

  constructor(kind: string, clock: Clock, onTurn: TurnObserver | undefined) {
    this.#kind = kind;
    this.#clock = clock;
    this.#onTurn = onTurn;
  }

  activated(): void {
    this.#counts.activations++;
  }

  turnEnded(isAnswered: boolean, elapsedMs: number): void {
    this.#counts[isAnswered ? 'turns' : 'failedTurns']++;
    this.#onTurn?.(this.#kind, elapsedMs);
  }

  refused(actor: string): void {
    this.#counts.refused++;
    this.#lastRefusal = { actor, atMs: this.#clock.monotonicMs() };
    keepNewest(this.#refusals, actor, this.#lastRefusal.atMs, REFUSING_MAX);
  }

  /** Returns the addresses of the actors that have refused a message within the last minute. */
  refusing(): readonly string[] {
    const sinceMs = this.#clock.monotonicMs() - OVERLOADED_MS;
    for (const [actor, atMs] of this.#refusals) if (atMs <= sinceMs) this.#refusals.delete(actor);
    return [...this.#refusals.keys()];
  }

  /** `queues` has the number of waiting messages of each actor that has a mailbox. */
  report(
    active: number,
    queues: readonly number[],
    waitingReceivers: number,
  ): VirtualActorStatistics {
    const last = this.#lastRefusal;
    return {
      kind: this.#kind,
      active,
      queued: queues.reduce((sum, each) => sum + each, 0),
      longestQueue: queues.reduce((most, each) => Math.max(most, each), 0),
      waitingReceivers,
      ...this.#counts,
      overloaded: last && this.#clock.monotonicMs() - last.atMs < OVERLOADED_MS ? last.actor : null,
    };
  }
}
