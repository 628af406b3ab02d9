/**
 * Takes one job on runs through its states. It stores the list of its runs before it acts on any, and each action is
 * safe to repeat, so a node that continues the job acts on each run once.
 */
import {
  errorOf,
  isJobFinished,
  type JobReport,
  type JobResult,
  limitConcurrency,
  type Ports,
  type Result,
  resultOf,
  type SkeinError,
  sleep,
} from '../../contracts/index.ts';
import {
  isConcurrencyRefusal,
  isDelay,
  NO_TOTALS,
  type RunFilter,
  type RunSummary,
  resultOfAction,
  selectRuns,
  withResults,
} from '../../runs/index.ts';
import type { AuditEvent } from '../policy/audit-operator.ts';
import type { StoredJob } from './job-store.ts';
import { PAGE_RUNS, type RunJob, type RunJobStore, type RunPage } from './run-job-store.ts';

export interface RunJobParts {
  readonly store: RunJobStore;
  /** Searches the whole cluster, and rejects if a part is unavailable. */
  readonly search: (filter: RunFilter) => Promise<readonly RunSummary[]>;
  readonly act: (job: RunJob, run: JobResult) => Promise<Result<unknown>>;
  readonly ports: Pick<Ports, 'clock' | 'timers' | 'random'>;
  readonly audit: (event: AuditEvent) => Promise<void>;
  readonly stopping: AbortSignal;
}

/** Their pages fit in one namespace. */
const JOB_RUNS_MAX = 1_000_000;
/** The number of failures of a job whose messages are kept. */
const ERRORS_MAX = 100;
/** An upgrade waits for the calls of its run, so each job has a limit of its own. */
const ACTIONS_AT_ONCE = 32;
const DELAY_MS = 1_000;
/** A timeout can be the fault of one run, which must not hold up the others for ever. */
const TIMEOUTS_MAX = 3;

const isPending = ({ outcome }: JobResult): boolean => outcome === 'pending';

export class RunJobExecution {
  readonly #parts: RunJobParts;
  #stored: StoredJob<RunJob>;
  /** The runs on which this node or the previous leader may have acted without learning the answer. */
  readonly #inDoubt = new Set<string>();
  readonly #inTurn = limitConcurrency(ACTIONS_AT_ONCE);
  readonly #timeouts = new Map<string, number>();

  constructor(stored: StoredJob<RunJob>, parts: RunJobParts) {
    this.#stored = stored;
    this.#parts = parts;
  }

