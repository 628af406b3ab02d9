/** The schemas of the requests and replies about runs that nodes exchange. Both are validated before use. */

import Type, { type TSchema } from 'typebox';
import {
  type Checked,
  checker,
  closed,
  failure,
  type NodeId,
  type Result,
} from '../../contracts/index.ts';
import { BudgetSchema, CodeBudgetSchema, TraceHeadersSchema } from '../../contracts/schemas.ts';
import { LogLineSchema } from '../../telemetry/index.ts';
import { RUN_OPERATIONS, type RunOperation } from '../requests/run-operations.ts';
import { StreamPollSchema } from '../streams/stream-page.ts';
import { TOOL_REQUESTS } from '../tools/peer-messages.ts';
import type { ControlOperation } from './run-request-server.ts';

/** The timeout of a request to one of many nodes, and of one that only the owner can answer. */
export const ASK_MS = 3_000;
export const OWNER_MS = 10_000;
/** The owner answers an upgrade only once the run's calls in flight have finished. */
export const UPGRADE_MS = 60_000;

const text = Type.String({ maxLength: 1_000 });
const some = Type.Optional(text);
const run = Type.String({ pattern: '^run-[0-9a-f]{16}$' });
const tenant = Type.String({ pattern: '^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$' });
const count = Type.Integer({ minimum: 0 });
const range = { sinceMs: Type.Optional(Type.Number()), untilMs: Type.Optional(Type.Number()) };
const events = Type.Array(Type.Object({ type: text, body: Type.Unknown() }));
const flag = Type.Optional(Type.Boolean());
const hash = Type.String({ pattern: '^[0-9a-f]{64}$' });

const selection = {
  state: some,
  states: Type.Optional(Type.Array(text)),
  endedSinceMs: Type.Optional(Type.Number()),
  endedUntilMs: Type.Optional(Type.Number()),
  code: some,
  plan: some,
  skill: some,
  label: some,
  labels: Type.Optional(Type.Array(text)),
  tenant: some,
  ...range,
  isOpen: flag,
  longer: Type.Optional(Type.Object({ thanMs: Type.Number(), atMs: Type.Number() })),
  of: Type.Optional(Type.Array(text)),
  prefix: some,
  isArriving: flag,
  createdBy: Type.Optional(Type.Array(text)),
};

const QuerySchema = Type.Union([
  Type.Object({
    kind: Type.Literal('runs'),
    ...selection,
    order: some,
    after: Type.Optional(Type.Object({ startedAtMs: Type.Number(), runId: text })),
    limit: Type.Optional(Type.Number()),
  }),
  Type.Object({
    kind: Type.Literal('run-statistics'),
    ...selection,
    bucketMs: Type.Optional(count),
    by: some,
  }),
  Type.Object({
    kind: Type.Literal('logs'),
    of: Type.Optional(Type.Array(text)),
    skill: some,
    level: some,
    tenant: some,
    codeOf: Type.Optional(Type.Object({ tenant: text, actorKinds: Type.Array(text) })),
    cursors: Type.Optional(Type.Record(text, Type.Number())),
    ...range,
    limit: Type.Number(),
  }),
  Type.Object({
    kind: Type.Literal('ends'),
    sinceMs: Type.Number(),
    marksMidway: flag,
    withinMs: Type.Optional(Type.Number()),
  }),
  Type.Object({
    kind: Type.Literal('run'),
    run: text,
    orContinuation: flag,
    withOutput: Type.Optional(Type.Boolean()),
    tenant: some,
  }),
  Type.Object({ kind: Type.Literal('budget'), runId: text }),
  Type.Object({ kind: Type.Literal('recording'), run: text }),
  Type.Object({ kind: Type.Literal('receipt'), run: text, step: some }),
]);

const skill = Type.String();
const settings = Type.Optional(Type.Object({}));
/** Preparing a plan rewrites names and references, so only the structure of a step is checked. */
const PreparedStepSchema = Type.Object({
  id: text,
  skill,
  needs: Type.Optional(Type.Array(text)),
  tools: Type.Optional(Type.Array(Type.Union([skill, Type.Object({ skill })]))),
  undo: Type.Optional(Type.Object({ skill })),
  forEach: settings,
  retry: settings,
  verify: settings,
  place: settings,
});

