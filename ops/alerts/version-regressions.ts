/** Finds the deployed versions that fail more than the version before them. */
import { type Clock, type Outcomes, type Timers, within } from '../../contracts/index.ts';
import type { RecentWork, SkeinNode, VersionComparison, WorkReport } from '../../runtime/index.ts';
import { FAILURES_MIN } from './service-levels.ts';

/** The outcomes cover the last hour, as those of `skein workflows deployments` do. */
export interface Regression {
  readonly tenant: string;
  readonly version: string;
  readonly previous: string;
  readonly work: 'runs' | 'turns';
  readonly outcomes: Outcomes;
  readonly baseline: Outcomes;
  /** The workflow or method of the version that has failed most in the last five minutes. */
  readonly worst: RecentWork;
}

export interface RegressionParts {
  readonly compare: SkeinNode['deployments']['compare'];
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly timers: Timers;
}

const SHARE_MIN = 0.02;
/** Chance alone gives this score in a two-proportion z-test about once in 40 times. */
const SCORE_MIN = 2;
/** A comparison queries the whole cluster, so each is reused, and only a few start at once. */
const REUSED_MS = 10_000;
const TENANTS_AT_ONCE = 5;
const WAIT_MS = 500;

/** Returns whether a version fails at least twice as often as its baseline, and not by chance. */
export function isWorse(outcomes: Outcomes, baseline: Outcomes): boolean {
  const [total, baseTotal] = [outcomes, baseline].map((of) => of.succeeded + of.failed) as [
    number,
    number,
  ];
  if (outcomes.failed < FAILURES_MIN || baseTotal === 0) return false;
  const [share, baseShare] = [outcomes.failed / total, baseline.failed / baseTotal];
  const pooled = (outcomes.failed + baseline.failed) / (total + baseTotal);
  const error = Math.sqrt(pooled * (1 - pooled) * (1 / total + 1 / baseTotal));
  return share >= SHARE_MIN && share >= 2 * baseShare && share - baseShare >= SCORE_MIN * error;
}

interface Compared {
  atMs: number;
  comparisons: readonly VersionComparison[];
}

export class VersionRegressions {
  readonly #parts: RegressionParts;
  /** The tenants of which a version has failed lately. */
  readonly #tenants = new Map<string, Compared>();
  #comparing = 0;

  constructor(parts: RegressionParts) {
    this.#parts = parts;
  }

  async find(report: Pick<WorkReport, 'runs' | 'turns'>): Promise<readonly Regression[]> {
    const failing = (['runs', 'turns'] as const)
      .flatMap((work) => report[work].map((worst) => ({ work, worst })))
      .filter(({ worst }) => worst.version !== '' && worst.recent.failed > 0)
      .sort((a, b) => b.worst.recent.failed - a.worst.recent.failed);
    await this.#refresh(Map.groupBy(failing, ({ worst }) => worst.tenant));
    const found = new Map<string, Regression>();
    for (const { work, worst } of failing) {
      const { tenant, version } = worst;
      const id = `${tenant} ${version} ${work}`;
      const compared = this.#tenants.get(tenant)?.comparisons.find((of) => of.version === version);
      if (!compared || found.has(id)) continue;
      const [outcomes, baseline] = [compared.outcomes[work], compared.baseline[work]];
      if (isWorse(outcomes, baseline))
        found.set(id, { ...compared, tenant, work, outcomes, baseline, worst });
    }
    return [...found.values()];
  }

  async #refresh(failing: ReadonlyMap<string, readonly { worst: RecentWork }[]>): Promise<void> {
    const { compare, clock, timers } = this.#parts;
    const nowMs = clock.monotonicMs();
    for (const tenant of this.#tenants.keys())
      if (!failing.has(tenant)) this.#tenants.delete(tenant);
    for (const tenant of failing.keys())
      if (!this.#tenants.has(tenant))
        this.#tenants.set(tenant, { atMs: Number.MIN_SAFE_INTEGER, comparisons: [] });
    const due = [...this.#tenants]
      .filter(([, { atMs }]) => nowMs - atMs >= REUSED_MS)
      .sort(([, a], [, b]) => a.atMs - b.atMs)
      .slice(0, TENANTS_AT_ONCE - this.#comparing);
    const refreshed = due.map(async ([tenant, compared]) => {
      compared.atMs = nowMs;
      this.#comparing++;
      const versions = (failing.get(tenant) ?? []).map(({ worst }) => worst.version);
      const found = await compare(tenant, versions);
      this.#comparing--;
      if (found.ok) compared.comparisons = found.value;
    });
    if (refreshed.length > 0) await within(timers, WAIT_MS, Promise.all(refreshed));
  }
}
