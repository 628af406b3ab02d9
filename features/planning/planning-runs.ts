/** Executes the runs that planning needs, and deducts what they spend from the profile's budget. */
import {
  type AgentProfile,
  addUsage,
  failure,
  type GoalOptions,
  type Json,
  NO_USAGE,
  type Plan,
  type PlanningReport,
  type ResourceLimits,
  type Result,
  type RunId,
  success,
} from '../../contracts/index.ts';
import { BUDGET_UNITS } from '../../runs/index.ts';
import type { GoalHost } from './goal-host.ts';

/** The plan name of these runs, by which the history of a planner leaves them out. */
export const PLANNING_PLAN = 'skein planning';

export type GoalBudget = NonNullable<AgentProfile['budget']>;

const UNITS = { ...BUDGET_UNITS, wallMs: { unit: 'ms', budget: 'of elapsed time' } } as const;
/** A run that needs no model and no network can start with none of these left. */
const MAY_BE_ZERO: readonly string[] = ['tokens', 'egressBytes'];

export interface PlanningCall {
  readonly skill: string;
  readonly input: unknown;
  readonly grants: NonNullable<Plan['grants']>;
  readonly limits?: ResourceLimits;
}

export class PlanningRuns {
  readonly #host: GoalHost;
  readonly #options: GoalOptions;
  readonly #startMs: number;
  readonly #runs: RunId[] = [];
  #usage = NO_USAGE;
  #attempts = 0;
  #last: Promise<unknown> = Promise.resolve();
  readonly #closed = new AbortController();
  /** Aborted once planning is over, for whatever reason. */
  readonly ended: AbortSignal = this.#closed.signal;

  constructor(host: GoalHost, options: GoalOptions) {
    this.#host = host;
    this.#options = options;
    this.#startMs = host.clock.monotonicMs();
  }

  /** Calls run one at a time, because each is given all that is left of the budget. */
  call(call: PlanningCall): Promise<Result<unknown>> {
    const result = this.#last.then(() => this.#execute(call));
    this.#last = result.catch(() => undefined);
    return result;
  }

  /** Refuses further calls, and waits for one that the planner has left running. */
  async close(): Promise<void> {
    this.#closed.abort();
    await this.#last;
  }

  report(): PlanningReport {
    const elapsedMs = this.#host.clock.monotonicMs() - this.#startMs;
    return { runs: [...this.#runs], attempts: this.#attempts, usage: this.#usage, elapsedMs };
  }

  /** Returns what is left of the budget. Fails with BUDGET_EXCEEDED if no run could start with it. */
  left(): Result<GoalBudget> {
    const { usage, attempts, elapsedMs } = this.report();
    const spent = { ...usage, cost: usage.cost ?? 0, attempts, wallMs: elapsedMs };
    const left: GoalBudget = {};
    for (const name of Object.keys(UNITS) as (keyof GoalBudget)[]) {
      const limit = this.#options.profile?.budget?.[name];
      if (limit === undefined) continue;
      const rest = name === 'cost' ? limit - spent.cost : Math.floor(limit - spent[name]);
      if (rest < 0 || (rest === 0 && !MAY_BE_ZERO.includes(name))) return exhausted(name, limit);
      left[name] = rest;
    }
    return success(left);
  }

  async #execute({ skill, input, grants, limits }: PlanningCall): Promise<Result<unknown>> {
    if (this.ended.aborted) return failure('RUN_CANCELLED', { reason: 'planning has ended' });
    const budget = this.left();
    if (!budget.ok) return budget;
    const steps = [{ id: 'call', skill, input: '${input}', retry: { attempts: 3 } }];
    const { tenant, labels, signal, profile } = this.#options;
    const guarded = profile?.guards && { name: profile.name, ...limits, guards: profile.guards };
    const executed = await this.#host.execute(
      {
        target: {
          kind: 'plan',
          plan: { plan: PLANNING_PLAN, grants, budget: budget.value, steps },
        },
        input: input as Json,
        ...((guarded ?? limits) && { profile: guarded ?? limits }),
        ...(tenant !== undefined && { tenant }),
        ...(labels && { labels }),
      },
      signal,
    );
    if (!executed.ok) return executed;
    const outcome = executed.value;
    this.#runs.push(outcome.runId);
    this.#attempts += outcome.attempts;
    this.#usage = addUsage(this.#usage, outcome.usage);
    return outcome.ok ? success(outcome.value) : { ok: false, error: outcome.error };
  }
}

/** The failure of planning that has used up one part of the budget. */
export const exhausted = (name: keyof GoalBudget, limit: number) =>
  failure('BUDGET_EXCEEDED', { ...UNITS[name], limit, of: 'planning' });
