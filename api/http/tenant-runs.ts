/**
 * Starts and reads runs for a tenant. The runs of other tenants are invisible, and an idempotency
 * key starts a run only once.
 */

import Type from 'typebox';
import {
  CALLER_ID_LABEL,
  CALLER_ID_RULE,
  closed,
  EVENT_LABEL,
  FAILED_TENANT_LABEL,
  type Failure,
  failure,
  HANDLES_FAILURE_LABEL,
  isCallerId,
  isFailureEvent,
  isRunId,
  type Json,
  type Plan,
  RequestCoalescer,
  type Result,
  type RunId,
  type SkeinError,
  type SkillManifest,
  success,
  within,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import {
  FIRST_LABEL,
  type RunEvent,
  type RunReport,
  type RunSummary,
  readStartBy,
  requestDigest,
  runIdForKey,
} from '../../runs/index.ts';
import { type ApiCall, isSessionId, type Tenant } from '../../runtime/index.ts';
import type { ControlClient, ControlRun } from '../control/client.ts';
import { nodeNames, renameNodes } from '../control/members.ts';
import { startAtOwner } from '../control/owner-start.ts';
import { actOnRun } from '../control/run-actions.ts';
import { runOwnersOf } from '../control/run-owners.ts';
import type { RunStart, StartedRun, StartOptions } from '../control/run-start.ts';
import type { Caller } from './api-keys.ts';
import { apiCallOf, permit } from './auth.ts';
import { contextOf } from './caller-context.ts';
import { heldRequestsOf } from './held-requests.ts';
import type { Session } from './operation.ts';
import type { Quotas } from './quotas.ts';
import { failedStart, namingRun, runContinues } from './repeat-advice.ts';
import { KEY_LABEL } from './run-views.ts';

interface TenantAccess {
  readonly caller: Caller;
  readonly node: ControlClient;
}

const readRun = (
  { node, caller: { tenant } }: TenantAccess,
  run: string,
  orContinuation?: true,
): Promise<Result<RunReport>> =>
  coalescerFor(node).ask(`${tenant} ${orContinuation} ${run}`, () => {
    const query = { kind: 'run', run, withOutput: true, tenant, orContinuation };
    return isRunId(run)
      ? runOwnersOf(node).read<RunReport>(run, '/v1/queries', query)
      : node.postFrequent<RunReport>('/v1/queries', query);
  });

/**
 * Reads a run of the caller's tenant by its run ID, the caller's own ID or its correlation ID. Fails with
 * RUN_NOT_FOUND or a journal error.
 */
export async function tenantRun(access: TenantAccess, id: string): Promise<Result<RunReport>> {
  const named = isCallerId(id) && (await readRun(access, runIdFor(access.caller, id), true));
  return named && (named.ok || named.error.code !== 'RUN_NOT_FOUND') ? named : readRun(access, id);
}

/** A workflow can continue as new faster than its runs are read, so the search for the latest is bounded. */
const HOPS_MAX = 10;

/**
 * Reads the run that now stands for `run`: itself, or its latest continuation. Fails as `tenantRun`
 * does.
 */
export async function latestRun(access: TenantAccess, run: string): Promise<Result<RunReport>> {
  let found = await (isRunId(run) ? readRun(access, run, true) : tenantRun(access, run));
  if (!found.ok || !found.value.workflow?.continuedAs) return found;
  // The label leads past a long chain, and past runs that retention has deleted.
  const first = found.value.workflow.firstRun ?? found.value.run.runId;
  const { tenant } = access.caller;
  const query = { kind: 'runs', label: `${FIRST_LABEL}=${first}`, tenant, limit: 1 };
  const newest = await access.node.post<readonly RunSummary[]>('/v1/queries', query);
  if (!newest.ok) return newest;
  if (newest.value[0]) found = await tenantRun(access, newest.value[0].runId);
  for (let hops = 0; hops < HOPS_MAX && found.ok && found.value.workflow?.continuedAs; hops++)
    found = await tenantRun(access, found.value.workflow.continuedAs);
  return found;
}

/** Returns whether a run has ended without continuing as new. */
export const isFinished = ({ run, workflow }: RunReport): boolean =>
  run.elapsedMs !== null && !workflow?.continuedAs;

/** Reads the latest run once it has finished or `waitMs` has passed. Fails as `tenantRun` does. */
export async function awaitedRun(
  access: TenantAccess & { readonly signal: AbortSignal },
  id: string,
  waitMs = 0,
): Promise<Result<RunReport>> {
  const found = await latestRun(access, id);
  if (!found.ok || waitMs === 0 || isFinished(found.value)) return found;
  return readRun(access, await waitForRun(access, found.value.run.runId, waitMs), true);
}

/** Coalesces concurrent reads, because many clients may watch the same run. */
const coalescers = new WeakMap<ControlClient, RequestCoalescer>();
function coalescerFor(node: ControlClient): RequestCoalescer {
  return coalescers.getOrInsertComputed(node, () => new RequestCoalescer(realPorts.timers));
}

/** Names a caller for event histories and the audit log. */
export const nameOf = ({ name, id }: Caller): string =>
  `${name} (${isSessionId(id) ? 'session' : 'key'} ${id})`;

/** A request to run a workflow, a plan or a single skill. */
export interface RunRequest {
  readonly workflow?: string;
  readonly plan?: Plan;
  readonly skill?: string;
  /** The `NAME@VERSION` that has the workflow. A repeat of a start may name another version. */
  readonly deployment?: string;
  readonly input?: unknown;
  /** The caller's own ID for the run. It makes the start idempotent, and is accepted wherever a run ID is. */
  readonly id?: string;
  /** A business key. While the workflow has an unfinished run with this key, that run is used and no other starts. */
  readonly key?: string;
  /** A signal for the run that has `key`. A new run is recorded together with it. */
  readonly signal?: { readonly name: string; readonly value?: unknown };
  readonly labels?: Readonly<Record<string, string>>;
  /** An ISO 8601 time. A run that is still queued then fails with RUN_EXPIRED, without having executed anything. */
  readonly startBy?: string;
  /** Texts about the caller, which tools receive as `callerContext`. The run's code can neither read nor change them. */
  readonly context?: Readonly<Record<string, string>>;
}

interface StartRequest extends TenantAccess {
  readonly quotas: Quotas;
  readonly body: Omit<RunRequest, 'workflow'>;
  readonly query: { readonly waitMs?: number };
  readonly idempotencyKey: string | undefined;
  /** The operations that the policy must permit, unless the caller has checked them. */
  readonly operations?: readonly string[];
  /** A target built by the server. It replaces the one in `body` and is not checked. */
  readonly target?: ControlRun['target'];
  readonly origin?: ControlRun['origin'];
  readonly callerTrace?: ControlRun['callerTrace'];
  readonly subject?: Record<string, string> | undefined;
  readonly signal: AbortSignal;
  /** Receives the run's events until the client disconnects. */
  readonly onEvent?: (event: RunEvent) => void;
  readonly sendOutput?: Session['sendOutput'];
}

/**
 * Starts a run and returns its ID once it has finished or `waitMs` has passed. For a workflow
 * that has continued as new by then, it is the ID of the latest run. Fails only if the run does not start.
 */
export async function startRun(args: StartRequest): Promise<Result<RunId>> {
  const started = await startAndWait(args, false);
  return started.ok ? success(started.value.runId) : started;
}

/** Like `startRun`, but returns the run's report, and says in a failure whether the run has started. */
export async function startAndReport(args: StartRequest): Promise<Result<RunReport>> {
  const started = await startAndWait(args, true);
  if (!started.ok) return started;
  const { runId, report } = started.value;
  const found = report ? success(report) : await tenantRun(args, runId);
  return found.ok ? found : runContinues(args, runId, found.error);
}

async function startAndWait(args: StartRequest, withReport: boolean): Promise<Result<StartedRun>> {
  const { caller, node, quotas, body, signal, onEvent, sendOutput } = args;
  const request = runStartOf(args, withReport);
  if (!request.ok) {
    // The audit log has refused requests too, and a denial comes before any other error.
    for (const { operation } of callsOf(args)) {
      const permitted = await permit(args, operation, '');
      if (!permitted.ok) return permitted;
    }
    return request;
  }
  const quota = { tenant: caller.tenant, node, isNewRun: true, mayJoin: body.key !== undefined };
  const admit: StartOptions['admit'] = quotas.admitsAll(quota)
    ? undefined
    : (start) => quotas.admit(quota, start);
  const wantsOutput = sendOutput !== undefined && !withReport;
  const started = await startAtOwner(node, request.value, { signal, admit, onEvent }, wantsOutput);
  if (!started.ok) return refusalOf(args, started.error);
  const { runId, leftMs, output } = started.value;
  if (output) sendOutput?.(output);
  // A repeated start is in another trace than its run, to which only this attribute leads.
  if (args.subject) args.subject['skein.run'] = runId;
  return success({ ...started.value, runId: await waitForRun(args, runId, leftMs) });
}

/** With these labels, a run would pass for the handler of a failure event. */
function refuseFailureLabels(labels: RunRequest['labels'] = {}): Failure | undefined {
  const found = isFailureEvent(labels[EVENT_LABEL] ?? '')
    ? EVENT_LABEL
    : [FAILED_TENANT_LABEL, HANDLES_FAILURE_LABEL].find((label) => label in labels);
  const expected = 'another name, because Skein sets this label itself';
  return found ? failure('ARGUMENT_INVALID', { argument: 'labels', found, expected }) : undefined;
}

const callsOf = ({ caller, operations = [] }: StartRequest): readonly ApiCall[] =>
  operations.map((operation) => apiCallOf(caller, operation, ''));

/** Fails with ARGUMENT_INVALID, or as `targetFor` does. */
function runStartOf(args: StartRequest, withReport: boolean): Result<RunStart> {
  const { caller, body, quotas, origin, callerTrace, idempotencyKey } = args;
  const target =
    refuseCallerId(body) ??
    refuseFailureLabels(body.labels) ??
    (args.target ? success(args.target) : targetFor(args));
  if (!target.ok) return target;
  const once = onceOf(args);
  if (!once.ok) return once;
  const deadline = readStartBy(body.startBy);
  if (!deadline.ok) return deadline;
  const context = contextOf(caller, body.context);
  if (!context.ok) return context;
  const named = once.value && body.id !== undefined && { [CALLER_ID_LABEL]: body.id };
  return success({
    start: { calls: callsOf(args), once: once.value, waitMs: args.query.waitMs ?? 0, withReport },
    target: target.value,
    profile: quotas.ceilingOf(caller.tenant),
    tenant: caller.tenant,
    labels: { ...body.labels, ...named, [KEY_LABEL]: caller.id },
    ...(body.key !== undefined && { key: body.key, idempotencyKey, by: nameOf(caller) }),
    ...(body.signal && { signal: body.signal as ControlRun['signal'] }),
    ...deadline.value,
    ...context.value,
    ...(origin ? { origin } : {}),
    ...(callerTrace ? { callerTrace } : {}),
    ...(body.input === undefined ? {} : { input: body.input as Json }),
  });
}

/** The owner of a business key recognises repeats itself. */
function onceOf({ body, idempotencyKey: key }: StartRequest): Result<RunStart['start']['once']> {
  if (key === undefined || body.key !== undefined) return success(undefined);
  const { id, plan, skill, input } = body;
  // Another version of the application may repeat a start with other labels and another deployment, and
  // a repeat usually computes a later deadline.
  const digest = requestDigest(
    id === undefined
      ? { ...body, deployment: undefined, startBy: undefined }
      : { plan, skill, input },
  );
  return digest.ok ? success({ key, digest: digest.value }) : digest;
}

async function refusalOf(args: StartRequest, error: SkeinError): Promise<Failure> {
  const { id } = args.body;
  if (id === undefined || error.code !== 'IDEMPOTENCY_KEY_REUSED') return failedStart(args, error);
  const first = runIdFor(args.caller, id);
  const found = await readRun(args, first, true);
  const existing = found.ok ? found.value.run.runId : first;
  const message = `the ID ${JSON.stringify(id)} belongs to ${existing}, which was started with another workflow or input`;
  return namingRun({ ...error, message }, existing);
}

function refuseCallerId({ id, key, labels = {} }: RunRequest): Failure | undefined {
  const invalid = (argument: string, found: string, expected: string) =>
    failure('ARGUMENT_INVALID', { argument, found, expected });
  if (CALLER_ID_LABEL in labels)
    return invalid('labels', CALLER_ID_LABEL, 'the field `id` instead');
  if (id === undefined) return undefined;
  if (key !== undefined) return invalid('id', 'both id and key', 'one of them');
  const found = JSON.stringify(id.slice(0, 100));
  return isCallerId(id) ? undefined : invalid('id', found, CALLER_ID_RULE);
}

/** The query of an operation that can wait for a run. */
export const WaitSchema = Type.Object(
  {
    waitMs: Type.Optional(
      Type.Integer({
        minimum: 0,
        maximum: 600_000,
        description:
          'How long to wait for the run to finish. Defaults to 0. Waiting follows a workflow that continues as new, and returns its latest run.',
      }),
    ),
  },
  closed,
);

/**
 * Resolves when the run and its continuations have finished, `waitMs` passes, or the client
 * disconnects. Returns the ID of the last run that it followed.
 */
export async function waitForRun(
  { node, signal }: Pick<StartRequest, 'node' | 'signal'>,
  run: RunId,
  waitMs = 0,
): Promise<RunId> {
  if (waitMs === 0) return run;
  const done = new AbortController();
  const left = AbortSignal.any([signal, done.signal]);
  let latest = run;
  const follow = async (): Promise<void> => {
    while (!left.aborted) {
      const answer = await node.follow(latest, () => undefined, left);
      if (!answer.ok || !answer.value.outcome.ok || !answer.value.outcome.continuedAs) return;
      latest = answer.value.outcome.continuedAs;
    }
  };
  await heldRequestsOf(node).during(within(realPorts.timers, waitMs, follow()), () => done.abort());
  done.abort();
  return latest;
}

/** Derives a run ID from the caller's tenant and an idempotency key. */
export const runIdFor = ({ tenant }: Caller, key: string): RunId => runIdForKey(tenant, key);

/** Returns whether a tenant's settings let it call a skill or a public tool. */
export const mayCall = ({ skills, offers }: Tenant, name: string): boolean =>
  skills?.includes(name) !== false && offers?.tools?.includes(name) !== false;

/** Lists the skills that the tenant may call. Fails if `tenants.yaml` is invalid. */
export async function skillsOf({
  node,
  caller,
  quotas,
}: Pick<StartRequest, 'node' | 'caller' | 'quotas'>): Promise<Result<readonly SkillManifest[]>> {
  const terms = quotas.termsOf(caller.tenant);
  if (!terms.ok) return terms;
  const found = await node.get<readonly SkillManifest[]>('/v1/skills');
  if (!found.ok) return found;
  return success(found.value.filter(({ name }) => mayCall(terms.value, name)));
}

/**
 * Starts a run and waits for it. The run is cancelled if the client disconnects. Fails if the
 * run does not start, or with RUN_INTERRUPTED.
 */
export async function runToEnd(
  args: Omit<StartRequest, 'query' | 'idempotencyKey'> & { readonly waitMs: number },
): Promise<Result<RunReport>> {
  const { caller, node, signal, waitMs } = args;
  const started = await startRun({ ...args, query: { waitMs }, idempotencyKey: undefined });
  if (!started.ok) return started;
  if (signal.aborted) await actOnRun(node, 'cancel', started.value, { by: nameOf(caller) });
  const found = await tenantRun(args, started.value);
  return found.ok ? found : runContinues({}, started.value, found.error);
}

/** Replaces the node IDs in a value with the nodes' names. */
export const withNodeNames = async <T>(node: ControlClient, value: T): Promise<T> =>
  renameNodes(value, await nodeNames(node));

const FILES = /^\.|\/|\.(ya?ml|json|[cm]?[jt]s)$/;
/**
 * The capabilities that a submitted plan may grant. Only the operator's policy can grant the
 * others.
 */
const MAY_GRANT: ReadonlySet<string> = new Set(['http', 'fs', 'kv', 'random', 'clock', 'log']);

const invalidPlan = (pointer: string, found: string, expected: string): Failure =>
  failure('PLAN_INVALID', { pointer, found: found.slice(0, 100), expected });

/**
 * Fails with PLAN_INVALID if a skill name is a path, because HTTP clients may use only registered
 * skills.
 */
export const refuseFile = (skill: string, pointer = '/skill'): Failure | undefined =>
  FILES.test(skill) ? invalidPlan(pointer, skill, 'the name of a registered skill') : undefined;

/** Fails with PLAN_INVALID if a submitted plan or code grants what is reserved for the operator. */
export function refuseGrants(
  { quotas, caller }: Pick<StartRequest, 'quotas' | 'caller'>,
  grants: Plan['grants'],
): Failure | undefined {
  const terms = quotas.termsOf(caller.tenant);
  const allowsPrivateAddresses = terms.ok && terms.value.grants?.http?.privateAddresses === true;
  const { http, ...others } = Object(grants) as NonNullable<Plan['grants']>;
  const reserved = Object.keys(others).find((name) => !MAY_GRANT.has(name));
  if (reserved)
    return invalidPlan(
      `/grants/${reserved}`,
      'a grant that a submitted plan may not make',
      reserved === 'secret'
        ? "no such grant: the tenant's own secrets need none, and the operator's come from its `offers`"
        : 'the operator to grant it by policy',
    );
  if (http?.tenantSecrets)
    return invalidPlan(
      '/grants/http/tenantSecrets',
      'true',
      "no such grant: the tenant's own code needs none, and other code requests a secret by name",
    );
  if (http?.privateHosts)
    return invalidPlan(
      '/grants/http/privateHosts',
      'a list',
      "the operator to list them in the tenant's `offers`",
    );
  if (Object(http).privateAddresses && !allowsPrivateAddresses) {
    const expected =
      "the operator to allow private addresses in the tenant's `grants` in tenants.yaml";
    return invalidPlan('/grants/http/privateAddresses', 'true', expected);
  }
  return undefined;
}

/**
 * Checks a run request under the terms of the caller's tenant. A submitted plan may not read the node's
 * files. Fails with ARGUMENT_INVALID or PLAN_INVALID.
 */
export function targetFor(
  args: Pick<StartRequest, 'body' | 'quotas' | 'caller'>,
): Result<ControlRun['target']> {
  const { plan, skill, deployment } = args.body;
  if ((plan === undefined) === (skill === undefined)) {
    const found = plan === undefined ? 'no workflow, plan or skill' : 'both plan and skill';
    return failure('ARGUMENT_INVALID', {
      argument: 'body',
      found,
      expected: 'exactly one of them',
    });
  }
  if (skill !== undefined)
    return (
      refuseFile(skill) ?? success({ kind: 'skill', skill, ...(deployment && { deployment }) })
    );
  if (deployment !== undefined)
    return failure('ARGUMENT_INVALID', {
      argument: 'deployment',
      found: 'a plan',
      expected: 'a `workflow` to start',
    });
  const { grants, steps, guards } = Object(plan) as Partial<Plan>;
  const ungranted = refuseGrants(args, grants);
  if (ungranted) return ungranted;
  for (const [at, guard] of (Array.isArray(guards) ? guards : []).entries()) {
    const refused = refuseFile(Object(guard).name ?? guard, `/guards/${at}`);
    if (refused) return refused;
  }
  for (const [at, step] of (Array.isArray(steps) ? steps : []).entries()) {
    const { skill: wanted, undo, tools, forEach } = Object(step) as Partial<Plan['steps'][number]>;
    for (const [name, pointer] of [
      [wanted, 'skill'],
      [undo?.skill, 'undo/skill'],
      ...(Array.isArray(tools) ? tools : []).map((tool, place) => [
        typeof tool === 'string' ? tool : Object(tool).skill,
        `tools/${place}`,
      ]),
    ]) {
      const refused = name === undefined ? undefined : refuseFile(name, `/steps/${at}/${pointer}`);
      if (refused) return refused;
    }
    const ofFiles = (['chunkBytes', 'encoding'] as const).find((name) => Object(forEach)[name]);
    if (ofFiles)
      return invalidPlan(
        `/steps/${at}/forEach/${ofFiles}`,
        'files',
        "values, because a submitted plan may not read the node's files",
      );
  }
  return success({ kind: 'plan', plan });
}
