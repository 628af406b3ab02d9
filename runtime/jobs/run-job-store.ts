/** Stores the jobs on runs, with the list of their runs. Every method rejects with a `SkeinException` if the store fails. */
import {
  type JobReport,
  type JobResult,
  type Json,
  type KeyValue,
  type SkeinError,
  valueIn,
} from '../../contracts/index.ts';
import type { JobTarget, JobTotals } from '../../runs/index.ts';
import type { ApiCall } from '../policy/node-policy.ts';
import { JobStore, LIST_MAX, plain } from './job-store.ts';

/** The `tenant` of a job that covers all tenants. No tenant can have this name. */
export const ALL_TENANTS = '_all';

export interface RunJob {
  readonly tenant: string;
  readonly target: JobTarget;
  readonly signal?: { readonly name: string; readonly value?: Json } | undefined;
  /** Tells a repeat of the request from a different one with the same idempotency key. */
  readonly requestHash: string;
  /** The idempotency key of the action on each run. */
  readonly runKey: string;
  /** The API key that has requested the job. Its policy and the tenant's quotas apply to each run. */
  readonly caller?: Omit<ApiCall, 'operation' | 'on'> | undefined;
  /** The job ends after acting on this many runs. */
  readonly limit?: number | undefined;
  /** The page in progress, and the totals of all other pages. It is missing until the first action. */
  readonly position?: { readonly page: number; readonly others: JobTotals } | undefined;
  readonly report: JobReport;
}

/** A page of a job's runs. All but the last have `PAGE_RUNS`. */
export interface RunPage {
  readonly results: readonly JobResult[];
  readonly revision: number;
}

export const PAGE_RUNS = 200;
const KEEP_MS = 30 * 86_400_000;
/** The reports of older jobs of a tenant are deleted, because each can list a million runs. */
const REPORTS_MAX = 100;
const CANCELLED = 'cancelled';
const REQUEST_HASH = 'request';
const EXPIRING = { expiresInMs: KEEP_MS };

const OPEN = 'skill/_jobs';
const reportsOf = (tenant: string): string => `${OPEN}/${tenant}/reports`;
const pagesOf = (tenant: string, id: string): string => `${OPEN}/${tenant}/${id}`;
/** A message can quote a run's data, so messages are kept apart, under the tenant of the run. */
const errorsOf = (tenant: string): string => `${OPEN}/${tenant}/errors`;

export class RunJobStore extends JobStore<RunJob> {
  constructor(values: KeyValue) {
    super(values, { open: OPEN, reportsOf, reportMs: KEEP_MS });
  }

  /** Lists a tenant's jobs, newest first. */
  async reports(tenant: string): Promise<readonly JobReport[]> {
    const open = (await this.unfinished(tenant)).map(({ report }) => report);
    const entries = valueIn(await this.values.list(reportsOf(tenant), { limit: LIST_MAX }));
    const all = [...open, ...entries.map(({ value }) => value as JobReport)];
    // A job that is being archived is in both lists.
    const distinct = new Map(all.map((report) => [report.id, report]));
    return [...distinct.values()].sort((a, b) => (a.requestedAt < b.requestedAt ? 1 : -1));
  }

  override async archive(job: RunJob): Promise<void> {
    const pages = pagesOf(job.tenant, job.report.id);
    valueIn(await this.values.put(pages, REQUEST_HASH, job.requestHash, EXPIRING));
    await super.archive(job);
    const finished = (await this.reports(job.tenant)).filter(({ finishedAt }) => finishedAt);
    for (const { id } of finished.slice(REPORTS_MAX)) await this.#delete(job.tenant, id);
  }

  async requestHash(tenant: string, id: string): Promise<Json | undefined> {
    const open = await this.read(tenant, id);
    return (
      open?.job.requestHash ??
      valueIn(await this.values.get(pagesOf(tenant, id), REQUEST_HASH))?.value
    );
  }

  async page(tenant: string, id: string, page: number): Promise<RunPage | undefined> {
    const entry = valueIn(await this.values.get(pagesOf(tenant, id), String(page)));
    return entry && { results: entry.value as readonly JobResult[], revision: entry.revision };
  }

  /** Rejects with JOURNAL_CONFLICT if another node has written the page since that revision. */
  async writePage(
    { tenant, report: { id } }: RunJob,
    page: number,
    results: readonly JobResult[],
    expectedRevision: number,
  ): Promise<RunPage> {
    const options = { ...EXPIRING, expectedRevision };
    const written = await this.values.put(pagesOf(tenant, id), String(page), results, options);
    return { results, revision: valueIn(written).revision };
  }

  /** The request has a key of its own, so that it does not conflict with the leader's writes. */
  async requestCancel(tenant: string, id: string): Promise<void> {
    valueIn(await this.values.put(pagesOf(tenant, id), CANCELLED, true, EXPIRING));
  }

  async isCancelled({ tenant, report: { id } }: RunJob): Promise<boolean> {
    return valueIn(await this.values.get(pagesOf(tenant, id), CANCELLED)) !== undefined;
  }

  /** An error that does not fit is dropped. Its code is in the result. */
  async keepError(id: string, { tenant, run }: JobResult, error: SkeinError): Promise<void> {
    await this.values.put(errorsOf(tenant), `${id}/${run}`, plain(error), EXPIRING);
  }

  async error(id: string, { tenant, run }: JobResult): Promise<SkeinError | undefined> {
    const entry = valueIn(await this.values.get(errorsOf(tenant), `${id}/${run}`));
    return entry?.value as SkeinError | undefined;
  }

  /** Deletes what may quote an erased run, and all jobs of a deleted tenant. Their leader then fails to write them. */
  async erase(tenant: string, isDeleted: boolean): Promise<void> {
    await this.#eraseSpace(errorsOf(tenant));
    for (const { id } of isDeleted ? await this.reports(tenant) : []) {
      valueIn(await this.values.delete(OPEN, `${tenant}/${id}`));
      await this.#delete(tenant, id);
    }
  }

  async #delete(tenant: string, id: string): Promise<void> {
    await this.#eraseSpace(pagesOf(tenant, id));
    valueIn(await this.values.delete(reportsOf(tenant), id));
  }

  async #eraseSpace(space: string): Promise<void> {
    const { spaces } = this.values;
    if (spaces) valueIn(await spaces.erase(space));
  }
}
