/**
 * The budget of a run and of its steps, counted from its start or its last manual resume. Calls
 * spend concurrently: each reserves what it may need before it starts, and releases what it did not
 * use. The budget is therefore never overspent. A call that finds too little waits while other
 * calls may still release some.
 */
import type { Cost, Granted } from '../../../actors/index.ts';
import {
  type Budget,
  type Clock,
  LIMITS,
  type Plan,
  type Result,
  type SkeinError,
  skeinError,
  success,
} from '../../../contracts/index.ts';
import { NOTHING_SPENT, type RunRecord, type Spent, sleptMs } from '../../history/run-record.ts';

/** How BUDGET_EXCEEDED names each resource. */
export const BUDGET_UNITS = {
  attempts: { unit: 'attempts', budget: 'attempts' },
  cpuMs: { unit: 'ms', budget: 'of CPU time' },
  egressBytes: { unit: 'bytes', budget: 'of network traffic' },
  tokens: { unit: 'tokens', budget: 'of language models' },
  cost: { unit: 'of money', budget: 'for language models' },
} as const;
type Unit = keyof Cost;

/** A request to reserve budget. */
export interface Reservation {
  /** The name of the call, which starts with its step's ID and a slash. */
  readonly call: string;
  readonly wanted: Cost;
  /**
   * Called at once, or when other calls have released enough. Receives BUDGET_EXCEEDED on failure.
   */
  readonly go: (granted: Result<Granted>) => void;
}

interface Held {
  /** Reserved, and may still be released. */
  readonly open: Record<Unit, number>;
  /** Spent, but not yet in the event history. */
  readonly spent: Record<Unit, number>;
}

/** The limit on the active time of a run without one in its budget. Workflow code is bounded by its history instead. */
const activeMsMax = (isWorkflow: boolean): number =>
  isWorkflow ? LIMITS.workflowWallMs : LIMITS.runWallMs;

const stepOf = (call: string): string => call.split('/')[0] as string;
const none = (): Record<Unit, number> => ({
  attempts: 0,
  cpuMs: 0,
  egressBytes: 0,
  tokens: 0,
  cost: 0,
});
/** Only money can be fractional. */
const usable = (name: Unit, left: number): number =>
  Math.max(0, name === 'cost' ? left : Math.floor(left));

export class RunBudget {
  /** The time for which this incarnation has waited for a place. */
  queuedMs = 0;
  /** The time for which its code has waited for a sandbox host, apart from the current wait. */
  #hostWaitMs = 0;
  #hostWaitSinceMs: number | undefined;
  readonly #budget: Budget;
  readonly #steps: ReadonlyMap<string, Cost>;
  readonly #record: RunRecord;
  readonly #clock: Clock;
  readonly #startMs: number;
  readonly #workedMs: number;
  readonly #held = new Map<string, Held>();
  #queue: Reservation[] = [];

  constructor({ budget = {}, steps }: Plan, record: RunRecord, clock: Clock) {
    this.#budget = record.budget ?? budget;
    this.#steps = new Map(steps.map(({ id, budget: own = {} }) => [id, own]));
    this.#record = record;
    this.#clock = clock;
    this.#startMs = clock.monotonicMs();
    this.#workedMs = record.workedMs + sleptMs(record, clock.wallMs());
    // Forwarded calls keep running on their peer clusters across a restart, so their reservations
    // are restored.
    for (const [step, { called }] of record.steps)
      for (const [call, { state, attempt, forwarded }] of called)
        if (forwarded && (state === 'running' || state === 'waiting'))
          this.#hold(`${step}/${call}/${attempt}`, forwarded.budget);
  }

  /** The run's active time over all incarnations, excluding the time it was suspended or queued. */
  get workedMs(): number {
    const untilMs = this.#hostWaitSinceMs ?? this.#clock.monotonicMs();
    return this.#workedMs + untilMs - this.#startMs - this.queuedMs - this.#hostWaitMs;
  }

  /** Stops the run's time while it waits for a sandbox host or a flow control gate. */
  readonly setQueued = (isWaiting: boolean): void => {
    const nowMs = this.#clock.monotonicMs();
    this.#hostWaitMs += nowMs - (this.#hostWaitSinceMs ?? nowMs);
    this.#hostWaitSinceMs = isWaiting ? nowMs : undefined;
  };

