/** Copies a caller's request as plain data and validates it before anything else reads it. */

import { trace } from '@opentelemetry/api';
import Type from 'typebox';
import {
  type CapabilityGrants,
  type CorrelationId,
  callerOrLink,
  checkedJson,
  checker,
  checkIdempotencyKey,
  closed,
  DEFAULT_TENANT,
  failure,
  inTraceOfCaller,
  isOutage,
  isRunId,
  type Json,
  keepEncoded,
  type Log,
  logIdsOf,
  newCorrelationId,
  plainCopy,
  type Result,
  type RunId,
  readTraceHeaders,
  type SkeinError,
  type StructuredOutcome,
  skeinError,
  success,
  type TracedWork,
  type TraceHeaders,
  whyFailed,
} from '../../../contracts/index.ts';
import {
  BusinessKeySchema,
  CarriedContextSchema,
  CeilingSchema,
  CodeBudgetSchema,
  CodeLimitsSchema,
  DeploymentIdSchema,
  GrantSchema,
  grantsFrom,
  PlanSchema,
  refuseStartSignal,
  StartSignalSchema,
  TraceHeadersSchema,
} from '../../../contracts/schemas.ts';
import { type ActorSystem, traceOf } from '../../../kernel/index.ts';
import { CODE_TOOLS_MAX } from '../../code/code-run.ts';
import type { ExecuteRequest } from './prepare-run.ts';

/** The latest time that a `Date` can hold. */
const TIME_MS_MAX = 8.64e15;
const word = Type.String({ minLength: 1, maxLength: 4_096 });
const hex = (length: number) => Type.Optional(Type.String({ pattern: `^[0-9a-f]{${length}}$` }));
const OriginSchema = Type.Object(
  { via: Type.Array(word, { maxItems: 100 }), correlationId: hex(32), spanId: hex(16) },
  closed,
);
const checkOrigin = checker(Type.Object({ origin: OriginSchema }));
/** The schema of a `CodeTarget`. */
export const CodeTargetSchema = Type.Object(
  {
    kind: Type.Literal('code'),
    source: Type.String(),
    tools: Type.Array(Type.String({ minLength: 1, maxLength: 64 }), { maxItems: CODE_TOOLS_MAX }),
    grants: Type.Optional(GrantSchema),
    budget: Type.Optional(CodeBudgetSchema),
    limits: Type.Optional(CodeLimitsSchema),
  },
  closed,
);
const WorkflowTargetSchema = Type.Object(
  {
    kind: Type.Literal('workflow'),
    workflow: Type.String(),
    deployment: Type.Optional(DeploymentIdSchema),
  },
  closed,
);
const RequestSchema = Type.Object(
  {
    target: Type.Union([
      Type.Object(
        { kind: Type.Literal('plan-text'), text: Type.String(), file: Type.Optional(word) },
        closed,
      ),
      Type.Object(
        { kind: Type.Literal('plan'), plan: Type.Unknown(), folder: Type.Optional(word) },
        closed,
      ),
      Type.Object(
        {
          kind: Type.Literal('skill'),
          skill: Type.String(),
          deployment: Type.Optional(DeploymentIdSchema),
        },
        closed,
      ),
      CodeTargetSchema,
      WorkflowTargetSchema,
    ]),
    input: Type.Optional(Type.Unknown()),
    runId: Type.Optional(Type.String({ pattern: '^run-[0-9a-f]{16}$' })),
    idempotencyKey: Type.Optional(Type.String()),
    key: Type.Optional(BusinessKeySchema),
    signal: Type.Optional(StartSignalSchema),
    startByMs: Type.Optional(Type.Number({ minimum: 0, maximum: TIME_MS_MAX })),
    by: Type.Optional(Type.String({ minLength: 1, maxLength: 1_000 })),
    tenant: Type.Optional(Type.String({ pattern: '^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$' })),
    grants: Type.Optional(GrantSchema),
    labels: Type.Optional(PlanSchema.properties.labels),
    profile: Type.Optional(CeilingSchema),
    origin: Type.Optional(OriginSchema),
    callerTrace: Type.Optional(TraceHeadersSchema),
    context: Type.Optional(CarriedContextSchema),
  },
  closed,
);
const check = checker(RequestSchema);

/** Validates a request. Fails with ARGUMENT_INVALID and the location of the problem. */
export function readRequest(given: unknown): Result<ExecuteRequest> {
  const copied = plainCopy(given);
  const checked = copied.ok ? check(copied.value) : copied;
  if (!checked.ok) {
    const [, argument = ''] = checked.mismatch.pointer.split('/');
    return failure('ARGUMENT_INVALID', { argument: argument || 'request', ...checked.mismatch });
  }
  const { grants, ...request } = checked.value;
  const invalidKey = checkIdempotencyKey(request.idempotencyKey) ?? refuseStartSignal(request);
  if (invalidKey) return invalidKey;
  if (request.key !== undefined && request.startByMs !== undefined) {
    const expected = 'no key, because other callers may join the run of a key';
    return failure('ARGUMENT_INVALID', { argument: 'startBy', found: 'a key as well', expected });
  }
  // The journal would refuse a lone surrogate too, but could not name the argument.
  const input = checkedJson(request.input ?? null, 'input');
  if (!input.ok) return input;
  keepEncoded(request.input as Json, input.value);
  if ((request.key ?? request.idempotencyKey) !== undefined && request.runId !== undefined) {
    const problem = {
      found: 'a runId as well',
      expected: 'no runId, because the key determines it',
    };
    const argument = request.key === undefined ? 'idempotencyKey' : 'key';
    return failure('ARGUMENT_INVALID', { argument, ...problem });
  }
  return success({
    ...request,
    target: byPackageName(request.target as ExecuteRequest['target']),
    ...(grants ? { grants: grantsGiven(grants) } : {}),
  } as ExecuteRequest);
}

