/** Gives one call the backends of its capabilities, its policy, its budget and its spans. */

import { SpanStatusCode, trace } from '@opentelemetry/api';
import {
  type CapabilityGrants,
  type CorrelationId,
  failure,
  type Log,
  type Result,
  type RunId,
  type SkillPackage,
  type TenantId,
} from '../../contracts/index.ts';
import {
  activeFaults,
  breakableServices,
  describeActiveFaults,
  faultHit,
  type HttpClient,
  realHttpClient,
  realPorts,
  sendingAs,
} from '../../host/index.ts';
import {
  type ActorContext,
  type ActorRef,
  type ActorSystem,
  correlated,
  type Detached,
  parentContext,
  type RefOf,
  recordPause,
  traceOf,
} from '../../kernel/index.ts';
import {
  type CallGuards,
  type CallSecrets,
  canResume,
  type HostCallBegun,
  type HostCallEvent,
  type HostEffects,
  type LogLine,
  principalOf,
  type RunReport,
  type RunRequest,
  runPolicyOf,
  SecretStore,
  SharedTenantSecrets,
  type SkillPolicy,
  secretsFor,
  sharedSecretsOf,
  type WorkspaceOwner,
  withOwnSecrets,
} from '../../sandbox/index.ts';
import { announce, checkpointSink, toAnnounce } from '../effects/at-most-once.ts';
import {
  type CallOfRun,
  type linesActor,
  nodeGuardLink,
  remoteFiles,
  remoteServices,
  remoteStorage,
} from '../effects/effects-actor.ts';
import { remoteKeyValue } from '../effects/kv-actor.ts';
import { withHostLimits } from '../effects/limited-hosts.ts';
import { metered } from '../effects/metered-effects.ts';
import { OutputSender } from '../effects/output-sender.ts';
import { TurnCallKeys } from '../effects/turn-call-keys.ts';
import {
  type Execution,
  type ExecutionRequest,
  failedExecution,
  type Invocation,
} from '../execution.ts';
import { hostCallSpans, turnAttributes } from './call-spans.ts';

/** The caller, and the services of its node. */
export interface CallServices {
  readonly skill: SkillPackage;
  readonly tenant: TenantId;
  readonly kv: ActorRef;
  /** The actor that provides workspaces, notifications, models and virtual actors to skills. */
  readonly effects?: ActorRef;
  /** The actor that receives the skill's log lines. */
  readonly lines?: ActorRef;
  /**
   * The path of the operator's secrets file. Each thread reads it, so that no message carries a
   * secret.
   */
  readonly secretsFile?: string;
  /** The hosts for which the operator has set limits. */
  readonly limitedHosts?: readonly string[];
  /** Without a policy, everything is denied. */
  readonly policy?: SkillPolicy;
}

/** Resolves to undefined if it declines the call. */
export type Runner = (run: RunRequest) => Promise<RunReport | undefined>;

const HTTP = breakableServices(realHttpClient, {
  timers: realPorts.timers,
  random: realPorts.random,
  hit: faultHit,
  faults: () => activeFaults().services,
});

/** A turn can start over after these host calls. The HTTP client knows whether it has sent a request. */
const REPEATABLE_CALLS: ReadonlySet<string> = new Set([
  'http.request',
  'storage.read',
  'kv.get',
  'kv.entry',
  'secret.get',
  'random.bytes',
  'clock.now',
  'timer.wait',
]);

/** Returns the HTTP client of this thread's skills. The first caller's `client` wins. */
export function httpClientOf(system: ActorSystem, client: HttpClient = HTTP): HttpClient {
  return system.extension('http', () => ({ value: client, close: async () => undefined }));
}

/** Returns the secrets that a call may use. A thread reads them when a skill first needs one. */
export function secretsOfCall(
  system: ActorSystem,
  { skill, tenant, secretsFile: file }: Pick<CallServices, 'skill' | 'tenant' | 'secretsFile'>,
  grants: CapabilityGrants,
): CallSecrets {
  const { ofOperator, ofTenants } = system.extension('secrets', () => ({
    value: {
      ofOperator: new SecretStore({ env: process.env, file, shared: sharedSecretsOf(system.node) }),
      ofTenants: new SharedTenantSecrets(system.node, 'find'),
    },
    close: async () => undefined,
  }));
  const secrets = secretsFor(principalOf(skill, tenant).name, ofOperator);
  return withOwnSecrets({ grants, secrets }, skill, ofTenants.of(tenant));
}

/**
 * Executes a call. The work outlasts the actor turn, so everything it needs from `ctx` is read
 * before the first `await`.
 */
