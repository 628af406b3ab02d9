/** Observes the work of a node by tenant: its turns, runs and tool attempts, and what waits or keeps failing. */
import { namesOfStored } from '../../actors/index.ts';
import type { TurnReport, VirtualActors } from '../../cluster/index.ts';
import { DEFAULT_TENANT } from '../../contracts/index.ts';
import type { NodeRuns, RunTable, WorkCounter } from '../../runs/index.ts';
import { OVERFLOW } from '../../telemetry/index.ts';
import {
  INGESTION_SKILLS,
  type IndicatorParts,
  NodeIndicators,
  type NodeStarts,
} from './node-indicators.ts';
import { isRejection, WorkCounts } from './work-counts.ts';
import {
  type FailingRetry,
  fairlyLimited,
  INDICATOR_WINDOWS_MS,
  type IndicatorReport,
  type RecentWork,
  type RunBacklog,
  type TenantsReport,
  type WorkReport,
  type WorkRequest,
  worstFirst,
} from './work-report.ts';

/** An actor that gets more messages than it handles. */
export interface HotKey {
  readonly tenant: string;
  readonly kind: string;
  readonly key: string;
  readonly queued: number;
  readonly isRefusing: boolean;
}

/** The parts that are given as functions are created after this one. */
export interface NodeWorkParts extends IndicatorParts {
  /** The monotonic time at which the node started. */
  readonly startedMs: number;
  readonly index: () => Pick<RunTable, 'backlogs'>;
  readonly runs: () => Pick<NodeRuns, 'backlogs'>;
  readonly actors: () => VirtualActors | undefined;
  readonly isSuspended: (tenant: string) => boolean;
}

/** The most entries in each list of a report. */
const ENTRIES_MAX = 500;
const METHOD_LENGTH = 200;

const mostFailuresFirst = ({ recent: a }: RecentWork, { recent: b }: RecentWork): number =>
  b.failed - a.failed || b.succeeded - a.succeeded;

export class NodeWork {
  readonly turns: WorkCounts;
  readonly runs: WorkCounts;
  readonly attempts: WorkCounts;
  readonly indicators: NodeIndicators;
  readonly #parts: NodeWorkParts;

  constructor(parts: NodeWorkParts) {
    const { clock } = parts;
    this.#parts = parts;
    this.turns = new WorkCounts(clock, ({ tenant, name, method, cause }) => ({
      tenant,
      kind: name,
      method,
      cause,
    }));
    this.runs = new WorkCounts(clock, ({ tenant, name }) => ({ tenant, workflow: name }));
    this.attempts = new WorkCounts(clock, ({ tenant, name }) => ({ tenant, tool: name }));
    this.indicators = new NodeIndicators(parts);
  }

