/** Accepts, reports and cancels the jobs that apply an action to all runs of a filter. */
import { hash } from 'node:crypto';
import {
  canonicalJson,
  type Failure,
  failure,
  isJobFinished,
  JOB_RATE,
  type JobAction,
  type JobReport,
  type JobResult,
  KeyedMutex,
  keyReused,
  LIMITS,
  type Result,
  resultOf,
  type SkeinError,
  tenantOverload,
  valueIn,
} from '../../contracts/index.ts';
import { NO_TOTALS, type RunSelection, selectionFor } from '../../runs/index.ts';
import { JobLeader, type JobLeaderParts } from './job-leader.ts';
import { plain } from './job-store.ts';
import { RunJobExecution, type RunJobParts } from './run-job.ts';
import { ALL_TENANTS, PAGE_RUNS, type RunJob } from './run-job-store.ts';

/** A request for a job. Without `selection.tenant`, it covers all tenants. */
export interface JobRequest extends Pick<RunJob, 'signal' | 'caller' | 'limit'> {
  readonly action: JobAction;
  readonly selection: RunSelection;
  readonly by: string;
  readonly newCode?: boolean | undefined;
  readonly dryRun?: boolean | undefined;
  readonly perSecond?: number | undefined;
  /** A repeat of the request with this key returns the first job, and a different request is refused. */
  readonly idempotencyKey?: string | undefined;
  /** Default: the job's ID. */
  readonly runKey?: string | undefined;
}

/** Names a job. Without `tenant`, it is one for all tenants. */
export interface JobName {
  readonly tenant?: string | undefined;
  readonly id: string;
}

/** A page of a job's runs. The first failures have their `error`. */
export interface JobResults {
  readonly results: readonly (JobResult & { readonly error?: SkeinError | undefined })[];
  readonly next: number | null;
}

export interface RunJobsParts extends RunJobParts, Omit<JobLeaderParts<RunJob>, 'store' | 'ports'> {
  /** Returns why no node would execute a job. */
  readonly refusal: () => Failure | undefined;
  /** Makes the leader call `lead`. If that fails, the leader finds the job at its next poll. */
  readonly wakeLeader: () => Promise<unknown>;
}

const UNFINISHED_MAX = 20;
/** A run's times come from the clock of its own node. */
const CLOCK_SKEW_MS = 1_000;
/** A job is one stored value, which grows with its progress. One that no longer fitted could never end. */
const JOB_BYTES_MAX = LIMITS.kvValueBytes - 4_096;
const ID = /^job-[0-9a-f]{24}$/;

const invalid = (argument: string, found: string, expected: string): Failure =>
  failure('ARGUMENT_INVALID', { argument, found, expected });

function refuseOptions({ action, signal, newCode }: JobRequest): Failure | undefined {
  if (action === 'signal' && !signal) return invalid('signal', 'nothing', 'the name of a signal');
  if (action !== 'signal' && signal) return invalid('signal', signal.name, `none for ${action}`);
  return newCode && action !== 'retry'
    ? invalid('newCode', 'true', `none for ${action}`)
    : undefined;
}

function refuseSize(job: RunJob): Failure | undefined {
  const bytes = Buffer.byteLength(JSON.stringify(job));
  if (bytes <= JOB_BYTES_MAX) return undefined;
  const expected = `at most ${JOB_BYTES_MAX} bytes: send a smaller signal value, or a shorter filter`;
  return invalid(job.signal ? 'signal' : 'filter', `a job of ${bytes} bytes`, expected);
}

export class RunJobs {
  readonly #parts: RunJobsParts;
  readonly #requests = new KeyedMutex();
  readonly #leader: JobLeader<RunJob>;

  constructor(parts: RunJobsParts) {
    this.#parts = parts;
    this.#leader = new JobLeader(parts, 'job', (job) => new RunJobExecution(job, parts).run());
  }

  /** Polls for work until the node stops. */
  start(): void {
    this.#leader.start();
  }

  /** Starts the jobs that are not in progress, if this node leads. */
  lead(): void {
    this.#leader.lead();
  }

  /** Resolves once the job is durable. Fails with ARGUMENT_INVALID, IDEMPOTENCY_KEY_REUSED, OVERLOADED, or as the store does. */
  request(request: JobRequest): Promise<Result<JobReport>> {
    const { tenant = ALL_TENANTS } = request.selection;
    return this.#requests.take(tenant, () => resultOf(() => this.#accept(tenant, request)));
  }

