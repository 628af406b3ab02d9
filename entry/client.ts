/**
 * `skein/client`: a typed client for the HTTP API. It needs only `fetch`, so it runs in Node.js,
 * browsers and edge runtimes. See docs/reference/http.md.
 */

import { createParser, type EventSourceMessage } from 'eventsource-parser';
import { actorClient, createActorToken } from '../api/client/actor-client.ts';
import { type ActorRepairs, actorRepairs } from '../api/client/actor-repairs.ts';
import {
  type ClientOptions,
  Connection,
  type ConnectionOptions,
} from '../api/client/connection.ts';
import { refuseUnknown, requestBody, SkeinHttpError } from '../api/client/http-error.ts';
import { Patience } from '../api/client/patience.ts';
import { keyHeader, queryOf, traceHeaders } from '../api/client/request-parts.ts';
import { type RunStreamOptions, runStream, type StreamToken } from '../api/client/run-stream.ts';
import type {
  ActorDetailView,
  ActorPageView,
  ActorTypeView,
} from '../api/http/actor-inspection.ts';
import type { FailingWorkView } from '../api/http/actor-repairs.ts';
import type { AlertView } from '../api/http/alerts.ts';
import type { ReplicaView } from '../api/http/app-replicas.ts';
import type { ApprovalOfCaller } from '../api/http/approvals.ts';
import type { NodeView } from '../api/http/cluster.ts';
import type { ClusterLogLineView } from '../api/http/cluster-logs.ts';
import type { DependencyView } from '../api/http/dependencies.ts';
import type { DeploymentView } from '../api/http/deployments.ts';
import type {
  ExperimentCheckView,
  ExperimentSummaryView,
  ExperimentView,
} from '../api/http/experiments.ts';
import type { FailedRunsView } from '../api/http/failed-runs.ts';
import type { FailedTurnsView } from '../api/http/failed-turns.ts';
import type { ForecastView } from '../api/http/forecasts.ts';
import type { NodeDetailView } from '../api/http/nodes.ts';
import type { LogLineView } from '../api/http/run-details.ts';
import type { RunStatisticsView, RunTotalsView } from '../api/http/run-search.ts';
import type { CallView, ListedRunView, RunSummaryView, RunView } from '../api/http/run-views.ts';
import type { ScheduleStatusView } from '../api/http/schedules.ts';
import type { TenantHealthView } from '../api/http/tenant-health.ts';
import type { RunRequest } from '../api/http/tenant-runs.ts';
import type { TenantView } from '../api/http/tenants.ts';
import type { SpanView, StretchView, TraceView } from '../api/http/traces.ts';
import type { WebhookView } from '../api/http/triggers.ts';
import type { TenantUsage } from '../api/http/usage.ts';
import type { TracePartView, WholeTraceView } from '../api/http/whole-trace.ts';
import type { FailingWorkId, RepairResult } from '../contracts/actors/actor-repair.ts';
import type {
  ActorTokenOptions,
  AnyDurableActor,
  RemoteActorClient,
} from '../contracts/authoring/actor/index.ts';
import type { FilterState, JobAction, JobReport, JobResult } from '../contracts/runs/run-jobs.ts';
import type { StreamEvent } from '../contracts/runs/run-stream.ts';
import { withoutAbandoned } from '../contracts/runs/stream-reading.ts';
import type { DeploymentResult, DeploymentVersion } from '../contracts/tenants/deployment.ts';
import type { PublishedEvent } from '../contracts/tenants/triggers.ts';
import { canonicalJson } from '../contracts/values/canonical-json.ts';

export type {
  ActorDetailView,
  ActorPageView,
  ActorRepairs,
  ActorTypeView,
  AlertView,
  ApprovalOfCaller,
  CallView,
  ClientOptions,
  ClusterLogLineView,
  ConnectionOptions,
  DependencyView,
  DeploymentView,
  ExperimentCheckView,
  ExperimentSummaryView,
  ExperimentView,
  FailedRunsView,
  FailedTurnsView,
  FailingWorkId,
  FailingWorkView,
  ForecastView,
  ListedRunView,
  LogLineView,
  NodeDetailView,
  NodeView,
  PublishedEvent,
  RepairResult,
  ReplicaView,
  RunRequest,
  RunStatisticsView,
  RunStreamOptions,
  RunSummaryView,
  RunTotalsView,
  RunView,
  ScheduleStatusView,
  SpanView,
  StreamEvent,
  StreamToken,
  StretchView,
  TenantHealthView,
  TenantUsage,
  TracePartView,
  TraceView,
  WebhookView,
  WholeTraceView,
};
export { SkeinHttpError, withoutAbandoned };

/**
 * An event of a run. `number` is its position in the stream. It is null for a transient event, such
 * as a log line, which is delivered at most once and never replayed.
 */
export interface RunEventView {
  readonly number: number | null;
  readonly type: string;
  readonly step?: string;
  readonly [name: string]: unknown;
}

/** Selects runs. A run must match every field that is set. */
export interface RunSearch {
  readonly state?: string | undefined;
  /** Selects the runs in any of these states. `open` is any unfinished run, and `failed` excludes cancelled ones. */
  readonly states?: readonly FilterState[] | undefined;
  /** The deployment whose code the run executes, as `NAME@VERSION`. */
  readonly version?: string | undefined;
  /** Selects only these runs. */
  readonly ids?: readonly string[] | undefined;
  /** Selects runs that finished at or after this time. */
  readonly endedSince?: string | undefined;
  /** Selects runs that finished before this time. */
  readonly endedUntil?: string | undefined;
  /** Covers all tenants. It requires an admin key. */
  readonly allTenants?: true | undefined;
  /** The name of a workflow. `*` stands for any text, as in `book*`. */
  readonly workflow?: string | undefined;
  /** An alias of `workflow`. */
  readonly plan?: string | undefined;
  readonly skill?: string | undefined;
  /** The error code of a failed run. */
  readonly code?: string | undefined;
  /** The start of the run ID, such as `run-8471ce`. */
  readonly idPrefix?: string | undefined;
  /** A label, in the form `team=a`. */
  readonly label?: string | undefined;
  /** Several labels, all of which a run must have. */
  readonly labels?: readonly string[] | undefined;
  /** Selects runs that started at or after this time, such as `2027-01-31T12:00:00Z`. */
  readonly since?: string | undefined;
  /** Selects runs that started before this time. */
  readonly until?: string | undefined;
  /** Excludes runs started by chaos experiments. */
  readonly withoutExperiments?: true | undefined;
  /** Excludes cancelled runs, whose state is `failed`. */
  readonly withoutCancelled?: true | undefined;
}