  readonly counter: WorkCounter = {
    run: ({ tenant, workflow: name, version = '' }, outcome) => {
      const end = { error: outcome.ok ? undefined : outcome.error, elapsedMs: outcome.elapsedMs };
      this.runs.count({ tenant, name, method: '', cause: '', version }, end);
    },
    attempt: (tenant, name, elapsedMs, error) => {
      this.attempts.count(
        { tenant, name, method: '', cause: '', version: '' },
        { error, elapsedMs },
      );
      if (INGESTION_SKILLS.includes(name) && !(error && isRejection(error)))
        this.indicators.ingestion.count(this.#parts.clock.monotonicMs(), !error);
    },
  };

  /** Counts the turns and refused calls of all actors but Skein's own. Those of a type without tenants belong to the default tenant. */
  observe(actors: VirtualActors): void {
    actors.observeTurns((turn: TurnReport) => {
      const { tenant, kind: name, cause } = turn;
      // A retry may be of a message that is older than the version, so it is not held against that.
      const version = turn.attempt > 1 ? '' : (turn.version ?? '');
      // Any caller can invent the names of methods, which must not use up the tenant's series.
      const isUnknown = turn.error?.code === 'MESSAGE_UNHANDLED';
      const method = isUnknown ? OVERFLOW : turn.method.slice(0, METHOD_LENGTH);
      if (turn.isInternal) return;
      this.turns.count({ tenant: tenant ?? DEFAULT_TENANT, name, method, cause, version }, turn);
    });
    actors.observeRefusals((call) => {
      const { tenant, kind: name } = namesOf(call);
      const method = call.method.slice(0, METHOD_LENGTH);
      this.turns.countRefusal({ tenant, name, method, cause: 'call', version: '' });
    });
  }

  deleteTenant(tenant: string): void {
    for (const counts of [this.turns, this.runs, this.attempts]) counts.deleteTenant(tenant);
  }

  /** Must be called regularly. Returns the starts and crashes so far. */
  sample(): Promise<NodeStarts> {
    for (const counts of [this.turns, this.runs, this.attempts]) counts.sweep();
    return this.indicators.sample();
  }

  async answer(request: WorkRequest): Promise<unknown> {
    switch (request.kind) {
      case 'reports-work':
        return true;
      case 'work':
        return this.#report();
      case 'tenant-work':
        return this.#tenants(request.spanMs, request.tenant);
      case 'indicators':
        return this.#indicators(request.modelLatencySeconds);
    }
  }

  /** The runs of a suspended tenant wait on purpose, so they are left out. */
  async backlogs(): Promise<readonly RunBacklog[]> {
    const { index, runs, clock } = this.#parts;
    const suspended = await index().backlogs();
    const nowMs = clock.wallMs();
    const all: readonly RunBacklog[] = [
      ...(suspended.ok ? suspended.value : []).map(({ sinceMs, ...backlog }) => ({
        ...backlog,
        oldestMs: Math.max(0, nowMs - (sinceMs ?? nowMs)),
      })),
      ...runs()
        .backlogs()
        .map((each) => ({ ...each, workflow: '', reason: 'capacity' as const })),
    ];
    return all.filter(this.#isActive).sort((a, b) => b.oldestMs - a.oldestMs);
  }

  /** Returns how long the oldest run has waited for the node's capacity. */
  capacityWaitMs(): number {
    const waiting = this.#parts.runs().backlogs().filter(this.#isActive);
    return waiting.reduce((longest, { oldestMs }) => Math.max(longest, oldestMs), 0);
  }

  retries(): readonly FailingRetry[] {
    const all = (this.#parts.actors()?.failingRetries() ?? []).map(
      ({ cause, failures, type, innerType, ...actor }) => ({
        ...namesOf(actor),
        method: (actor.hasTenants && innerType) || type,
        cause,
        failures,
      }),
    );
    const worst = all.filter(this.#isActive).sort((a, b) => b.failures - a.failures);
    return fairlyLimited(worst, ENTRIES_MAX);
  }

  hotKeys(): readonly HotKey[] {
    return (this.#parts.actors()?.hotActors() ?? [])
      .map(({ queued, isRefusing, ...actor }) => ({ ...namesOf(actor), queued, isRefusing }))
      .sort((a, b) => Number(b.isRefusing) - Number(a.isRefusing) || b.queued - a.queued);
  }

  async #report(): Promise<WorkReport> {
    const worstOf = (counts: WorkCounts): RecentWork[] =>
      fairlyLimited(counts.recent().toSorted(mostFailuresFirst), ENTRIES_MAX);
    return {
      turns: worstOf(this.turns),
      runs: worstOf(this.runs),
      attempts: worstOf(this.attempts),
      retries: [...this.retries()],
      backlogs: fairlyLimited(await this.backlogs(), ENTRIES_MAX),
    };
  }

  async #tenants(spanMs: number, only: string | undefined): Promise<TenantsReport> {
    const { turns, runs, attempts } = this;
    const backlogs = Map.groupBy(await this.backlogs(), ({ tenant }) => tenant);
    const names =
      only === undefined
        ? new Set([
            ...turns.tenants(),
            ...runs.tenants(),
            ...attempts.tenants(),
            ...backlogs.keys(),
          ])
        : [only];
    const tenants = Array.from(names, (tenant) => ({
      tenant,
      runs: runs.ofTenant(tenant, spanMs),
      turns: turns.ofTenant(tenant, spanMs),
      attempts: attempts.ofTenant(tenant, spanMs),
      queuedRuns: (backlogs.get(tenant) ?? []).reduce((sum, each) => sum + each.runs, 0),
      oldestQueuedMs: backlogs.get(tenant)?.[0]?.oldestMs ?? 0,
    }));
    return { upMs: this.#upMs(), tenants: tenants.sort(worstFirst).slice(0, 4 * ENTRIES_MAX) };
  }

  async #indicators(modelLatencySeconds: number): Promise<IndicatorReport> {
    await this.indicators.sample();
    const nowMs = this.#parts.clock.monotonicMs();
    const indicators: IndicatorReport['indicators'] = {};
    for (const spanMs of INDICATOR_WINDOWS_MS) {
      const turns = this.turns.all.since(nowMs - spanMs);
      const others = this.indicators.since(nowMs - spanMs, modelLatencySeconds);
      for (const [name, events] of Object.entries({ ...others, turns }))
        indicators[name] = [...(indicators[name] ?? []), events];
    }
    return { upMs: this.#upMs(), indicators };
  }

  #upMs(): number {
    const { clock, startedMs } = this.#parts;
    return Math.max(0, clock.monotonicMs() - startedMs);
  }

  readonly #isActive = ({ tenant }: { readonly tenant: string }): boolean =>
    !this.#parts.isSuspended(tenant);
}

/** Returns a stored actor's names as its code knows them. */
function namesOf(actor: {
  readonly kind: string;
  readonly key: string;
  readonly hasTenants: boolean;
}): Pick<HotKey, 'tenant' | 'kind' | 'key'> {
  if (!actor.hasTenants) return { tenant: DEFAULT_TENANT, kind: actor.kind, key: actor.key };
  const { tenant, skill: kind, key } = namesOfStored(actor.kind, actor.key);
  return { tenant, kind, key };
}