  /** Lists the jobs of a tenant, or those for all tenants, newest first. */
  list(tenant = ALL_TENANTS): Promise<Result<readonly JobReport[]>> {
    return resultOf(() => this.#parts.store.reports(tenant));
  }

  /** Fails with JOB_NOT_FOUND, or as the store does. */
  report({ tenant = ALL_TENANTS, id }: JobName): Promise<Result<JobReport>> {
    return resultOf(async () => {
      const report = ID.test(id) ? await this.#parts.store.report(tenant, id) : undefined;
      return report ?? valueIn<never>(failure('JOB_NOT_FOUND', { id: id.slice(0, 100) }));
    });
  }

  /** Returns a page of a job's runs, oldest first. There are none until all are selected. Fails like `report`. */
  results(name: JobName, page: number): Promise<Result<JobResults>> {
    const { store } = this.#parts;
    const { tenant = ALL_TENANTS, id } = name;
    return resultOf(async () => {
      const { state, runs } = valueIn(await this.report(name));
      const pages = state === 'selecting' ? 0 : Math.ceil(runs.selected / PAGE_RUNS);
      const { results = [] } = (page < pages && (await store.page(tenant, id, page))) || {};
      const withErrors = results.map(async (result) =>
        result.outcome === 'failed' ? { ...result, error: await store.error(id, result) } : result,
      );
      return { results: await Promise.all(withErrors), next: page + 1 < pages ? page + 1 : null };
    });
  }

  /** Stops a job after the batch in progress. A job that has ended stays as it is. Fails like `report`. */
  cancel(name: JobName, by: string): Promise<Result<JobReport>> {
    const { store, audit } = this.#parts;
    const { tenant, id } = name;
    return resultOf(async () => {
      const report = valueIn(await this.report(name));
      if (isJobFinished(report)) return report;
      await store.requestCancel(tenant ?? ALL_TENANTS, id);
      await audit({ type: 'job.cancelled', body: { id, tenant: tenant ?? '*', by } });
      return report;
    });
  }

  async #accept(tenant: string, request: JobRequest): Promise<JobReport> {
    const { store, audit, refusal } = this.#parts;
    const refused = refuseOptions(request) ?? refusal();
    if (refused) valueIn(refused);
    const job = this.#newJob(tenant, request);
    const { id, action, by, newCode, dryRun } = job.report;
    const repeated = await this.#repeated(job, request);
    if (repeated) return repeated;
    const oversized = refuseSize(job);
    if (oversized) valueIn(oversized);
    if ((await store.unfinished(tenant)).length >= UNFINISHED_MAX)
      valueIn(tenantOverload(tenant, UNFINISHED_MAX, 'unfinished jobs'));
    const written = await resultOf(() => store.write(job, 0));
    // Another node has accepted a request with the same key.
    if (!written.ok && written.error.code === 'JOURNAL_CONFLICT')
      return (await this.#repeated(job, request)) ?? job.report;
    valueIn(written);
    // The filter is left out, because a label in the audit log could not be erased.
    const body = { id, tenant: request.selection.tenant ?? '*', by, action, newCode };
    if (!dryRun) await audit({ type: 'job.requested', body });
    if (this.#parts.isLeader()) this.lead();
    else void resultOf(this.#parts.wakeLeader);
    return job.report;
  }

  /** Returns the report of the job that has this ID already. Rejects if that was a different request. */
  async #repeated(
    job: RunJob,
    { idempotencyKey = '' }: JobRequest,
  ): Promise<JobReport | undefined> {
    const { store } = this.#parts;
    const {
      tenant,
      report: { id },
    } = job;
    const report = await store.report(tenant, id);
    if (report && (await store.requestHash(tenant, id)) !== job.requestHash)
      valueIn(keyReused(idempotencyKey));
    return report;
  }

  #newJob(tenant: string, request: JobRequest): RunJob {
    const { clock, random } = this.#parts.ports;
    const { action, by, signal, caller, limit, idempotencyKey } = request;
    const { newCode = false, dryRun = false, perSecond = JOB_RATE.usual } = request;
    const selection = valueIn(selectionFor(action, request.selection));
    const nowMs = clock.wallMs();
    const what = canonicalJson(plain({ action, selection, signal, newCode, limit }));
    // A dry run does not use up the key of the job that it previews.
    const seed = JSON.stringify([tenant, dryRun, idempotencyKey ?? [...random.bytes(16)]]);
    const id = `job-${hash('sha256', seed).slice(0, 24)}`;
    const requestedAt = new Date(nowMs).toISOString();
    return {
      tenant,
      target: { action, selection, asOfMs: nowMs + CLOCK_SKEW_MS },
      signal,
      requestHash: hash('sha256', what),
      runKey: request.runKey ?? id,
      caller,
      limit,
      report: {
        id,
        action,
        newCode,
        dryRun,
        state: 'selecting',
        by,
        requestedAt,
        perSecond,
        ...NO_TOTALS,
      },
    };
  }
}