  /** Rejects if the store or a search fails, or if another node has taken the job over. */
  async run(): Promise<void> {
    try {
      if (this.#report.state === 'selecting') await this.#select();
      if (this.#report.state === 'running') await this.#actOnAll();
    } catch (thrown) {
      await resultOf(() => this.#save({ problem: errorOf(thrown).code }));
      throw thrown;
    }
    if (isJobFinished(this.#report)) await this.#parts.store.archive(this.#job);
  }

  get #job(): RunJob {
    return this.#stored.job;
  }

  get #report(): JobReport {
    return this.#job.report;
  }

  /** Nothing has been done yet, so a selection that was interrupted starts again. */
  async #select(): Promise<void> {
    const { store, search } = this.#parts;
    let [totals, pages] = [NO_TOTALS, 0];
    const unwritten: JobResult[] = [];
    const writePage = async (): Promise<void> => {
      // The revision is read before the job is saved, so a former leader cannot replace its successor's page.
      const before = await store.page(this.#job.tenant, this.#report.id, pages);
      await this.#save(totals);
      await store.writePage(
        this.#job,
        pages++,
        unwritten.splice(0, PAGE_RUNS),
        before?.revision ?? 0,
      );
    };
    for await (const selected of selectRuns(this.#job.target, search)) {
      const results = this.#report.dryRun ? this.#withinLimit(selected, totals) : selected;
      if (await store.isCancelled(this.#job)) return this.#finish('cancelled', NO_TOTALS);
      totals = withResults(totals, results);
      if (totals.runs.selected > JOB_RUNS_MAX)
        return this.#finish('cancelled', { ...NO_TOTALS, problem: 'TOO_MANY_RUNS' });
      unwritten.push(...results);
      while (unwritten.length >= PAGE_RUNS) await writePage();
    }
    if (unwritten.length > 0) await writePage();
    await (this.#report.dryRun
      ? this.#finish('done', totals)
      : this.#save({ ...totals, state: 'running' }));
  }

  /** A dry run lists as pending only the runs that the job would reach before its limit. */
  #withinLimit(results: readonly JobResult[], { runs }: typeof NO_TOTALS): readonly JobResult[] {
    const { limit = Number.POSITIVE_INFINITY } = this.#job;
    const beyond = new Set(results.filter(isPending).slice(limit - runs.pending));
    return results.map((each) =>
      beyond.has(each) ? { ...each, outcome: 'skipped', reason: 'OVER_LIMIT' } : each,
    );
  }

  async #actOnAll(): Promise<void> {
    const { store } = this.#parts;
    const { tenant, position: resumed } = this.#job;
    const { id, runs } = this.#report;
    for (let at = resumed?.page ?? 0; at * PAGE_RUNS < runs.selected; at++) {
      const page = await store.page(tenant, id, at);
      if (!page) return this.#finish('cancelled', { problem: 'JOB_EXPIRED' });
      const isResumed = resumed?.page === at;
      // The page is written before the job, so only its own results say what has been done on it.
      const others = isResumed ? resumed.others : withResults(this.#report, page.results, -1);
      await this.#save(withResults(others, page.results), { position: { page: at, others } });
      if (isResumed) for (const { run } of this.#nextBatch(page)) this.#inDoubt.add(run);
      if (!(await this.#actOnPage(at, page))) return this.#finish('cancelled');
    }
    await this.#finish('done');
  }

  /** Returns false if the job has been cancelled. */
  async #actOnPage(at: number, first: RunPage): Promise<boolean> {
    const { store, ports } = this.#parts;
    const { others = NO_TOTALS } = this.#job.position ?? {};
    let page = first;
    for (let batch = this.#nextBatch(page); batch.length > 0; batch = this.#nextBatch(page)) {
      if (await store.isCancelled(this.#job)) return false;
      const startMs = ports.clock.monotonicMs();
      const answers = await Promise.all(batch.map((run, place) => this.#actOn(run, place)));
      const changed = new Map(answers.map(({ result }) => [result.run, result]));
      const results = page.results.map((each) => changed.get(each.run) ?? each);
      const problem = answers.find(({ delay }) => delay)?.delay?.code;
      page = await store.writePage(this.#job, at, results, page.revision);
      await this.#save({ ...withResults(others, results), problem });
      const forMs = problem ? DELAY_MS : (1_000 * batch.length) / this.#report.perSecond;
      const restMs = startMs + forMs - ports.clock.monotonicMs();
      if (restMs > 0 && this.#report.runs.pending > 0) await sleep(ports.timers, restMs);
    }
    return true;
  }

  /** A batch takes at most a second at the job's rate, so that progress and cancellation are timely. */
  #nextBatch({ results }: RunPage): readonly JobResult[] {
    const { limit = Number.POSITIVE_INFINITY } = this.#job;
    const { perSecond, runs } = this.#report;
    return results.filter(isPending).slice(0, Math.min(perSecond, limit - runs.done));
  }

  /** A run stays pending after an outage or a quota, and `delay` says why. */
  async #actOn(run: JobResult, place: number): Promise<{ result: JobResult; delay?: SkeinError }> {
    const { act, store, ports, stopping } = this.#parts;
    const { id, action, perSecond, runs } = this.#report;
    if (place > 0) await sleep(ports.timers, (1_000 * place) / perSecond);
    stopping.throwIfAborted();
    const answer = await this.#inTurn(() => act(this.#job, run));
    // The policy of a stopping node denies everything, which is no result.
    stopping.throwIfAborted();
    if (!answer.ok && this.#waitsOut(run, answer.error)) {
      this.#inDoubt.add(run.run);
      return { result: run, delay: answer.error };
    }
    const result = resultOfAction(action, run, answer, this.#inDoubt.delete(run.run));
    if (!answer.ok && result.outcome === 'failed' && runs.failed < ERRORS_MAX)
      await store.keepError(id, run, answer.error);
    return { result };
  }

  #waitsOut({ run }: JobResult, error: SkeinError): boolean {
    if (error.code === 'ASK_TIMEOUT') {
      const timeouts = (this.#timeouts.get(run) ?? 0) + 1;
      this.#timeouts.set(run, timeouts);
      return timeouts < TIMEOUTS_MAX;
    }
    // One suspended tenant must not hold up a job for all tenants.
    return error.code !== 'TENANT_SUSPENDED' && (isDelay(error) || isConcurrencyRefusal(error));
  }

  async #finish(state: JobReport['state'], more: Partial<JobReport> = {}): Promise<void> {
    const { audit, ports } = this.#parts;
    const finishedAt = new Date(ports.clock.wallMs()).toISOString();
    await this.#save({ ...more, state, finishedAt });
    const { id, action, by, runs, dryRun } = this.#report;
    const { tenant = '*' } = this.#job.target.selection;
    if (!dryRun)
      await audit({ type: 'job.finished', body: { id, tenant, by, action, state, runs } });
  }

  /** The write is conditional, so it also stops a node that is no longer the leader. */
  async #save(changes: Partial<JobReport>, more: Pick<RunJob, 'position'> = {}): Promise<void> {
    const { job, revision } = this.#stored;
    const report = { ...job.report, problem: undefined, ...changes };
    this.#parts.stopping.throwIfAborted();
    this.#stored = await this.#parts.store.write({ ...job, ...more, report }, revision);
  }
}
