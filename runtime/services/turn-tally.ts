/** Counts the turns of this node's actors while a live experiment asks for them. */
import type { TurnReport } from '../../cluster/index.ts';
import { type Clock, DEFAULT_TENANT, matchesScope } from '../../contracts/index.ts';
import { isRejection } from '../observability/work-counts.ts';
import type { TurnCount, TurnCounts, TurnsRequest } from './fault-requests.ts';

/** An experiment asks every second, but it may have paused this node for half a minute. */
const IDLE_MS = 60_000;
/** Latencies are rounded up to a power of this, which bounds the number of counts. */
const LATENCY_STEP = 1.25;

interface Tally {
  readonly request: TurnsRequest;
  readonly startedAtMs: number;
  readonly counts: Map<string, TurnCount>;
  untilMs: number;
}

export class TurnTally {
  readonly #clock: Clock;
  #tally: Tally | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the counts since the experiment first asked. */
  read(request: TurnsRequest): TurnCounts {
    if (this.#tally?.request.experiment !== request.experiment)
      this.#tally = { request, startedAtMs: this.#clock.wallMs(), counts: new Map(), untilMs: 0 };
    this.#tally.untilMs = this.#clock.monotonicMs() + IDLE_MS;
    return { startedAtMs: this.#tally.startedAtMs, counts: [...this.#tally.counts.values()] };
  }

  /** Skein's own actors are left out, as are the turns that a caller's mistake or an operator has ended. */
  readonly add = (turn: TurnReport): void => {
    const tally = this.#tally;
    if (!tally || turn.isInternal || (turn.error && isRejection(turn.error))) return;
    if (this.#clock.monotonicMs() > tally.untilMs) {
      this.#tally = undefined;
      return;
    }
    const work = { actorKind: turn.kind, tenant: turn.tenant ?? DEFAULT_TENANT };
    const isJudged = tally.request.scopes.some((scope) => matchesScope(scope, work));
    const steps = Math.ceil(Math.log(Math.max(1, turn.elapsedMs)) / Math.log(LATENCY_STEP));
    const elapsedMs = Math.round(LATENCY_STEP ** steps);
    const code = turn.error?.code;
    const key = `${isJudged} ${code} ${elapsedMs}`;
    const count = (tally.counts.get(key)?.count ?? 0) + 1;
    tally.counts.set(key, { isJudged, ...(code && { code }), elapsedMs, count });
  };
}
