/** Collects what all nodes of a cluster know about their recent work. */
import {
  type Checked,
  checker,
  invariant,
  type NodeId,
  type Outcomes,
} from '../../contracts/index.ts';
import type { ClusterNodes, MemberAnswer, MissingAnswer } from '../members/cluster-nodes.ts';
import type { NodeWork } from './node-work.ts';
import { addOutcomes, NO_OUTCOMES } from './recent-outcomes.ts';
import {
  IndicatorReportSchema,
  MINUTE_MS,
  TenantsReportSchema,
  type TenantWork,
  type WorkReport,
  WorkReportSchema,
  type WorkRequest,
  worstFirst,
} from './work-report.ts';

/** Nodes count in memory, so their figures may cover less than a window. */
export interface WorkCoverage {
  /** The time for which every node that answered has been counting. */
  readonly completeMs: number;
  /** The time for which any of them has. */
  readonly longestMs: number;
  /** The nodes whose counts are left out. */
  readonly missing: readonly MissingAnswer[];
}

/** The events of each of `INDICATOR_WINDOWS_MS` on all nodes, by the name of their objective. */
export interface ClusterIndicators extends WorkCoverage {
  readonly indicators: Readonly<Record<string, readonly Outcomes[]>>;
}

/** The work of tenants on all nodes, worst first. */
export interface ClusterTenantWork extends WorkCoverage {
  readonly tenants: readonly TenantWork[];
  readonly total: Omit<TenantWork, 'tenant'>;
}

export interface ClusterWorkParts {
  readonly self: NodeId;
  readonly local: NodeWork;
  readonly members: Pick<ClusterNodes, 'names' | 'askEach'>;
  readonly monotonicMs: () => number;
}

const REPORT_MS = 1_000;
/** Shorter than the time for which a group waits for a node. */
const QUERY_MS = 2_500;
const checkReport = checker(WorkReportSchema);
const checkTenants = checker(TenantsReportSchema);
const checkIndicators = checker(IndicatorReportSchema);

export class ClusterWork {
  /** The counts of this node. */
  readonly local: NodeWork;
  readonly #parts: ClusterWorkParts;
  readonly #reports = new Map<NodeId, { readonly atMs: number; readonly report: WorkReport }>();

  constructor(parts: ClusterWorkParts) {
    this.#parts = parts;
    this.local = parts.local;
  }

  /** Asks the other nodes for the alerts that they evaluate, or with `isCached` for those of their last evaluation. */
  alertsOfOthers(isCached = false): Promise<readonly MemberAnswer[]> {
    const { self, members } = this.#parts;
    const others = members.names().filter(({ node }) => node !== self);
    return members.askEach({ kind: 'alerts', isCached }, QUERY_MS, others);
  }

  /** Returns whether this node has the lowest ID of those whose release reports work. */
  async isFirstReporter(): Promise<boolean> {
    const { self, members } = this.#parts;
    const earlier = members.names().filter(({ node }) => node < self);
    for (const member of earlier) {
      const [reply] = await members.askEach({ kind: 'reports-work' }, REPORT_MS / 4, [member]);
      if (reply && reply.problem !== 'earlier-release') return false;
    }
    return true;
  }