const ForwardedRunSchema = Type.Object({
  definition: Type.Object({
    runId: run,
    correlationId: Type.String({ pattern: '^[0-9a-f]{32}$' }),
    tenant,
    plan: Type.Object({
      plan: text,
      steps: Type.Array(PreparedStepSchema, { minItems: 1 }),
      // Submitted code may have more time than a plan.
      budget: Type.Optional(Type.Union([BudgetSchema, CodeBudgetSchema])),
      labels: Type.Optional(Type.Record(Type.String(), Type.String())),
    }),
    input: Type.Unknown(),
    terms: Type.Object({ grants: Type.Unknown(), ceilings: Type.Array(Type.Object({})) }),
    folder: Type.String(),
    workDir: Type.Optional(Type.String()),
    workflow: some,
    acceptedAtMs: Type.Optional(Type.Number({ minimum: 0 })),
    startByMs: Type.Optional(Type.Number({ minimum: 0 })),
    seed: Type.Optional(run),
    senderNonce: some,
    requestedAtMs: Type.Optional(Type.Number({ minimum: 0 })),
    callerTrace: Type.Optional(TraceHeadersSchema),
  }),
  skills: Type.Record(
    Type.String(),
    Type.Union([
      Type.Object({ value: Type.Object({ manifest: Type.Object({ name: text }) }) }),
      Type.Object({ hash, bytes: count }),
    ]),
  ),
  context: Type.Optional(Type.Object({ correlationId: text, spanId: text })),
  hasChosenId: Type.Boolean(),
});

const steering = (operation: ControlOperation, ...args: TSchema[]) =>
  Type.Object({ operation: Type.Literal(operation), run, args: Type.Tuple(args) });

/** The library passes on texts that the control socket would refuse, such as an empty `by`. */
function lenient(schema: TSchema): TSchema {
  if (!Type.IsString(schema)) return schema;
  return Type.IsOptional(schema) ? some : text;
}

function steeringOf({ method, args = {}, options }: RunOperation): TSchema {
  const fields = Object.entries(options ?? {}).map(([name, schema]) => [name, lenient(schema)]);
  const last = options ? [Type.Object(Object.fromEntries(fields))] : [];
  return steering(method, ...Object.values(args).map(lenient), ...last);
}

const SteeringSchema = Type.Union([
  steering('invite', text),
  ...Object.values(RUN_OPERATIONS).map(steeringOf),
]);

const envelope = {
  tenant,
  run,
  key: some,
  by: Type.String({ maxLength: 4_096 }),
  idempotencyKey: text,
};
const signal = Type.Object({ name: text });
const DeliverySchema = Type.Union([
  Type.Object({
    action: Type.Literal('start'),
    ...envelope,
    start: ForwardedRunSchema,
    signal: Type.Optional(signal),
  }),
  Type.Object({ action: Type.Literal('signal'), ...envelope, signal }),
  Type.Object({ action: Type.Literal('cancel'), ...envelope }),
  Type.Object({ action: Type.Literal('find'), ...envelope }),
]);

/** Validates the request of each method. */
export const REQUESTS = {
  ...TOOL_REQUESTS,
  start: checker(Type.Object({ run: ForwardedRunSchema, isRepeat: Type.Boolean() })),
  follow: checker(Type.Object({ run, delivered: count })),
  poll: checker(text),
  detach: checker(text),
  stream: checker(Type.Object({ ...StreamPollSchema.properties, run })),
  steer: checker(SteeringSchema),
  /** A keyed fork or retry has its own method, so that an earlier release refuses it instead of ignoring the key. */
  steerOnce: checker(SteeringSchema),
  deliver: checker(DeliverySchema),
  code: checker(
    Type.Object({
      plan: ForwardedRunSchema.properties.definition.properties.plan,
      folder: Type.String(),
      workDir: Type.Optional(Type.String()),
      names: Type.Record(Type.String(), text),
    }),
  ),
  revoke: checker(
    Type.Object({
      run,
      answer: Type.Object({
        id: text,
        task: text,
        claim: Type.Object({ node: text, result: text }),
      }),
    }),
  ),
  query: checker(Type.Object({ run, query: QuerySchema })),
  queryAll: checker(QuerySchema),
  locate: checker(text),
  logs: checker(QuerySchema),
  approvals: checker(Type.Null()),
  rules: checker(Type.Union([tenant, Type.Null()])),
  vote: checker(
    Type.Object({
      run: Type.Optional(run),
      vote: Type.Object({
        approval: text,
        by: text,
        reason: some,
        signature: text,
        idempotencyKey: some,
        verdict: Type.Union([Type.Literal('approve'), Type.Literal('deny')]),
      }),
    }),
  ),
  packages: checker(run),
  erase: checker(
    Type.Object({
      step: Type.Enum(['end', 'delete']),
      run: Type.Object({ runId: run, correlationId: text }),
    }),
  ),
  purge: checker(run),
  leadJobs: checker(run),
  storedBytes: checker(Type.Object({ key: run, tenant })),
  lacking: checker(
    Type.Array(
      Type.Object({
        run,
        length: Type.Optional(count),
        changedAtMs: Type.Optional(Type.Number()),
        mayBeDeleted: flag,
      }),
    ),
  ),
  restore: checker(
    Type.Object({ run, events, values: Type.Record(hash, Type.String()), spans: events }),
  ),
} as const;