export async function executeCall(
  state: CallServices,
  request: ExecutionRequest,
  prepared: Promise<Result<Runner>>,
  ctx: ActorContext,
): Promise<Execution> {
  const { skill } = state;
  const { name, version } = skill.manifest;
  const { correlationId, clock, system, trace: parent } = ctx;
  const log = correlated(system.log, correlationId, request.callerTrace);
  const ofTurn = turnAttributes(request, parent);
  const { thread } = ctx.self;
  const send = ctx.detached();
  const endAtMs = clock.monotonicMs() + (request.timeLeftMs ?? Number.POSITIVE_INFINITY);
  const startTime = clock.wallMs();
  const runner = await prepared;
  if (!runner.ok) return failedExecution(runner, request, thread);
  const attributes = {
    'skein.skill': `${name}@${version}`,
    'skein.tenant': state.tenant,
    'skein.attempt': request.attempt,
    'skein.replay': request.tape !== undefined,
    ...ofTurn,
  };
  // A batch serves the turns of many traces, and makes no host calls.
  const isBatch = request.entry?.kind === 'actor' && request.entry.batch !== undefined;
  const span =
    parent && !isBatch
      ? trace
          .getTracer('skein')
          .startSpan(
            `${skill.manifest.sandbox === false ? 'plain' : 'sandbox'} call ${name}`,
            { startTime, attributes },
            parentContext(parent),
          )
      : undefined;
  const own = span && traceOf(span);
  const spans = own && hostCallSpans(own, ofTurn);
  const faults = new Set(describeActiveFaults());
  const policy = await runPolicyOf(system, state.policy, request);
  recordPause(own, 'for the policy', startTime, clock.wallMs(), ofTurn);
  const output = request.outputTo && new OutputSender(request.outputTo, send);
  let mayStop = request.stopsAtLimit === true;
  const http = httpOfCall(state, request, system, send, () => mayStop);
  const mayCallActors = request.entry?.kind === 'actor' && skill.manifest.capabilities?.actor;
  const keys = mayCallActors ? new TurnCallKeys(request.attemptId) : undefined;
  const services = { http, ...effectsOf(state, request, send, { output, keys }) };
  const { counted, ...meteredServices } = metered(services, request.purse, send);
  const { kv = state.kv } = request;
  const { grants, secrets } = secretsOfCall(system, state, request.grants);
  const run: RunRequest = {
    skill,
    tenant: state.tenant,
    correlationId,
    effects: {
      kv: remoteKeyValue(kv, send, kv.node !== system.node),
      ...services,
      ...meteredServices,
      secret: secrets,
      random: system.random,
      clock,
      log: lineWriter(log, callOf(request), state.lines, send),
    },
    ...spans?.events,
    ...(mayStop && {
      onHostCallBegun: (begun: HostCallBegun) => {
        mayStop &&= REPEATABLE_CALLS.has(begun.name);
        spans?.events.onHostCallBegun(begun);
      },
    }),
    ...(keys && {
      onHostCall: (event: HostCallEvent) => {
        if (event.error) keys.noteFailure(event.error);
        spans?.events.onHostCall(event);
      },
    }),
    traceHeaders: (seq) => spans?.headersOf(seq, request.callerTrace) ?? request.callerTrace,
    onHostWaited: (sinceMs) =>
      recordPause(own, 'for a host process', sinceMs, clock.wallMs(), ofTurn),
    onHostLost: () =>
      log.warn('sandbox host killed; retrying its call in another host', { skill: name }),
    readStorage: request.storage
      ? state.effects && remoteStorage(state.effects, request.storage, send)
      : undefined,
    beforeCalls: () => announce(toAnnounce(request), send),
    checkpoints: checkpointSink(request, send),
    onItem: output?.addItem,
    onPart: output?.sendPart,
    guarding: guardsOfCall(state, request, { correlationId, send, output }),
    ...request,
    grants,
    timeLeftMs: endAtMs - clock.monotonicMs(),
    ...(policy ? { policy } : {}),
  };
  const ended = await runner.value(run);
  if (!ended) {
    // Traces and metrics count one call for each attempt.
    span?.updateName('wait').setAttribute('skein.wait', 'for a batch').end(clock.wallMs());
    const declined = failure('SANDBOX_UNAVAILABLE', { reason: 'the call was declined' });
    return { ...failedExecution(declined, request, thread), isDeclined: true };
  }
  spans?.endAll(clock.wallMs());
  const error = output?.drained && (await output.drained);
  const returned = keys && !ended.result.ok ? keys.judge(ended.result) : ended.result;
  const result = error && returned.ok ? ({ ok: false, error } as const) : returned;
  const report = { ...ended, result, usage: { ...ended.usage, ...counted } };
  if (state.effects && request.entry?.kind === 'actor') {
    send.tell(state.effects, 'runEnded', workspaceOf(state, request));
  }
  if (span) {
    if (!report.result.ok) {
      span.setStatus({ code: SpanStatusCode.ERROR, message: report.result.error.message });
      span.setAttribute('skein.error', report.result.error.code);
    }
    span.setAttribute('skein.cpu_ms', report.usage.cpuMs);
    for (const each of describeActiveFaults()) faults.add(each);
    if (faults.size > 0) span.setAttribute('skein.faults', [...faults].join(', '));
    span.end(clock.wallMs());
  }
  return { ...report, thread };
}