  /** The last report of a node that is slow to answer stays valid for a minute, so that its alerts do not flap. */
  async report(): Promise<WorkReport> {
    const { answers, missing } = await this.#collect({ kind: 'work' }, checkReport, REPORT_MS);
    const nowMs = this.#parts.monotonicMs();
    for (const [node, { atMs }] of this.#reports)
      if (nowMs - atMs > MINUTE_MS || !missing.some((each) => each.node === node))
        this.#reports.delete(node);
    for (const [node, report] of answers) this.#reports.set(node, { atMs: nowMs, report });
    const all = Array.from(this.#reports.values(), ({ report }) => report);
    return {
      turns: all.flatMap(({ turns }) => turns),
      runs: all.flatMap(({ runs }) => runs),
      attempts: all.flatMap(({ attempts }) => attempts),
      retries: all.flatMap(({ retries }) => retries),
      backlogs: all.flatMap(({ backlogs }) => backlogs),
    };
  }

  /** Returns the work of one tenant or of all, within the last `spanMs`. */
  async tenants(spanMs: number, tenant?: string): Promise<ClusterTenantWork> {
    const request = { kind: 'tenant-work', spanMs, ...(tenant && { tenant }) } as const;
    const { answers, missing } = await this.#collect(request, checkTenants, QUERY_MS);
    const all = [...answers.values()].flatMap(({ tenants }) => tenants);
    const summed = Array.from(Map.groupBy(all, (each) => each.tenant).values(), (parts) =>
      parts.reduce(addTenantWork),
    );
    const { tenant: _, ...total } = summed.reduce(addTenantWork, NO_WORK);
    return { tenants: summed.sort(worstFirst), total, ...coverageOf(answers, missing) };
  }

  /** `modelLatencySeconds` must be a bucket of the histograms. */
  async indicators(modelLatencySeconds: number): Promise<ClusterIndicators> {
    const request = { kind: 'indicators', modelLatencySeconds } as const;
    const { answers, missing } = await this.#collect(request, checkIndicators, QUERY_MS);
    const sums = new Map<string, readonly Outcomes[]>();
    for (const { indicators } of answers.values())
      for (const [name, windows] of Object.entries(indicators))
        sums.set(
          name,
          windows.map((events, at) => addOutcomes(events, sums.get(name)?.[at] ?? NO_OUTCOMES)),
        );
    return { indicators: Object.fromEntries(sums), ...coverageOf(answers, missing) };
  }

  async #collect<Report>(
    request: WorkRequest,
    check: (value: unknown) => Checked<Report>,
    timeoutMs: number,
  ): Promise<{ answers: ReadonlyMap<NodeId, Report>; missing: readonly MissingAnswer[] }> {
    const { members } = this.#parts;
    const answers = new Map<NodeId, Report>();
    const missing: MissingAnswer[] = members
      .names()
      .flatMap(({ node, name, status, isOwn }) =>
        isOwn && status === 'dead' ? { node, name, problem: 'dead' as const } : [],
      );
    for (const { node, name, value, problem } of await members.askEach(request, timeoutMs)) {
      const checked = check(value);
      if (checked.ok) answers.set(node, checked.value);
      else missing.push({ node, name, problem: problem ?? 'silent' });
    }
    return { answers, missing };
  }
}

function coverageOf(
  answers: ReadonlyMap<NodeId, { readonly upMs: number }>,
  missing: readonly MissingAnswer[],
): WorkCoverage {
  const upMs = Array.from(answers.values(), (each) => each.upMs);
  const longestMs = Math.max(0, ...upMs);
  return { completeMs: Math.min(longestMs, ...upMs), longestMs, missing };
}

const NO_WORK: TenantWork = {
  tenant: '',
  runs: NO_OUTCOMES,
  turns: NO_OUTCOMES,
  attempts: NO_OUTCOMES,
  queuedRuns: 0,
  oldestQueuedMs: 0,
};

const addTenantWork = (a: TenantWork, b: TenantWork): TenantWork => ({
  tenant: a.tenant,
  runs: addOutcomes(a.runs, b.runs),
  turns: addOutcomes(a.turns, b.turns),
  attempts: addOutcomes(a.attempts, b.attempts),
  queuedRuns: a.queuedRuns + b.queuedRuns,
  oldestQueuedMs: Math.max(a.oldestQueuedMs, b.oldestQueuedMs),
});

/** The field is optional only for programs that implement the type of a node themselves. */
export function workOf({ work }: { readonly work?: ClusterWork }): ClusterWork {
  invariant(work, 'a running node observes its work');
  return work;
}