/** The schemas for other nodes' replies cover the fields that are read here or shown to users. */
const Time = Type.Number();
const RunShape = Type.Object({
  runId: text,
  plan: text,
  correlationId: text,
  tenant: text,
  node: text,
  state: text,
  startedAtMs: Time,
  changedAtMs: Time,
  code: Type.Union([text, Type.Null()]),
  elapsedMs: Type.Union([Time, Type.Null()]),
  labels: Type.Optional(Type.Array(Type.String())),
});
export const isRuns = checker(Type.Array(RunShape));
export const isPackageKeys = checker(Type.Array(text));
export const isLogs = checker(Type.Array(LogLineSchema));
const Counts = Type.Record(text, count);
export const isEnds = checker(Counts);
const totals = { states: Counts, codes: Counts, latency: Counts };
const PlanTotals = Type.Object({ plan: Type.String(), totals: Type.Object(totals, closed) });
export const isStatistics = checker(
  Type.Array(Type.Object({ ...totals, plans: Type.Optional(Type.Array(PlanTotals)) })),
);
export const isDelivered = checker(
  Type.Object({ runId: run, isNew: flag, workflow: some, key: some, hasEnded: flag }),
);
export const isStreamPage = checker(
  Type.Object({
    run,
    events: Type.Array(Type.Object({ sequence: count, type: text })),
    last: count,
    end: Type.Optional(
      Type.Object({ error: Type.Optional(Type.Object({ code: text, message: Type.String() })) }),
    ),
  }),
);
export const isReport = checker(Type.Object({ run: RunShape }));
export const isApproval = checker(
  Type.Object({
    approval: text,
    actionHash: text,
    call: text,
    correlationId: text,
    state: text,
    risk: text,
    requestedAtMs: Time,
    expiresAtMs: Time,
    approversNeeded: Time,
    args: Type.Array(Type.Unknown()),
    request: Type.Object({
      principal: Type.Object({ name: text, version: text, tenant: text, contentHash: text }),
      resource: Type.Object({ type: text, id: text }),
    }),
    approvedBy: Type.Array(text),
    askedBy: Type.Optional(text),
  }),
);

export const isAccessRules = checker(
  Type.Record(Type.String({ pattern: '^[a-z][a-z0-9_ -]{0,99}$' }), text, {
    ...closed,
    maxProperties: 1_000,
  }),
);

const PackageShape = Type.Object({
  manifest: Type.Object({ name: text }),
  source: Type.String(),
  contentHash: text,
});
export const isOfferedCode = checker(
  Type.Union([Type.Record(Type.String(), PackageShape), Type.Null()]),
);

export const isBatch = checker(
  Type.Object({ subscription: text, events: Type.Array(Type.Object({ type: text })) }),
);
export const isPartial = checker(
  Type.Object({ partitions: Type.Array(count), value: Type.Unknown() }),
);
export const isLocated = checker(
  Type.Object({ partitions: Type.Array(count), value: Type.Union([run, Type.Null()]) }),
);

/** Treats a malformed reply like no reply. */
export const checkedReply = <T>(
  from: NodeId,
  reply: Result<T>,
  check: (value: unknown) => Checked<unknown>,
): Result<T> =>
  !reply.ok || check(reply.value).ok
    ? reply
    : failure('NODE_AWAY', { reason: `${from} sent a malformed reply` });
