/**
 * What a run and its steps may spend, since the run began or was last told to go on. Several calls spend at once: each takes what it may need before
 * it begins, and gives back what it did not use. So nothing is overspent, and who finds too little waits while others may still give back.
 */
import type { Cost, Granted } from '../../actors/index.ts';
import {
  type Budget,
  type Clock,
  LIMITS,
  type Plan,
  type Result,
  type SkeinError,
  skeinError,
  success,
} from '../../contracts/index.ts';
import { NOTHING_SPENT, type RunRecord, type Spent } from '../history/run-record.ts';

const UNITS = {
  attempts: { unit: 'attempts', budget: 'attempts' },
  cpuMs: { unit: 'ms', budget: 'of processor time' },
  egressBytes: { unit: 'bytes', budget: 'to and from the network' },
  tokens: { unit: 'tokens', budget: 'of language models' },
  cost: { unit: 'of money', budget: 'for language models' },
} as const;
type Unit = keyof Cost;

/** Somebody who is about to spend. */
export interface Taking {
  /** Its name begins with that of its step and a slash. */
  readonly call: string;
  readonly wanted: Cost;
  /** At once, or when others have given something back. Failure: BUDGET_EXCEEDED. */
  readonly go: (granted: Result<Granted>) => void;
}

interface Held {
  /** May come back. */
  readonly open: Record<Unit, number>;
  /** Will not, and is not on the record yet. */
  readonly spent: Record<Unit, number>;
}

const stepOf = (call: string): string => call.split('/')[0] as string;
const none = (): Record<Unit, number> => ({
  attempts: 0,
  cpuMs: 0,
  egressBytes: 0,
  tokens: 0,
  cost: 0,
});
/** Money alone comes in parts. */
const usable = (name: Unit, left: number): number =>
  Math.max(0, name === 'cost' ? left : Math.floor(left));

export class RunBudget {
  readonly #budget: Budget;
  readonly #steps: ReadonlyMap<string, Cost>;
  readonly #record: RunRecord;
  readonly #clock: Clock;
  readonly #startMs: number;
  readonly #workedMs: number;
  readonly #held = new Map<string, Held>();
  #queue: Taking[] = [];

  constructor({ budget = {}, steps }: Plan, record: RunRecord, clock: Clock) {
    this.#budget = record.budget ?? budget;
    this.#steps = new Map(steps.map(({ id, budget: own = {} }) => [id, own]));
    this.#record = record;
    this.#clock = clock;
    this.#startMs = clock.monotonicMs();
    this.#workedMs = record.workedMs;
    // Peers have worked on since an earlier life of the run.
    for (const [step, { called }] of record.steps)
      for (const [call, { state, attempt, forwarded }] of called)
        if (forwarded && (state === 'running' || state === 'waiting'))
          this.#hold(`${step}/${call}/${attempt}`, forwarded.budget);
  }

  /** Of all its lives, without the time in which nobody did anything for it. */
  get workedMs(): number {
    return this.#workedMs + this.#clock.monotonicMs() - this.#startMs;
  }

  /** Time that it may still take. */
  get leftMs(): number {
    const { workedMs } = this.#record.forgiven;
    return Math.max(1, Math.ceil(this.#limitMs + workedMs - this.workedMs));
  }

  /** Time that one call may take, as far as its run has a say. */
  get callLeftMs(): number {
    return this.#budget.wallMs === undefined ? Number.POSITIVE_INFINITY : this.leftMs;
  }

  /** A run that has spent it stands still until somebody says that it is to go on. */
  get isAsked(): boolean {
    return this.#budget.whenSpent === 'pause';
  }

  outOfTime(): SkeinError {
    const limit = this.#limitMs;
    return skeinError('BUDGET_EXCEEDED', { budget: 'of elapsed time', limit, unit: 'ms' });
  }

  /** Whether what a call sends, or asks of models, is bounded by more than its contract. */
  boundsCalls(step: string): boolean {
    return [this.#budget, this.#steps.get(step) ?? {}].some(
      ({ egressBytes, tokens, cost }) =>
        egressBytes !== undefined || tokens !== undefined || cost !== undefined,
    );
  }

  take(taking: Taking): void {
    const granted = this.#grant(taking);
    if (granted) taking.go(granted);
    else this.#queue.push(taking);
  }

  /** Takes all that is left, for an attempt of which nobody knows what it needs; others that need some wait for its end. */
  takeAll({ call, go }: Omit<Taking, 'wanted'>): void {
    const limits = (Object.keys(UNITS) as Unit[]).map((name) => {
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
    this.take({ call, wanted, go: hold });
  }

  /** The first of its attempts is on the record. */
  #hold(call: string, { short: _, attempts = 1, ...cost }: Granted): void {
    this.#held.set(call, { open: { ...none(), ...cost, attempts: attempts - 1 }, spent: none() });
  }

  /** Of a call that goes on. */
  giveBack(call: string, taken: Cost, used: Cost): void {
    const held = this.#held.get(call);
    for (const name of held ? (Object.keys(taken) as Unit[]) : []) {
      if (!held) continue;
      held.open[name] -= taken[name] ?? 0;
      held.spent[name] += used[name] ?? 0;
    }
    this.#next();
  }

  /** The call is over: what it used is on the record. */
  settle(call: string): void {
    if (this.#held.delete(call)) this.#next();
  }

  #next(): void {
    const queue = this.#queue;
    this.#queue = [];
    for (const taking of queue) this.take(taking);
  }

  /** Undefined: others may give something back. */
  #grant({ call, wanted }: Taking): Result<Granted> | undefined {
    const granted: { [Name in Unit]?: number } = {};
    let short: SkeinError | undefined;
    for (const [name, amount] of Object.entries(wanted) as [Unit, number][]) {
      const bounds = [this.#left(name), this.#left(name, stepOf(call))];
      const [tightest] = bounds.toSorted((one, other) => one.left - other.left);
      const { left = amount, limit = 0, of } = tightest ?? {};
      if (left < amount && bounds.some((bound) => bound.left < amount && bound.mayGrow))
        return undefined;
      if (left < amount)
        short = skeinError('BUDGET_EXCEEDED', { ...UNITS[name], limit, ...of, left, next: amount });
      if (short && usable(name, left) === 0) return { ok: false, error: short };
      granted[name] = Math.min(amount, usable(name, left));
    }
    const held = this.#held.get(call) ?? { open: none(), spent: none() };
    // An attempt counts on the record as soon as it begins.
    for (const name of Object.keys(granted) as Unit[])
      if (name !== 'attempts') held.open[name] += granted[name] ?? 0;
    this.#held.set(call, held);
    return success(short ? { ...granted, short } : granted);
  }

  /** Of the run, or of one of its steps. */
  #left(name: Unit, step?: string) {
    const { [name]: limit = Number.POSITIVE_INFINITY }: Cost =
      step === undefined ? this.#budget : (this.#steps.get(step) ?? {});
    const of = step === undefined ? undefined : { of: `step ${step}` };
    if (limit === Number.POSITIVE_INFINITY) return { limit, left: limit, mayGrow: false, of };
    const { attempts, usage, forgiven } = this.#record;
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
    return this.#budget.wallMs ?? LIMITS.runWallMs;
  }
}

const amountIn = ({ attempts, usage }: Spent, name: Unit): number =>
  name === 'attempts' ? attempts : (usage[name] ?? 0);
