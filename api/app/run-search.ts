/** Finds an application's runs by a filter, and applies an action to all of them. */
import {
  type FilterState,
  isJobFinished,
  type JobAction,
  type JobReport,
  type JobResult,
} from '../../contracts/runs/run-jobs.ts';
import { invalidArgument } from '../client/http-error.ts';
import { queryOf } from '../client/request-parts.ts';
import type { RunStatisticsView } from '../http/run-search.ts';
import type { ListedRunView } from '../http/run-views.ts';
import { checkFields, checkText, shown } from './options.ts';
import { followProgress, type ProgressOptions } from './progress.ts';
import type { Requests } from './requests.ts';
import { newIdempotencyKey } from './start-keys.ts';
import { encodeArgument, encodeTime } from './values.ts';

/** Selects runs. A run must match every field that is set. */
export interface RunFilter {
  /** `open` is any unfinished run, and `failed` excludes cancelled ones. */
  readonly state?: FilterState | readonly FilterState[] | undefined;
  /** The name of a workflow. `*` stands for any text, as in `book*`. */
  readonly workflow?: string | undefined;
  /** The deployment whose code the run executes, as `NAME@VERSION`. */
  readonly version?: string | undefined;
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /** The error code of a failed run. */
  readonly code?: string | undefined;
  /** Run IDs, or the `id`s that runs were started with: at most 1,000 for a job, which follows them to their continuations, and 500 for a list or a count. */
  readonly ids?: readonly string[] | undefined;
  /** The range of the start time. It includes `since`, and excludes `until`. */
  readonly since?: Date | string | undefined;
  readonly until?: Date | string | undefined;
  /** The range of the time at which the run finished. */
  readonly endedSince?: Date | string | undefined;
  readonly endedUntil?: Date | string | undefined;
  /** Covers all tenants. It requires an admin key, and `app.tenant(name).runs` refuses it. */
  readonly allTenants?: boolean | undefined;
}

/** The order and the page of a list of runs. */
export interface RunListOptions {
  readonly order?: 'newest' | 'oldest' | 'slowest';
  /** Default 20, at most 200. */
  readonly limit?: number;
  /** The `next` value of the previous page. */
  readonly cursor?: string | undefined;
}

/** The options of every job. */
export interface JobOptions {
  /** Lists the runs, and acts on none. */
  readonly dryRun?: boolean;
  /** The number of runs per second. Default 100. */
  readonly perSecond?: number;
  /** Ends the job once this many runs are `done`. */
  readonly limit?: number;
  /** A repeat of the call with this key returns the first job. */
  readonly idempotencyKey?: string;
}

/** A durable job. It continues if the application or a node stops. */
export interface JobHandle {
  readonly id: string;
  /** Returns the job's progress. */
  status(): Promise<JobReport>;
  /** Resolves when the job has ended. Runs on which the action has failed are counted in the report. */
  result(options?: ProgressOptions<JobReport>): Promise<JobReport>;
  /** Yields the selected runs with their current outcomes, oldest first. It waits until all are selected. */
  runs(): AsyncGenerator<JobResult, void>;
  /** Stops the job within about a second. What it has done is not undone. */
  cancel(): Promise<void>;
}

type Scope = Pick<RunFilter, 'allTenants'>;
type StartJob<Options = JobOptions> = (filter: RunFilter, options?: Options) => Promise<JobHandle>;

/** A tenant's runs. Each action starts a job on the runs that match now, and acts on each once. */
export interface TenantRuns {
  /** Returns a page of runs, by default newest first. `next` is null on the last page. */
  list(
    filter?: RunFilter,
    options?: RunListOptions,
  ): Promise<{ readonly runs: readonly ListedRunView[]; readonly next: string | null }>;
  /** Returns the number of matching runs. */
  count(filter?: RunFilter): Promise<number>;
  /** Continues failed runs from the call that failed. With `newCode`, they use the current code. */
  readonly retry: StartJob<JobOptions & { readonly newCode?: boolean }>;
  readonly cancel: StartJob;
  readonly pause: StartJob;
  readonly resume: StartJob;
  /** Moves unfinished runs to the current code. */
  readonly upgrade: StartJob;
  /** Sends a signal to unfinished runs. */
  signal(
    filter: RunFilter,
    name: string,
    value?: unknown,
    options?: JobOptions,
  ): Promise<JobHandle>;
  /** Returns the handle of a job. */
  job(id: string, scope?: Scope): JobHandle;
  /** Lists the unfinished jobs and the last 100 finished ones, newest first. */
  jobs(scope?: Scope): Promise<readonly JobReport[]>;
}

const TIMES = ['since', 'until', 'endedSince', 'endedUntil'] as const;
const FIELDS = ['state', 'workflow', 'version', 'labels', 'code', 'ids', 'allTenants', ...TIMES];
/** The IDs are part of the URL, and a node accepts 16 KiB of headers. */
const QUERY_IDS_MAX = 500;
const JOB_OPTIONS = ['dryRun', 'perSecond', 'limit', 'idempotencyKey'];

/** Returns labels as a filter of the HTTP API has them. Throws ARGUMENT_INVALID. */
export function labelsOf(labels: unknown, types = ['string']): readonly string[] {
  // A Map has no own properties, so it would select the runs with any labels.
  if (Object.prototype.toString.call(labels) !== '[object Object]')
    throw invalidArgument('labels', shown(labels), "a plain object such as { team: 'a' }");
  return Object.entries(labels as object).map(([name, value]) => {
    // A filter has each label as `name=value`, so such a name would select the runs with another label.
    if (name.includes('=')) throw invalidArgument('labels', shown(name), 'a name without "="');
    if (types.includes(typeof value)) return `${name}=${value}`;
    throw invalidArgument(`labels.${name}`, shown(value), `a ${types.join(' or ')}`);
  });
}