/** Workflows and skills are packages of one registry, so the engine has one kind of target for both. */
function byPackageName(target: ExecuteRequest['target']): ExecuteRequest['target'] {
  if (target.kind !== 'workflow') return target;
  const { workflow, ...rest } = target;
  return { ...rest, kind: 'skill', skill: workflow };
}

/** Fills in defaults within the capabilities that were given. The others are left to the plan. */
function grantsGiven(grants: Parameters<typeof grantsFrom>[0] & object): CapabilityGrants {
  const full = Object.entries(grantsFrom(grants));
  return Object.fromEntries(full.filter(([name]) => Object.hasOwn(grants, name)));
}

/**
 * Starts the trace of a new run. Returns its correlation ID and, if tracing is on, the context for
 * all its spans. `request` is the run's definition, or its request, which need not be valid.
 */
export function beginTrace(
  { clock, random }: Pick<ActorSystem, 'clock' | 'random'>,
  runId?: RunId,
  request?: unknown,
) {
  const span = trace.getTracer('skein').startSpan('run', {
    root: true,
    startTime: clock.wallMs(),
    attributes: { 'skein.run': runId },
  });
  const context = traceOf(span);
  const isTraced = !/^0+$/.test(context.correlationId);
  const own = isTraced ? context.correlationId : newCorrelationId(random);
  const correlationId = correlationIdIn(request) ?? inTraceOfCaller(own, callerTraceIn(request));
  return { span, correlationId, context: isTraced ? { ...context, correlationId } : undefined };
}

function callerTraceIn(request: unknown): TraceHeaders | undefined {
  const [traceparent, tracestate] = ['traceparent', 'tracestate'].map((name) =>
    textIn(() => Object(request).callerTrace?.[name]),
  );
  return callerOrLink(readTraceHeaders({ traceparent, tracestate })).callerTrace;
}

/** Returns the correlation ID that the requesting peer cluster sent. */
function correlationIdIn(request: unknown): CorrelationId | undefined {
  try {
    const checked = Object(request).origin && checkOrigin(request);
    const id = checked?.ok ? checked.value.origin.correlationId : undefined;
    return /[^0]/.test(id ?? '') ? (id as CorrelationId) : undefined;
  } catch {
    return undefined;
  }
}

/** Extracts the run ID from an unvalidated request. `readRequest` reports any problem with it. */
export function runIdIn(request: unknown): RunId | undefined {
  try {
    const { runId } = Object(request) as { readonly runId?: unknown };
    return isRunId(runId) ? runId : undefined;
  } catch {
    return undefined;
  }
}

/** The error for a run ID that is already in use, by a repeated request or by another caller. */
export const duplicateRunId = (runId: RunId): SkeinError =>
  skeinError('RUN_CONFLICT', { runId, state: 'begun', wish: 'begin' });

/** The answer of a run that is handing over to its continuation, which takes the request instead. */
export const continuingError = (runId: RunId): SkeinError =>
  skeinError('RUN_CONFLICT', { runId, state: 'continued', wish: 'reach' });

/** Cancels the children that a run leaves behind. */
export const PARENT_ENDED: SkeinError = skeinError('RUN_CANCELLED', {
  reason: 'its parent has ended',
});

interface FailedRun extends Pick<TracedWork, 'callerTrace'> {
  readonly tenant: string | undefined;
  readonly names?: { readonly workflow: string; readonly version?: string | undefined };
}

/** Logs a failed run. The tenant hides the line from the operators of other tenants. */
export function logFailure(
  log: Log,
  outcome: Extract<StructuredOutcome, { ok: false }>,
  { tenant, callerTrace, names }: FailedRun,
  message = outcome.error.code === 'RUN_CANCELLED' ? 'run cancelled' : 'run failed',
): void {
  const { runId: run, correlationId, step, error } = outcome;
  const ids = logIdsOf({ correlationId, callerTrace });
  const facts = { run, ...ids, ...names, tenant, ...(step === undefined ? {} : { step }) };
  log.warn(message, { ...facts, code: error.code, error: whyFailed(outcome) });
}

/**
 * Logs a request that was rejected before its run started. A caller is given the run's ID and can
 * search for it. A schedule has no caller, so its name is logged instead.
 */
export function logRejection(
  log: Log,
  outcome: Extract<StructuredOutcome, { ok: false }>,
  request: unknown,
): void {
  const schedule = textIn(() => Object(request).labels?.schedule);
  const tenant = textIn(() => Object(request).tenant) ?? DEFAULT_TENANT;
  const { correlationId, error } = outcome;
  const facts = { schedule, correlationId, tenant, code: error.code, error: whyFailed(outcome) };
  // After an outage, the caller repeats the start with the same ID, and the run may succeed.
  const message = isOutage(error) ? 'run could not start' : undefined;
  if (schedule === undefined)
    logFailure(log, outcome, { tenant, callerTrace: callerTraceIn(request) }, message);
  else log.warn('schedule could not start its run', facts);
}

/** Reads a field of a request that may be invalid in any way. */
function textIn(read: () => unknown): string | undefined {
  try {
    const found = read();
    return typeof found === 'string' ? found.slice(0, 100) : undefined;
  } catch {
    return undefined;
  }
}