/** An action on all runs of a filter. */
export interface JobRequest {
  readonly action: JobAction;
  readonly filter: RunSearch;
  /** For `retry`: uses the current code. */
  readonly newCode?: boolean | undefined;
  /** For `signal`: what each run receives. */
  readonly signal?: { readonly name: string; readonly value?: unknown } | undefined;
  /** Lists the runs, and acts on none. */
  readonly dryRun?: boolean | undefined;
  /** The number of runs per second. Default 100. */
  readonly perSecond?: number | undefined;
  /** Ends the job once this many runs are `done`. */
  readonly limit?: number | undefined;
}

/** A job whose filter has `allTenants` is found only with it. */
export type JobScope = Pick<RunSearch, 'allTenants'>;

/** An untrusted machine that executes calls for the cluster. Amounts are whole units, as decimal strings. */
export interface WorkerView {
  /** The worker's ID. */
  readonly node: string;
  /** `worker/` and the name of its API key. */
  readonly operator: string;
  /** The tenant whose calls it gets. */
  readonly tenant: string;
  /** The number of calls that it runs at once. */
  readonly slots: number;
  /** What the running nodes owe it. */
  readonly earned?: string;
  /** Its collateral. */
  readonly stake?: string;
  /** The skills, as `NAME@VERSION`, about which it has an open dispute. */
  readonly wrongIn?: readonly string[];
}

/** A registered skill. */
export interface SkillView {
  readonly name: string;
  readonly version: string;
  readonly description: string;
  /** The trusted signer, or null for an unsigned or built-in skill. */
  readonly signer: string | null;
  /** The latest promotions and rollbacks, newest first. Absent if there are none. */
  readonly promotions?: readonly {
    readonly version: string;
    readonly at: string;
    readonly why: string;
    /** The results of this version and of the one that it replaced. */
    readonly score?: {
      readonly examples: number;
      readonly correct: number;
      readonly correctBefore: number;
      /** If workers scored the version: how many of its outputs each operator's workers confirmed. */
      readonly operators?: Readonly<Record<string, number>>;
    };
  }[];
  /** The names of the capabilities that the skill requests. */
  readonly capabilities: readonly string[];
  /** The requested capabilities with their terms, in the format of a plan's `grants`. */
  readonly asks: Readonly<Record<string, unknown>>;
  /** The messages that its actors accept. Empty if the skill has no actors. */
  readonly messages: readonly {
    readonly type: string;
    readonly description: string;
    readonly input: unknown;
  }[];
  /** The JSON Schema of the input. `output` is the schema of the output. */
  readonly input: unknown;
  readonly output: unknown;
}

/** An active halt order. */
export interface HaltView {
  readonly id: string;
  readonly scope: string;
  readonly reason: string;
  readonly by: string;
  readonly at: string;
}

/** A fault plan, or a single fault, that can run on live nodes. */
export interface FaultPlanView {
  readonly name: string;
  readonly title: string;
  /** True for a single fault. */
  readonly isSingle: boolean;
  /** Only an experiment with a scenario can inject it. A node of an earlier release omits this. */
  readonly needsScenario?: boolean;
}

/** A request for a chaos experiment. The seed and the targets are random unless they are given. */
export interface ExperimentRequest {
  readonly plan: string;
  /** Your own fault plan, with the content of a fault profile file. `plan` is then `custom`. */
  readonly definition?: Readonly<Record<string, unknown>>;
  readonly seed?: number;
  readonly forMs?: number;
  /** The target of a single fault, such as `n2`. */
  readonly target?: string;
  /** The parameters of a single fault, such as `{ status: 429 }`. */
  readonly figures?: Readonly<Record<string, number>>;
}

/** An alias of `ExperimentRequest`. */
export type ExperimentWish = ExperimentRequest;

/** An alias of `RunRequest`. */
export type RunWish = RunRequest;

/** An approver's decision on an approval request. */
export interface Verdict {
  readonly verdict: 'approve' | 'deny';
  /** The approver's name in approvers.yaml. */
  readonly by: string;
  readonly reason?: string;
  /**
   * The contents of the approver's key file, from `skein skills keygen`. The key signs locally and
   * is never sent.
   */
  readonly key: string;
}

const RECONNECT_MS = 1_000;
const FINISHED: ReadonlySet<string> = new Set(['succeeded', 'failed']);

/**
 * A client for the HTTP API, acting as the tenant of its API key.
 *
 * Methods reject with a {@link SkeinHttpError} if the server returns an error, and with the error
 * from `fetch` if it is unreachable. Only `events`, `stream` and the clients from `actor` keep retrying.
 * Given several URLs, a read or a request with an idempotency key tries each node once. The calls of a burst
 * wait in the client, which rejects with OVERLOADED once 500,000 are waiting.
 *
 * @example
 * const skein = new SkeinClient({ url: 'http://127.0.0.1:7420', key });
 * const run = await skein.run({ skill: 'hello', input: { name: 'Ada' } });
 * console.log(await skein.output(run.id));
 */
export class SkeinClient {
  readonly #connection: Connection;

  constructor(options: ClientOptions | ConnectionOptions) {
    this.#connection = new Connection(options);
  }