const timeOf = (name: string, time: Date | string | undefined): string | undefined =>
  typeof time === 'string' ? time : encodeTime(name, time);

/** Returns a filter as the HTTP API takes it. */
function encodeFilter(filter: RunFilter): object {
  checkFields('a filter', filter, FIELDS);
  const { state, labels, allTenants, ...others } = filter;
  const states = state === undefined ? undefined : [state].flat();
  // A null or an empty list would vanish from a query, which would then select every run.
  for (const [name, value] of Object.entries(filter))
    if (value === null) throw invalidArgument(name, 'null', 'a value, or undefined for any');
  for (const [name, list] of Object.entries({ state: states, ids: filter.ids }))
    if (list?.length === 0) throw invalidArgument(name, 'an empty list', 'at least one value');
  return {
    ...others,
    states,
    labels: labels === undefined ? undefined : labelsOf(labels),
    allTenants: allTenants || undefined,
    ...Object.fromEntries(TIMES.map((name) => [name, timeOf(name, filter[name])])),
  };
}

function filterQuery(filter: RunFilter, options: RunListOptions = {}): URLSearchParams {
  const query = queryOf({ ...encodeFilter(filter), ...options });
  const { length } = query.getAll('ids');
  if (length <= QUERY_IDS_MAX) return query;
  const expected = `at most ${QUERY_IDS_MAX} in a list or a count; split them over several calls`;
  throw invalidArgument('ids', `${length} IDs`, expected);
}

function scopeQuery(scope: Scope): URLSearchParams {
  checkFields('the scope of a job', scope, ['allTenants']);
  return queryOf({ allTenants: scope.allTenants || undefined });
}

function jobHandle(requests: Pick<Requests, 'send'>, id: string, scope: Scope): JobHandle {
  checkText('id', id);
  const [path, query] = [`/v1/jobs/${encodeURIComponent(id)}`, scopeQuery(scope)];
  const status = () => requests.send<JobReport>({ path: `${path}?${query}` });
  const reports = { what: 'a job', first: status, next: status };
  return {
    id,
    status,
    result: (options) => followProgress({ ...reports, isFinished: isJobFinished }, options),
    async *runs() {
      await followProgress({ ...reports, isFinished: ({ state }) => state !== 'selecting' });
      for (let cursor: string | null = '0'; cursor !== null;) {
        const page: { runs: readonly JobResult[]; next: string | null } = await requests.send({
          path: `${path}/runs?${queryOf({ ...Object.fromEntries(query), cursor })}`,
        });
        yield* page.runs;
        cursor = page.next;
      }
    },
    cancel: async () => {
      const idempotencyKey = newIdempotencyKey();
      await requests.send({ path: `${path}/cancel?${query}`, body: {}, idempotencyKey });
    },
  };
}

/** Keeps a filter or a scope that comes from a customer within the tenant of an admin's handle. */
export function confinedTo(tenant: string, runs: TenantRuns): TenantRuns {
  const confine =
    (method: (...args: unknown[]) => unknown, scopeAt: number) =>
    (...args: unknown[]): unknown => {
      if (!(args[scopeAt] as Scope | undefined)?.allTenants) return method(...args);
      const expected = `none in the handle of the tenant ${tenant}; use app.runs for all tenants`;
      const error = invalidArgument('allTenants', 'true', expected);
      if (scopeAt > 0) throw error;
      return Promise.reject(error);
    };
  const methods = Object.entries(runs).map(([name, method]) => [
    name,
    confine(method, name === 'job' ? 1 : 0),
  ]);
  return Object.fromEntries(methods);
}

export function runsApi(requests: Pick<Requests, 'send'>): TenantRuns {
  const start =
    (action: JobAction, signal?: object): StartJob =>
    async (filter, options = {}) => {
      checkFields(action, options, action === 'retry' ? [...JOB_OPTIONS, 'newCode'] : JOB_OPTIONS);
      const { idempotencyKey = newIdempotencyKey(), ...others } = options;
      const body = { action, filter: encodeFilter(filter), signal, ...others };
      const { id } = await requests.send<JobReport>({ path: '/v1/jobs', body, idempotencyKey });
      return jobHandle(requests, id, { allTenants: filter.allTenants });
    };
  return {
    list: async (filter = {}, options = {}) => {
      checkFields('list', options, ['order', 'limit', 'cursor']);
      return requests.send({ path: `/v1/runs?${filterQuery(filter, options)}` });
    },
    count: async (filter = {}) => {
      const path = `/v1/run-statistics?${filterQuery(filter)}`;
      return (await requests.send<RunStatisticsView>({ path })).total.runs;
    },
    retry: start('retry'),
    cancel: start('cancel'),
    pause: start('pause'),
    resume: start('resume'),
    upgrade: start('upgrade'),
    signal: async (filter, name, value, options) =>
      start('signal', { name, value: encodeArgument('signal', value) })(filter, options),
    job: (id, scope = {}) => jobHandle(requests, id, scope),
    jobs: async (scope = {}) => {
      const path = `/v1/jobs?${scopeQuery(scope)}`;
      return (await requests.send<{ jobs: readonly JobReport[] }>({ path })).jobs;
    },
  };
}