  /** The run's remaining time. */
  get leftMs(): number {
    const { workedMs } = this.#record.baseline;
    return Math.max(1, Math.ceil(this.#limitMs + workedMs - this.workedMs));
  }

  /** The time that the run's budget allows for one call. */
  get callLeftMs(): number {
    return this.#budget.wallMs === undefined ? Number.POSITIVE_INFINITY : this.leftMs;
  }

  /** Whether an exhausted budget pauses the run until an operator resumes it. */
  get pausesWhenSpent(): boolean {
    return this.#budget.whenSpent === 'pause';
  }

  outOfTime(): SkeinError {
    const limit = this.#limitMs;
    return skeinError('BUDGET_EXCEEDED', { budget: 'of elapsed time', limit, unit: 'ms' });
  }

  /**
   * Returns whether a budget limits a call's network traffic or model usage beyond its contract.
   */
  boundsCalls(step: string): boolean {
    return [this.#budget, this.#steps.get(step) ?? {}].some(
      ({ egressBytes, tokens, cost }) =>
        egressBytes !== undefined || tokens !== undefined || cost !== undefined,
    );
  }

  reserve(reservation: Reservation): void {
    const granted = this.#grant(reservation);
    if (granted) reservation.go(granted);
    else this.#queue.push(reservation);
  }

  /**
   * Reserves all the remaining budget for an attempt whose needs are unknown. Other calls that need
   * some wait until it ends.
   */
  reserveAll({ call, go }: Omit<Reservation, 'wanted'>): void {
    const limits = (Object.keys(BUDGET_UNITS) as Unit[]).map((name) => {
      return [
        name,
        Math.min(this.#left(name).limit, this.#left(name, stepOf(call)).limit),
      ] as const;
    });
    const wanted = Object.fromEntries(limits.filter(([, limit]) => limit < Infinity));
    const hold = (granted: Result<Granted>): void => {
      if (granted.ok) this.#hold(call, granted.value);
      go(granted);
    };
    this.reserve({ call, wanted, go: hold });
  }

  /** Holds a reservation, less the first attempt, which the event history already counts. */
  #hold(call: string, { short: _, attempts = 1, ...cost }: Granted): void {
    this.#held.set(call, { open: { ...none(), ...cost, attempts: attempts - 1 }, spent: none() });
  }

  /** Releases part of the reservation of a call that is still running. */
  release(call: string, taken: Cost, used: Cost): void {
    const held = this.#held.get(call);
    for (const name of held ? (Object.keys(taken) as Unit[]) : []) {
      if (!held) continue;
      held.open[name] -= taken[name] ?? 0;
      held.spent[name] += used[name] ?? 0;
    }
    this.#next();
  }

  /** Drops the reservation of a finished call, whose usage is now in the event history. */
  settle(call: string): void {
    if (this.#held.delete(call)) this.#next();
  }

  #next(): void {
    const queue = this.#queue;
    this.#queue = [];
    for (const reservation of queue) this.reserve(reservation);
  }

  /** Returns undefined if the request must wait for other calls to release budget. */
  #grant({ call, wanted }: Reservation): Result<Granted> | undefined {
    const granted: { [Name in Unit]?: number } = {};
    let short: SkeinError | undefined;
    for (const [name, amount] of Object.entries(wanted) as [Unit, number][]) {
      const bounds = [this.#left(name), this.#left(name, stepOf(call))];
      const [tightest] = bounds.toSorted((one, other) => one.left - other.left);
      const { left = amount, limit = 0, of } = tightest ?? {};
      if (left < amount && bounds.some((bound) => bound.left < amount && bound.mayGrow))
        return undefined;
      if (left < amount)
        short = skeinError('BUDGET_EXCEEDED', {
          ...BUDGET_UNITS[name],
          limit,
          ...of,
          left,
          next: amount,
        });
      if (short && usable(name, left) === 0) return { ok: false, error: short };
      granted[name] = Math.min(amount, usable(name, left));
    }
    const held = this.#held.get(call) ?? { open: none(), spent: none() };
    // The event history counts an attempt as soon as it starts.
    for (const name of Object.keys(granted) as Unit[])
      if (name !== 'attempts') held.open[name] += granted[name] ?? 0;
    this.#held.set(call, held);
    return success(short ? { ...granted, short } : granted);
  }

  /** Returns what is left of the budget of the run, or of one step. */
  #left(name: Unit, step?: string) {
    const { [name]: limit = Number.POSITIVE_INFINITY }: Cost =
      step === undefined ? this.#budget : (this.#steps.get(step) ?? {});
    const of = step === undefined ? undefined : { of: `step ${step}` };
    if (limit === Number.POSITIVE_INFINITY) return { limit, left: limit, mayGrow: false, of };
    const { attempts, usage, baseline: forgiven } = this.#record;
    const spent = step === undefined ? { attempts, usage } : this.#record.steps.get(step)?.spent;
    const used =
      amountIn(spent ?? NOTHING_SPENT, name) - (step === undefined ? amountIn(forgiven, name) : 0);
    let [open, unrecorded] = [0, 0];
    for (const [call, held] of this.#held) {
      if (step !== undefined && stepOf(call) !== step) continue;
      open += held.open[name];
      unrecorded += held.spent[name];
    }
    return { limit, left: limit - used - unrecorded - open, mayGrow: open > 0, of };
  }

  get #limitMs(): number {
    return this.#budget.wallMs ?? activeMsMax(this.#record.workflow !== undefined);
  }
}

const amountIn = ({ attempts, usage }: Spent, name: Unit): number =>
  name === 'attempts' ? attempts : (usage[name] ?? 0);