  /**
   * Returns the typed client of a durable actor. After a lost connection or a retryable error, a
   * call is retried under one idempotency key until its timeout, and `events` resumes by itself.
   *
   * @example
   * const lobby = skein.actor<typeof room>('room', 'lobby');
   * await lobby.call.say({ text: 'hi' });
   * for await (const event of lobby.events({ after: 0 })) console.log(event.payload);
   */
  actor<Actor extends AnyDurableActor>(kind: Actor['kind'], key: string): RemoteActorClient<Actor> {
    return actorClient(this.#connection, kind, key);
  }

  /**
   * Creates a token with which a browser can use one actor and nothing else. Every node of the
   * cluster accepts it until it expires; it cannot be revoked.
   *
   * @example
   * const { token } = await skein.createToken('room', 'lobby', { methods: ['say'], identity: { name: 'Ada' } });
   */
  async createToken<Actor extends AnyDurableActor = AnyDurableActor>(
    kind: Actor['kind'],
    key: string,
    options: ActorTokenOptions<Actor> = {},
  ): Promise<{ readonly token: string; readonly expiresAt: string }> {
    return createActorToken(this.#connection, { kind, key }, options);
  }

  /**
   * Yields what a run and its continuations emit, each event once and in order, and reconnects by itself.
   * It ends when the run succeeds, and throws the run's error, with status 422, if it fails.
   *
   * @example
   * for await (const event of skein.stream(run.id)) console.log(event.payload);
   */
  stream<Item = unknown>(
    id: string,
    options?: RunStreamOptions,
  ): AsyncGenerator<StreamEvent<Item>, void, undefined> {
    return runStream(this.#connection, id, options);
  }

  /** Creates a token that can read one run's stream and nothing else. It lasts 15 minutes by default, and at most one hour. */
  async createRunToken(
    id: string,
    options: { readonly expiresInMs?: number } = {},
  ): Promise<StreamToken> {
    const path = `/v1/runs/${encodeURIComponent(id)}/tokens`;
    const body = requestBody(options);
    const response = await this.#connection.send({ path, body, isRepeatable: true });
    return response.json() as Promise<StreamToken>;
  }

  /**
   * Starts a run of a workflow, a plan or a skill. The run continues if the client disconnects.
   *
   * Resolves once the run has started, or with `waitMs` once it has finished or that time has
   * passed. If a workflow has continued as new by then, the result is its latest run.
   * A run that fails does not reject: check `state` and `error`. Requests with the same
   * `idempotencyKey` start only one run; reusing a key for a different request rejects with
   * IDEMPOTENCY_KEY_REUSED.
   *
   * @example
   * const run = await skein.run(
   *   { workflow: 'order', input: { total: 12 } },
   *   { waitMs: 10_000, idempotencyKey: 'order-17' },
   * );
   * if (run.state === 'succeeded') console.log(run.output);
   */
  async run(
    request: RunRequest,
    options: { readonly waitMs?: number; readonly idempotencyKey?: string } = {},
  ): Promise<RunView> {
    refuseUnknown('run', options, ['waitMs', 'idempotencyKey']);
    const { waitMs = 0, idempotencyKey } = options;
    return this.#request(`/v1/runs?waitMs=${waitMs}`, request, keyHeader(idempotencyKey));
  }

  /**
   * Returns a run by its ID or correlation ID. Rejects with RUN_NOT_FOUND, also for a run of
   * another tenant.
   */
  get(id: string): Promise<RunView> {
    return this.#request(`/v1/runs/${encodeURIComponent(id)}`);
  }

  /**
   * Forecasts the steps, duration, cost and policy decisions of a plan without running it. `text`
   * is the plan in YAML or JSON.
   */
  forecast(text: string, input?: unknown): Promise<ForecastView> {
    return this.#request('/v1/plans/forecast', input === undefined ? { text } : { text, input });
  }

  /**
   * Lists runs, by default newest first. Pass `next` as `cursor` to get the next page; it is null on
   * the last page. Pages neither skip nor repeat runs while new ones start.
   *
   * @example
   * const { runs, next } = await skein.list({ state: 'failed', limit: 50 });
   */
  async list(
    filter: RunSearch & {
      /** `slowest` sorts by execution time, with unfinished runs last. */
      readonly order?: 'newest' | 'oldest' | 'slowest';
      readonly limit?: number;
      readonly cursor?: string | undefined;
    } = {},
  ): Promise<{ readonly runs: readonly ListedRunView[]; readonly next: string | null }> {
    return this.#request(`/v1/runs?${queryOf(filter)}`);
  }

  /**
   * Counts all matching runs by state and error code, and returns their latency percentiles. With
   * `since` and `bucketMs`, it also returns these figures for each interval of start time.
   * With `by: 'workflow'` instead, it returns them for each of the busiest workflows.
   *
   * @example
   * const { total, buckets } = await skein.statistics({ since: '2027-01-31T00:00:00Z', bucketMs: 3_600_000 });
   */
  async statistics(
    filter: RunSearch & { readonly bucketMs?: number; readonly by?: 'workflow' | 'plan' } = {},
  ): Promise<RunStatisticsView> {
    return this.#request(`/v1/run-statistics?${queryOf(filter)}`);
  }

  /**
   * Starts a durable job that applies an action to all runs of a filter, once to each.
   *
   * @example
   * const { id } = await skein.createJob({ action: 'retry', filter: { workflow: 'order' }, newCode: true });
   */
  createJob(request: JobRequest): Promise<JobReport> {
    return this.#request('/v1/jobs', request);
  }

  /** Lists the unfinished jobs and the last 100 finished ones, newest first. */
  async jobs(scope: JobScope = {}): Promise<readonly JobReport[]> {
    return (await this.#request<{ jobs: readonly JobReport[] }>(`/v1/jobs?${queryOf(scope)}`)).jobs;
  }

  /** Returns the progress of a job. */
  async job(id: string, scope: JobScope = {}): Promise<JobReport> {
    return this.#request(`/v1/jobs/${encodeURIComponent(id)}?${queryOf(scope)}`);
  }

  /** Lists the runs of a job with their outcomes, oldest first. Pass `next` as `cursor` to get the next page. */
  async jobRuns(
    id: string,
    page: JobScope & { readonly cursor?: string | undefined } = {},
  ): Promise<{ readonly runs: readonly JobResult[]; readonly next: string | null }> {
    return this.#request(`/v1/jobs/${encodeURIComponent(id)}/runs?${queryOf(page)}`);
  }

  /** Stops a job within about a second. What it has done is not undone. */
  async cancelJob(id: string, scope: JobScope = {}): Promise<JobReport> {
    return this.#request(`/v1/jobs/${encodeURIComponent(id)}/cancel?${queryOf(scope)}`, {});
  }

  /**
   * Lists the operator's schedules for the tenant and then up to `limit` of its own (default 100), each ordered
   * by name. With `after`, it lists the tenant's own that follow that name.
   */
  async schedules(
    page: { readonly after?: string; readonly limit?: number } = {},
  ): Promise<readonly ScheduleStatusView[]> {
    const path = `/v1/schedules?${queryOf(page)}`;
    return (await this.#request<{ schedules: ScheduleStatusView[] }>(path)).schedules;
  }
  /** Pauses a schedule. Rejects with SCHEDULE_NOT_FOUND. */
  pauseSchedule(name: string): Promise<ScheduleStatusView> {
    return this.#scheduleAction(name, 'pause');
  }
  /** Resumes a paused schedule. Rejects with SCHEDULE_NOT_FOUND. */
  resumeSchedule(name: string): Promise<ScheduleStatusView> {
    return this.#scheduleAction(name, 'resume');
  }
  /** Starts a run of a schedule now, whatever its `overlap` and even if it is paused. Rejects with SCHEDULE_NOT_FOUND. */
  triggerSchedule(name: string): Promise<ScheduleStatusView> {
    return this.#scheduleAction(name, 'run');
  }
  /** An alias of `pauseSchedule`, `resumeSchedule` and, with the action `run`, `triggerSchedule`. */
  steerSchedule(name: string, action: 'pause' | 'resume' | 'run'): Promise<ScheduleStatusView> {
    return this.#scheduleAction(name, action);
  }

  /** Cancels a run and its running steps. The run fails with RUN_CANCELLED. */
  cancel(id: string): Promise<RunView> {
    return this.#runAction(id, 'cancel');
  }
  /** Pauses a run: no further steps start until `resume` is called. */
  pause(id: string): Promise<RunView> {
    return this.#runAction(id, 'pause');
  }
  /** Resumes a paused run. */
  resume(id: string): Promise<RunView> {
    return this.#runAction(id, 'resume');
  }
  /**
   * Retries a failed run from the point of failure, keeping the results of its finished steps.
   * Requests with the same `idempotencyKey` retry the run once. With `newCode`, the run continues with the
   * current code of its workflow and skills, or rejects with WORKFLOW_DIVERGED if that does not replay its history.
   */
  async retry(
    id: string,
    options: { readonly idempotencyKey?: string; readonly newCode?: boolean } = {},
  ): Promise<RunView> {
    refuseUnknown('retry', options, ['idempotencyKey', 'newCode']);
    const { idempotencyKey, newCode } = options;
    return this.#runAction(id, 'retry', { newCode }, idempotencyKey);
  }
  /**
   * Starts a new run that reuses the results of a finished run up to the step `from`, by default
   * the one that failed. Fields of `input` override the original input. Rejects with
   * EFFECT_REPEATED if the fork could repeat an external side effect, unless `mayRepeat` is set.
   * Requests with the same `idempotencyKey` create one fork of the run; reusing a key for a
   * different fork rejects with IDEMPOTENCY_KEY_REUSED.
   *
   * @example
   * const fork = await skein.fork(run.id, { from: 'charge', input: { amount: 20 } });
   */
  async fork(
    id: string,
    how: {
      readonly from?: string;
      readonly input?: unknown;
      readonly mayRepeat?: boolean;
      /** Uses the current code of the workflow and of its skills. */
      readonly newCode?: boolean;
      /** An alias of `newCode`. */
      readonly skills?: boolean;
    } = {},
    options: { readonly idempotencyKey?: string } = {},
  ): Promise<RunView> {
    refuseUnknown('fork', options, ['idempotencyKey']);
    return this.#runAction(id, 'fork', how, options.idempotencyKey);
  }
  /**
   * Sends a signal to a run. The step that waits for `name` receives `value`.
   *
   * With an `idempotencyKey` the call is safe to retry: the run receives the signal once. Reusing a
   * key for a different signal to the same run rejects with IDEMPOTENCY_KEY_REUSED.
   *
   * @example
   * await skein.signal(run.id, 'payment', { amount: 20 }, { idempotencyKey: 'payment-17' });
   */
  async signal(
    id: string,
    name: string,
    value: unknown = null,
    options: { readonly idempotencyKey?: string } = {},
  ): Promise<RunView> {
    refuseUnknown('signal', options, ['idempotencyKey']);
    return this.#runAction(id, 'signal', { name, value }, options.idempotencyKey);
  }

  /**
   * Calls a handler that a workflow has registered with `ctx.on`, and resolves to its result. Rejects with
   * INPUT_INVALID if the handler's checks refuse the value, or with the handler's error. A repeat of an
   * `idempotencyKey` gets the first reply. After ASK_TIMEOUT, by default 30 s, the update is still handled.
   *
   * @example
   * const count = await skein.update(run.id, 'add', 'tea', { idempotencyKey: 'click-17' });
   */
  async update(
    id: string,
    name: string,
    value: unknown = null,
    options: { readonly idempotencyKey?: string; readonly timeoutMs?: number } = {},
  ): Promise<unknown> {
    refuseUnknown('update', options, ['idempotencyKey', 'timeoutMs']);
    const { idempotencyKey, timeoutMs } = options;
    const path = `/v1/runs/${encodeURIComponent(id)}/update`;
    const reply = await this.#request<{ readonly value: unknown }>(
      path,
      { name, value, timeoutMs },
      keyHeader(idempotencyKey),
    );
    return reply.value;
  }

  /**
   * Reads a workflow's state through a handler that it has registered with `ctx.query`. It works on
   * running and finished runs, and changes nothing. Rejects with QUERY_NOT_FOUND for an unknown name.
   * `decodeValue` of `skein/workflow` restores values such as a `Date` or a `Map`.
   *
   * @example
   * const progress = await skein.query(run.id, 'progress');
   */
  async query(id: string, name: string, input: unknown = null): Promise<unknown> {
    const path = `/v1/runs/${encodeURIComponent(id)}/query`;
    const body = requestBody({ name, input });
    const response = await this.#connection.send({ path, body, isRepeatable: true });
    return ((await response.json()) as { readonly value: unknown }).value;
  }
  /**
   * Moves an unfinished workflow to the current version of its code. Rejects with WORKFLOW_DIVERGED,
   * and changes nothing, if that code replays the run's history differently.
   */
  upgrade(id: string): Promise<RunView> {
    return this.#runAction(id, 'upgrade');
  }

  /**
   * Yields a run's past and future events, starting after event number `after`, until the run
   * finishes or `signal` aborts. After a lost connection it reconnects, without skipping or
   * repeating a numbered event.
   *
   * @example
   * for await (const event of skein.events(run.id)) console.log(event.type, event.step);
   */
  async *events(
    id: string,
    after = 0,
    signal?: AbortSignal,
  ): AsyncGenerator<RunEventView, void, undefined> {
    let lastSeen = after;
    const patience = new Patience(this.#connection);
    while (!signal?.aborted) {
      const last = { 'last-event-id': `${lastSeen}` };
      const path = `/v1/runs/${encodeURIComponent(id)}/events`;
      const response = await this.#send(path, undefined, last, signal).catch((thrown: unknown) => {
        if (thrown instanceof SkeinHttpError && !thrown.retryable) throw thrown;
        patience.check(thrown);
        return undefined;
      });
      if (response?.status === 204) return;
      let hasMore = false;
      for await (const event of eventsIn(response)) {
        if (event.number !== null) lastSeen = event.number;
        yield event;
        hasMore = true;
      }
      // biome-ignore lint/style/noRestrictedGlobals: the client runs in programs that have no injected timers.
      if (!hasMore) await new Promise((resolve) => setTimeout(resolve, RECONNECT_MS));
    }
  }

  /**
   * Waits for a run to finish and returns its output. If the run fails, rejects with a {@link
   * SkeinHttpError} that has the run's error code. It follows a workflow that continues as new.
   *
   * @example
   * const output = await skein.output(run.id);
   */
  async output(id: string): Promise<unknown> {
    let run = await this.get(id);
    while (!FINISHED.has(run.state) || run.workflow?.continuedAs) {
      const path = `/v1/runs/${encodeURIComponent(run.id)}`;
      // A request that waits skips to the latest continuation.
      if (run.workflow?.continuedAs) run = await this.#request(`${path}?waitMs=1`);
      else {
        for await (const _ of this.events(run.id));
        run = await this.#request(path);
      }
    }
    if (run.error) throw new SkeinHttpError({ ...run.error, status: 200, retryable: false });
    return run.output;
  }

  /** Returns the spans and the critical path of a run. */
  trace(id: string): Promise<TraceView> {
    return this.#request(`/v1/runs/${encodeURIComponent(id)}/trace`);
  }

  /** Returns the runs, actor turns and requests of a trace, by its ID or the correlation ID of any of them. */
  wholeTrace(id: string): Promise<WholeTraceView> {
    return this.#request(`/v1/traces/${encodeURIComponent(id)}`);
  }

  /** Returns the calls of a step with their inputs, outputs and effects. */
  async calls(id: string, step: string): Promise<readonly CallView[]> {
    const path = `/v1/runs/${encodeURIComponent(id)}/calls?step=${encodeURIComponent(step)}`;
    return (await this.#request<{ calls: readonly CallView[] }>(path)).calls;
  }

  /** Returns the last 500 log lines of a run's skills, oldest first. */
  async logs(id: string): Promise<readonly LogLineView[]> {
    const path = `/v1/runs/${encodeURIComponent(id)}/logs`;
    return (await this.#request<{ lines: readonly LogLineView[] }>(path)).lines;
  }

  /** Returns the plan of a run, in a form that `run` accepts. */
  async plan(id: string): Promise<unknown> {
    const path = `/v1/runs/${encodeURIComponent(id)}/plan`;
    return (await this.#request<{ plan: unknown }>(path)).plan;
  }

  /** Lists the skills that the tenant can run. */
  async skills(): Promise<readonly SkillView[]> {
    return (await this.#request<{ skills: readonly SkillView[] }>('/v1/skills')).skills;
  }

  /** Lists the tenant's deployments with their versions. `outcomes` adds how their recent runs and actor turns have ended. */
  async deployments(
    options: { readonly include?: 'outcomes' } = {},
  ): Promise<readonly DeploymentView[]> {
    const path = options.include ? `/v1/deployments?${queryOf(options)}` : '/v1/deployments';
    return (await this.#request<{ deployments: readonly DeploymentView[] }>(path)).deployments;
  }

  /** Makes a stored version current. With `share` it is ramped instead, and with `withdraws` it is withdrawn. */
  rollOut(
    change: DeploymentVersion & {
      readonly share?: number;
      readonly withdraws?: boolean;
      readonly dryRun?: boolean;
    },
  ): Promise<DeploymentResult> {
    return this.#request('/v1/deployments', change);
  }

  /** Lists the connected replicas of the tenant's applications, with the tools that they serve. */
  async replicas(): Promise<readonly ReplicaView[]> {
    return (await this.#request<{ replicas: readonly ReplicaView[] }>('/v1/replicas')).replicas;
  }

  /** Lists the tenant's tools and limited hosts, with their states. Requires the operator role. */
  async dependencies(): Promise<readonly DependencyView[]> {
    return (await this.#request<{ dependencies: DependencyView[] }>('/v1/dependencies'))
      .dependencies;
  }
  /** Pauses a tool or a host, so that its calls wait. Requires the operator role. */
  async pauseDependency(name: string): Promise<void> {
    await this.#request(`/v1/dependencies/${encodeURIComponent(name)}/pause`, {});
  }
  /** Resumes a paused tool or host. Requires the operator role. */
  async resumeDependency(name: string): Promise<void> {
    await this.#request(`/v1/dependencies/${encodeURIComponent(name)}/resume`, {});
  }

  /** Lists the nodes with their activity and readiness. Requires the operator role. */
  async nodes(): Promise<readonly NodeView[]> {
    return (await this.#request<{ nodes: readonly NodeView[] }>('/v1/nodes')).nodes;
  }
  /** Lists the connected workers with their earnings. Requires the operator role. */
  async workers(): Promise<readonly WorkerView[]> {
    return (await this.#request<{ workers: readonly WorkerView[] }>('/v1/workers')).workers;
  }
  /**
   * Returns the internal state of a node: threads, calls, mailboxes, links and dead letters.
   * Requires the operator role.
   */
  node(name: string): Promise<NodeDetailView> {
    return this.#request(`/v1/nodes/${encodeURIComponent(name)}`);
  }
  /**
   * Redelivers a dead letter. `sent` is false if it is no longer stored. Requires the operator
   * role.
   */
  resend(node: string, letter: number): Promise<{ readonly sent: boolean }> {
    return this.#request(`/v1/nodes/${encodeURIComponent(node)}/resend`, { letter });
  }
  /** Drains a node, so that it executes no new runs. Requires the operator role. */
  drainNode(name: string): Promise<unknown> {
    return this.#nodeAction(name, 'drain');
  }
  /** Lets a drained node accept work again. Requires the operator role. */
  resumeNode(name: string): Promise<unknown> {
    return this.#nodeAction(name, 'resume');
  }
  /** An alias of `drainNode` and `resumeNode`. */
  steerNode(name: string, request: 'drain' | 'resume'): Promise<unknown> {
    return this.#nodeAction(name, request);
  }
  /**
   * Returns the newest log lines of all reachable nodes, oldest first. Requires the operator role.
   * Only an admin gets the lines of other tenants.
   */
  clusterLogs(
    filter: {
      /** The minimum level. */
      readonly level?: ClusterLogLineView['level'] | undefined;
      readonly node?: string | undefined;
      /** A run ID or correlation ID. */
      readonly run?: string | undefined;
      readonly since?: string | undefined;
      readonly until?: string | undefined;
      readonly limit?: number;
    } = {},
  ): Promise<{ readonly lines: readonly ClusterLogLineView[]; readonly isTruncated: boolean }> {
    return this.#request(`/v1/logs?${queryOf(filter)}`);
  }
  /** Counts the recent runs, actor turns and tool attempts of the tenant, or for an admin of all tenants, worst first. */
  tenantHealth(
    options: { readonly spanMs?: number; readonly allTenants?: boolean } = {},
  ): Promise<TenantHealthView> {
    return this.#request(
      `/v1/tenant-health?${queryOf({ ...options, allTenants: options.allTenants || undefined })}`,
    );
  }
  /** Lists the active alerts of all nodes. Requires the operator role. */
  async alerts(): Promise<readonly AlertView[]> {
    return (await this.#request<{ alerts: readonly AlertView[] }>('/v1/alerts')).alerts;
  }
  /**
   * Lists the active halt orders. `away` names the nodes that are not responding; data that only
   * they hold is missing from all lists.
   */
  halts(): Promise<{ readonly halts: readonly HaltView[]; readonly away: readonly string[] }> {
    return this.#request('/v1/halts');
  }
  /**
   * Halts all work on all nodes until the order is released, and returns which nodes acknowledged
   * it. Requires the operator role. Requests with the same `idempotencyKey` issue one order.
   */
  async haltAll(
    reason: string,
    options: { readonly idempotencyKey?: string } = {},
  ): Promise<{
    readonly id: string;
    readonly confirmed: readonly string[];
    readonly failed: readonly string[];
    /** The key's order has been released, so this request halted nothing. */
    readonly isReleased?: true;
  }> {
    refuseUnknown('haltAll', options, ['idempotencyKey']);
    return this.#request('/v1/halts', { scope: 'all', reason }, keyHeader(options.idempotencyKey));
  }
  /** Releases a halt order by its ID, or `all`. Requires the operator role. */
  release(id: string, reason: string): Promise<unknown> {
    return this.#request(`/v1/halts/${encodeURIComponent(id)}/release`, { reason });
  }

  /**
   * Lists the fault plans and single faults that can run on live nodes. Requires the operator role.
   */
  async faultPlans(): Promise<readonly FaultPlanView[]> {
    return (await this.#request<{ plans: readonly FaultPlanView[] }>('/v1/fault-plans')).plans;
  }
  /**
   * Previews the faults and targets of an experiment without injecting anything. Requires the
   * operator role.
   */
  checkExperiment(request: ExperimentRequest): Promise<ExperimentCheckView> {
    return this.#request('/v1/experiments/check', request);
  }
  /**
   * Starts a chaos experiment: injects the plan's faults while `skill` runs as load, then reverts
   * them. Only one experiment runs at a time. Requires the operator role.
   */
  startExperiment(
    request: ExperimentRequest & {
      readonly skill?: string;
      readonly input?: unknown;
      readonly expected?: unknown;
      /** Runs started per second. */
      readonly rate?: number;
    },
  ): Promise<{ readonly id: string }> {
    return this.#request('/v1/experiments', request);
  }
  /** An alias of `startExperiment`. */
  beginExperiment(
    request: Parameters<SkeinClient['startExperiment']>[0],
  ): Promise<{ readonly id: string }> {
    return this.startExperiment(request);
  }
  /** Lists experiments, newest first. Requires the operator role. */
  experiments(): Promise<{
    readonly experiments: readonly ExperimentSummaryView[];
    /** Fault injection is disabled on the nodes. */
    readonly isBarred: boolean;
  }> {
    return this.#request('/v1/experiments');
  }
  /**
   * Returns the report of an experiment, which may still be running. Requires the operator role.
   */
  experiment(id: string): Promise<ExperimentView> {
    return this.#request(`/v1/experiments/${encodeURIComponent(id)}`);
  }
  /**
   * Ends an experiment early: reverts its faults and writes its report. Requires the operator role.
   */
  endExperiment(id: string): Promise<unknown> {
    return this.#request(`/v1/experiments/${encodeURIComponent(id)}/end`, {});
  }
  /**
   * `stop` ends all faults on all nodes and disables fault injection; `allow` enables it again.
   * `silent` has an entry for each node that did not confirm. Requires the operator role.
   */
  switchFaults(request: 'stop' | 'allow'): Promise<{ readonly silent: readonly string[] }> {
    return this.#request(`/v1/faults/${request}`, {});
  }

  /** Returns the name, tenant and role of the API key. */
  caller(): Promise<{ readonly name: string; readonly tenant: string; readonly role: string }> {
    return this.#request('/v1/caller');
  }

  /** Returns the state, the settings and the keys of the caller's tenant. */
  tenant(): Promise<TenantView> {
    return this.#request('/v1/tenant');
  }

  /** Lists a page of the tenants, by name. It needs an admin key. */
  async tenants(
    page: { readonly prefix?: string; readonly after?: string; readonly limit?: number } = {},
  ): Promise<readonly Pick<TenantView, 'name' | 'state'>[]> {
    return (await this.#request<{ tenants: TenantView[] }>(`/v1/tenants?${queryOf(page)}`)).tenants;
  }

  /** Returns what the tenant has used in the current month. */
  usage(): Promise<TenantUsage> {
    return this.#request('/v1/usage');
  }

  /** Lists the tenant's webhooks, without their secrets. `deliveries`, up to 40, adds that many recent requests to each. */
  async webhooks(options: { readonly deliveries?: number } = {}): Promise<readonly WebhookView[]> {
    const path = `/v1/webhooks?${queryOf(options)}`;
    return (await this.#request<{ webhooks: WebhookView[] }>(path)).webhooks;
  }

  /** Lists a page of the tenant's events that still have a run to start. `next` is the `after` of the next page. */
  waitingEvents(
    page: { readonly after?: string; readonly limit?: number } = {},
  ): Promise<{ readonly events: readonly PublishedEvent[]; readonly next: string | null }> {
    return this.#request(`/v1/waiting-events?${queryOf(page)}`);
  }

  /** Lists the tenant's approval requests, newest first. */
  async approvals(): Promise<readonly ApprovalOfCaller[]> {
    const { approvals } = await this.#request<{ approvals: ApprovalOfCaller[] }>('/v1/approvals');
    return approvals;
  }

  /**
   * Approves or denies a request from `approvals`. The signature covers exactly the action in
   * `shown`, so it is invalid for any other. With an `idempotencyKey`, a repeat of the vote succeeds
   * without being counted again.
   *
   * @example
   * const [request] = await skein.approvals();
   * if (request) await skein.vote(request, { verdict: 'approve', by: 'ada', key: keyFile });
   */
  async vote(
    shown: ApprovalOfCaller,
    given: Verdict,
    options: { readonly idempotencyKey?: string } = {},
  ): Promise<ApprovalOfCaller> {
    refuseUnknown('vote', options, ['idempotencyKey']);
    refuseUnknown('vote', given, ['verdict', 'by', 'reason', 'key']);
    const { key, by, verdict, reason } = given;
    const { id: approval, arguments: args, call, contentHash, tenant } = shown;
    const encoder = new TextEncoder();
    const action = encoder.encode(
      `skein-action-1\n${canonicalJson({ args, call, contentHash, tenant })}`,
    );
    const hash = new Uint8Array(await crypto.subtle.digest('SHA-256', action));
    const actionHash = Array.from(hash, (byte) => byte.toString(16).padStart(2, '0')).join('');
    const expiresAtMs = Date.parse(shown.expiresAt);
    const statement = { actionHash, approval, by, expiresAtMs, reason: reason ?? '', verdict };
    const text = `skein-approval-1\n${canonicalJson(statement)}`;
    const vote = { verdict, by, signature: await signed(encoder.encode(text), key) };
    const body = reason === undefined ? vote : { ...vote, reason };
    const path = `/v1/approvals/${encodeURIComponent(approval)}/vote`;
    return this.#request(path, body, keyHeader(options.idempotencyKey));
  }

  /** Returns the tenant of any run, by its ID or its correlation ID. It needs an admin key. */
  async tenantOfRun(id: string): Promise<string> {
    const path = `/v1/run-tenants/${encodeURIComponent(id)}`;
    return (await this.#request<{ tenant: string }>(path)).tenant;
  }

  /** Lists the actor types and their activity. The counts omit the `unavailable` nodes. */
  actorTypes(): Promise<{
    readonly types: readonly ActorTypeView[];
    readonly unavailable: readonly string[];
  }> {
    return this.#request('/v1/actor-types');
  }

  /**
   * Lists the tenant's stored actors of a type, ordered by key. Pass a page's `next` as `after`.
   *
   * @example
   * const { actors, next } = await skein.storedActors('cart', { prefix: 'a', limit: 50 });
   */
  async storedActors(
    kind: string,
    options: {
      readonly prefix?: string;
      /** The labels that an actor's `summary` must have, each as `name=value`. A page before the last can then be short. */
      readonly labels?: readonly string[];
      readonly after?: string;
      readonly limit?: number;
    } = {},
  ): Promise<ActorPageView> {
    refuseUnknown('storedActors', options, ['prefix', 'labels', 'after', 'limit']);
    const query = queryOf(options);
    return this.#request(`/v1/actor-types/${encodeURIComponent(kind)}/actors?${query}`);
  }

  /** Returns an actor's stored state, reminders, failed durable messages and recent turns, without activating it. */
  async inspectActor(kind: string, key: string): Promise<ActorDetailView> {
    const query = queryOf({ key });
    return this.#request(`/v1/actor-types/${encodeURIComponent(kind)}/actor?${query}`);
  }

  /**
   * Finds and repairs the tenant's stuck actors.
   *
   * @example
   * await skein.actorRepairs.retry('cart', 'ada', { reminder: 'expire' });
   */
  get actorRepairs(): ActorRepairs {
    return actorRepairs((path, body) => this.#request(path, body));
  }

  /**
   * Groups the tenant's newest failed runs by cause, and explains the known failures. `since` is an ISO 8601 time, by default
   * a day ago. `allTenants` needs an admin key. `groupBy: 'likeness'` also groups messages that differ in wording.
   */
  async failedRuns(
    options: {
      readonly since?: string | undefined;
      readonly workflow?: string | undefined;
      readonly allTenants?: boolean | undefined;
      readonly groupBy?: 'likeness' | 'message' | undefined;
      readonly limit?: number | undefined;
    } = {},
  ): Promise<FailedRunsView> {
    refuseUnknown('failedRuns', options, ['since', 'workflow', 'allTenants', 'groupBy', 'limit']);
    const query = queryOf({ ...options, allTenants: options.allTenants || undefined });
    return this.#request(`/v1/failed-runs?${query}`);
  }

  /**
   * Groups the failed turns of the tenant's actors by cause, on all nodes. `since` is an ISO 8601 time, by default a day ago.
   * `allTenants` needs an admin key. `groupBy: 'likeness'` also groups messages that differ in wording.
   */
  async failedTurns(
    options: {
      readonly since?: string | undefined;
      readonly kind?: string | undefined;
      readonly key?: string | undefined;
      readonly allTenants?: boolean | undefined;
      readonly groupBy?: 'likeness' | 'message' | undefined;
    } = {},
  ): Promise<FailedTurnsView> {
    refuseUnknown('failedTurns', options, ['since', 'kind', 'key', 'allTenants', 'groupBy']);
    const query = queryOf({ ...options, allTenants: options.allTenants || undefined });
    return this.#request(`/v1/failed-turns?${query}`);
  }

  /** Lists the tenant's active skill actors on all nodes. */
  async actors(): Promise<readonly { readonly skill: string; readonly key: string }[]> {
    return (
      await this.#request<{ actors: readonly { skill: string; key: string }[] }>('/v1/actors')
    ).actors;
  }

  /**
   * Sends a message to the skill's actor with this `key`, on whichever node it runs, and returns
   * its reply.
   *
   * With an `idempotencyKey` the call is safe to retry: the actor processes the message once, and a
   * repeat gets the first reply. An actor remembers each key for at least 24 hours.
   *
   * @example
   * const reply = await skein.ask('cart', 'ada', 'add', { item: 'tea' });
   */
  async ask(
    skill: string,
    key: string,
    type: string,
    payload?: unknown,
    options: { readonly idempotencyKey?: string } = {},
  ): Promise<unknown> {
    refuseUnknown('ask', options, ['idempotencyKey']);
    const headers = keyHeader(options.idempotencyKey);
    const path = `/v1/actors/${encodeURIComponent(skill)}`;
    return (await this.#request<{ reply: unknown }>(path, { key, type, payload }, headers)).reply;
  }

  #scheduleAction(name: string, action: string): Promise<ScheduleStatusView> {
    return this.#request(`/v1/schedules/${encodeURIComponent(name)}/${action}`, {});
  }

  #nodeAction(name: string, action: string): Promise<unknown> {
    return this.#request(`/v1/nodes/${encodeURIComponent(name)}/${action}`, {});
  }

  async #runAction(id: string, request: string, body: object = {}, key?: string): Promise<RunView> {
    return this.#request(`/v1/runs/${encodeURIComponent(id)}/${request}`, body, keyHeader(key));
  }

  async #request<T>(path: string, body?: object, headers: Record<string, string> = {}): Promise<T> {
    return (await this.#send(path, body, headers)).json() as Promise<T>;
  }

  async #send(
    path: string,
    body?: object,
    headers: Record<string, string> = {},
    signal: AbortSignal | null = null,
  ): Promise<Response> {
    const isRepeatable = body === undefined || 'idempotency-key' in headers;
    const text = body && requestBody(body);
    const traced = { ...(body && traceHeaders()), ...headers };
    return this.#connection.send({ path, body: text, headers: traced, signal, isRepeatable });
  }
}

/** The PKCS #8 prefix of a 32-byte Ed25519 private key. */
const PKCS8 = '302e020100300506032b657004220420';

async function signed(bytes: Uint8Array<ArrayBuffer>, keyFile: string): Promise<string> {
  const [, seed] = /^skein-signer-key 1 ([0-9a-f]{64}) /.exec(keyFile) ?? [];
  if (seed === undefined)
    throw new SyntaxError('key: expected the contents of a key file from `skein skills keygen`');
  const der = Uint8Array.from(`${PKCS8}${seed}`.match(/../g) ?? [], (hex) =>
    Number.parseInt(hex, 16),
  );
  const key = await crypto.subtle.importKey('pkcs8', der, 'Ed25519', false, ['sign']);
  const signature = await crypto.subtle.sign('Ed25519', key, bytes);
  return btoa(String.fromCharCode(...new Uint8Array(signature)));
}

/** Parses the events of a response, which may be cut off at any byte. */
async function* eventsIn(response: Response | undefined): AsyncGenerator<RunEventView> {
  const parsed: EventSourceMessage[] = [];
  const parser = createParser({ onEvent: (event) => parsed.push(event) });
  const decoder = new TextDecoder();
  try {
    for await (const chunk of response?.body ?? []) {
      parser.feed(decoder.decode(chunk, { stream: true }));
      for (const { id, data } of parsed.splice(0))
        yield { ...JSON.parse(data), number: id === undefined ? null : Number(id) };
    }
  } catch (thrown) {
    // A lost or aborted connection just ends the stream, and the caller reconnects.
    const { name } = thrown as { readonly name?: string };
    if (!(thrown instanceof TypeError) && name !== 'AbortError') throw thrown;
  }
}

export type { FilterState, JobAction, JobReport, JobResult };