/**
 * The calls of a run, named `run/step/index`, share a workspace. Each turn of a virtual actor has
 * its own.
 */
function workspaceOf({ tenant }: CallServices, { task, entry }: ExecutionRequest): WorkspaceOwner {
  const [run = ''] = entry?.kind === 'actor' ? [task] : (task?.split('/') ?? []);
  return { tenant, run };
}

function httpOfCall(
  { skill, tenant, effects, limitedHosts: hosts }: CallServices,
  request: ExecutionRequest & Pick<Invocation, 'isDirect'>,
  system: ActorSystem,
  send: Detached,
  mayStop: () => boolean,
): HttpClient {
  const actorKind = request.entry?.kind === 'actor' ? skill.manifest.name : undefined;
  const client = sendingAs(httpClientOf(system), { tenant, workflow: request.workflow, actorKind });
  if (!hosts || !effects) return client;
  const { task, isDirect = false, attempt = 1, resources, timeLeftMs = Infinity, kv } = request;
  const { capabilities, reuseContext } = skill.manifest;
  // Such a skill would start over, and the run of a delegated call cannot reserve a permit on this node.
  const keepsProgress =
    isDirect || (canResume({ ...request, skill }) && !capabilities?.fs && !reuseContext);
  const isOwn = (kv?.node ?? system.node) === system.node;
  return withHostLimits(client, {
    hosts,
    effects,
    send,
    clock: system.clock,
    random: system.random,
    tenant,
    attempt,
    wallMs: Math.min(resources.wallMs, timeLeftMs),
    resumable: task !== undefined && keepsProgress && isOwn ? { task, isDirect } : undefined,
    turn: task !== undefined && request.entry?.kind === 'actor' ? { task, mayStop } : undefined,
  });
}

/** The run of a call serves its guards, and the node serves those of any other. */
function guardsOfCall(
  { skill: code, tenant, effects }: CallServices,
  { guards: declared, grants, seed, task = seed, callerContext: context }: ExecutionRequest,
  {
    correlationId,
    send,
    output,
  }: {
    readonly correlationId: CorrelationId;
    readonly send: Detached;
    readonly output: OutputSender | undefined;
  },
): CallGuards | undefined {
  if (!declared) return undefined;
  if (output) return { declared, link: output.guardLink(), stream: output };
  const caller = { code, tenant, grants, task, correlationId, context };
  return { declared, link: nodeGuardLink(effects, caller, send) };
}

function effectsOf(
  state: CallServices,
  request: ExecutionRequest,
  send: Detached,
  {
    output,
    keys,
  }: { readonly output: OutputSender | undefined; readonly keys: TurnCallKeys | undefined },
): HostEffects {
  const { effects } = state;
  if (!effects) return {};
  const owner = workspaceOf(state, request);
  const files = owner.run === '' ? {} : { fs: remoteFiles(effects, owner, send) };
  // The task of an actor turn is the actor's address followed by a suffix that starts with # or @.
  const from = request.entry?.kind === 'actor' ? request.task?.split(/[#@]/, 1)[0] : undefined;
  return {
    ...remoteServices(effects, send, {
      from,
      keys,
      output,
      deployment: state.skill.deployment,
      context: request.callerContext,
    }),
    ...files,
  };
}

/**
 * Writes a call's lines to the log, and to the followers of its run. The writer of an unsandboxed
 * call outlives it, so it must not hold the request.
 */
function lineWriter(
  log: Log,
  by: CallOfRun | undefined,
  lines: ActorRef | undefined,
  send: Detached,
) {
  return ({ level, message, ...origin }: LogLine): void => {
    log[level](message, { ...origin });
    if (!by || !lines) return;
    const { run, ...place } = by;
    const fields = origin.fields === undefined ? {} : { fields: origin.fields };
    const line = { type: 'skill.logged', ...place, level, message, ...fields } as const;
    send.tell(lines as RefOf<typeof linesActor>, 'line', { run, line });
  };
}

function callOf({ task, entry }: ExecutionRequest): CallOfRun | undefined {
  const [run, step, call] = entry?.kind === 'actor' ? [] : (task?.split('/') ?? []);
  if (run === undefined || step === undefined) return undefined;
  return { run: run as RunId, step, call: Number(call) };
}
