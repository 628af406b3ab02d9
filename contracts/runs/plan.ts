/**
 * The schema of a plan, which is a declarative workflow. Steps form a graph through `needs` and
 * references to earlier outputs.
 */

import Type, { type Static } from 'typebox';
import { GrantSchema } from '../config/resource-limits.ts';
import { LABEL } from '../config/settings.ts';
import { LIMITS } from '../limits.ts';
import { GuardsSchema } from '../skills/guard-schema.ts';
import { closed } from '../validation/check.ts';
import { BudgetSchema, SPENDING } from './budget.ts';
import { CALLER_ID_LENGTH_MAX } from './caller-id.ts';

export const RetrySchema = Type.Object(
  {
    attempts: Type.Integer({
      minimum: 1,
      maximum: LIMITS.retryAttempts,
      description: 'Maximum number of attempts, including the first.',
    }),
    minMs: Type.Optional(
      Type.Integer({
        minimum: 0,
        maximum: 60_000,
        description: 'Delay before the first retry; default 100.',
      }),
    ),
    maxMs: Type.Optional(
      Type.Integer({
        minimum: 0,
        maximum: 600_000,
        description: 'Maximum delay between retries; default 5,000.',
      }),
    ),
    jitterRatio: Type.Optional(
      Type.Number({ minimum: 0, maximum: 1, description: 'Default 0.2.' }),
    ),
  },
  { ...closed, description: 'How often, and after which delays, a failed call is retried.' },
);

/** The compensation of a step. */
export const UndoSchema = Type.Object(
  {
    skill: Type.String({
      minLength: 1,
      maxLength: 200,
      description: 'The skill to run, written as in a step.',
    }),
    input: Type.Optional(
      Type.Unsafe<unknown>({
        description:
          'With forEach, the compensation runs once for each completed item, and ${steps.ID} is the output for that item.',
      }),
    ),
    retry: Type.Optional(RetrySchema),
    always: Type.Optional(
      Type.Boolean({
        description:
          'Also compensate a call that failed after it contacted an external system, so that its effect is unknown. ${steps.ID} is then null.',
      }),
    ),
  },
  { ...closed, description: 'Compensation that runs if the run later fails or is cancelled.' },
);

const executions = (description: string) =>
  Type.Optional(Type.Integer({ minimum: 2, maximum: LIMITS.verifyReplicas, description }));

export const VerifySchema = Type.Object(
  {
    replicas: executions('Total number of executions.'),
    quorum: executions('Number of executions that must agree.'),
    confidence: Type.Optional(
      Type.Number({
        exclusiveMinimum: 0,
        maximum: 1,
        description:
          'Alternative to replicas and quorum: the probability that a wrong result from another node is caught before it is used.',
      }),
    ),
    operators: executions(
      'Alternative for a step on workers: the number of operators whose workers each execute the call. The node decides if they do not all agree.',
    ),
  },
  { ...closed, description: 'Executes each call several times, and compares the results.' },
);

export const ForEachSchema = Type.Object(
  {
    items: Type.Unsafe<unknown>({
      description:
        'An array, or a reference to one. The step runs once for each element, which is available as ${item}.',
    }),
    chunkBytes: Type.Optional(
      Type.Integer({
        minimum: 1_024,
        maximum: LIMITS.skillIoBytesMax,
        description:
          'Treat the items as files, and read them in chunks of at most this many bytes, split at line ends.',
      }),
    ),
    encoding: Type.Optional(
      Type.Literal('base64', {
        description:
          'Treat the items as binary files, and pass each one whole, base64-encoded in `data`.',
      }),
    ),
    inFlight: Type.Optional(
      Type.Integer({
        minimum: 1,
        maximum: 256,
        description: `Maximum number of concurrent calls; default ${LIMITS.fanOutInFlight}.`,
      }),
    ),
  },
  { ...closed, description: 'Calls the skill once for each item of a list.' },
);

const LABELS_MAX = 32;

/** Labels cannot contain references, so that a run's input cannot control where a step executes. */
const label = { pattern: `^${LABEL}$`, takes: 'letters, digits and ". _ / -"' };
/** A run's label is a plain word, as a node's is, or any other text. */
const runLabel = Type.Unsafe<string>({
  anyOf: [Type.String({ maxLength: CALLER_ID_LENGTH_MAX }), Type.String(label)],
  takes: `a string of up to ${CALLER_ID_LENGTH_MAX} characters`,
});
const labels = (
  description: string,
  value: Type.TString | Type.TUnsafe<string> = Type.String(label),
) =>
  Type.Optional(
    Type.Record(Type.String({ maxLength: 64 }), value, {
      maxProperties: LABELS_MAX,
      description,
    }),
  );
/** The pattern of the name that an operator gives to a peer cluster. */
export const PEER_NAME = '[a-z][a-z0-9-]{0,31}';
const peer = Type.String({
  pattern: `^${PEER_NAME}$`,
  takes: 'the name of a peer cluster in peers.yaml',
  description: 'Run on this peer cluster.',
});
export const StepPlaceSchema = Type.Object(
  {
    labels: labels('Run only on nodes that have all of these labels.'),
    elsewhere: Type.Optional(
      Type.Boolean({ description: 'Run on a node other than the one that owns the run.' }),
    ),
    worker: Type.Optional(
      Type.Boolean({
        description:
          'Run on a worker, an untrusted machine outside the cluster. The skill must request no capabilities.',
      }),
    ),
    peer: Type.Optional(peer),
    plan: Type.Optional(
      Type.Unsafe<object>({
        type: 'object',
        description:
          'The plan that the peer cluster runs for this step. Skein fills this in when it forwards a plan.',
      }),
    ),
  },
  { ...closed, description: 'Where the step may run.' },
);

/** A skill that a step's skill may call as a tool. */
export const ToolSchema = Type.Union([
  Type.String({ minLength: 1, maxLength: 200 }),
  Type.Object(
    {
      skill: Type.String({
        minLength: 1,
        maxLength: 200,
        description: 'The skill to run, written as in a step.',
      }),
      name: Type.Optional(
        Type.String({
          pattern: '^[A-Za-z0-9_-]{1,64}$',
          examples: ['tell_customer'],
          description: 'The tool name that the calling skill sees; default: the name of the skill.',
        }),
      ),
      description: Type.Optional(
        Type.String({ maxLength: 2_000, description: 'Default: the description of the skill.' }),
      ),
      input: Type.Optional(
        Type.Record(Type.String(), Type.Unsafe<unknown>({}), {
          description:
            'Input fields that the plan fixes. The calling skill can neither see nor change them.',
        }),
      ),
    },
    closed,
  ),
]);

/** The schema of a step. */
export const StepSchema = Type.Object(
  {
    id: Type.String({
      pattern: '^[A-Za-z][A-Za-z0-9_-]{0,63}$',
      examples: ['fetch-page'],
      description: 'Unique in the plan. ${steps.ID} refers to the step’s output.',
    }),
    skill: Type.String({
      minLength: 1,
      maxLength: 200,
      description: '`name`, `name@range`, a folder or a plan file.',
    }),
    needs: Type.Optional(
      Type.Array(Type.String(), {
        maxItems: LIMITS.planSteps,
        description: 'The steps that must finish first, besides those that it refers to.',
      }),
    ),
    when: Type.Optional(
      Type.String({
        minLength: 1,
        description:
          'A condition such as `steps.fetch.price > 10`. If it is false, the step is skipped and its output is null.',
        examples: ['input.region == "eu"'],
      }),
    ),
    input: Type.Optional(
      Type.Unsafe<unknown>({ description: 'Any value; ${…} refers to other values.' }),
    ),
    forEach: Type.Optional(ForEachSchema),
    tools: Type.Optional(
      Type.Array(ToolSchema, {
        minItems: 1,
        maxItems: LIMITS.tools,
        description:
          'Skills that this step’s skill may call as tools. It returns the calls that it wants, and is invoked again with their results.',
      }),
    ),
    turns: Type.Optional(
      Type.Integer({
        minimum: 1,
        maximum: LIMITS.turns,
        description:
          'With tools: the maximum number of times that the step’s skill is invoked; default 20.',
      }),
    ),
    mayFail: Type.Optional(
      Type.Boolean({
        description:
          'If a call still fails after its retries, its output is `{ error: { code, message } }` and the run continues.',
      }),
    ),
    retry: Type.Optional(RetrySchema),
    undo: Type.Optional(UndoSchema),
    verify: Type.Optional(VerifySchema),
    place: Type.Optional(StepPlaceSchema),
    timeoutMs: Type.Optional(
      Type.Integer({
        minimum: 1,
        maximum: LIMITS.runWallMs,
        description: 'Timeout of one attempt, excluding verification.',
      }),
    ),
    budget: Type.Optional(
      Type.Object(SPENDING, {
        ...closed,
        description: 'The part of the run’s budget that this step may spend.',
      }),
    ),
  },
  closed,
);

/** The schema of a plan. */
export const PlanSchema = Type.Object(
  {
    plan: Type.String({ minLength: 1, maxLength: 200, description: 'The name of the plan.' }),
    description: Type.Optional(Type.String({ maxLength: 2_000, description: 'What it does.' })),
    labels: labels('Labels for finding the runs of this plan.', runLabel),
    input: Type.Optional(
      Type.Unsafe<unknown>({
        description: 'Default input. The caller’s input overrides it.',
      }),
    ),
    grants: Type.Optional(
      Type.Object(GrantSchema.properties, {
        ...closed,
        description: 'The capabilities granted to the plan’s skills. Default: log only.',
      }),
    ),
    guards: Type.Optional(GuardsSchema),
    steps: Type.Array(StepSchema, {
      minItems: 1,
      maxItems: LIMITS.planSteps,
      description: 'Each step starts once the steps that it depends on have finished.',
    }),
    output: Type.Optional(
      Type.Unsafe<unknown>({
        description: 'The output of the run; default: the output of the last step.',
      }),
    ),
    budget: Type.Optional(BudgetSchema),
    place: Type.Optional(Type.Object({ peer }, { ...closed, description: 'Where the plan runs.' })),
  },
  { ...closed, $id: 'https://skein.dev/schemas/plan.json', title: 'Skein plan' },
);

/** A declarative workflow: a graph of steps, written as data. */
export type Plan = Static<typeof PlanSchema>;
/** One step of a plan: a skill and its input. */
export type Step = Static<typeof StepSchema>;
/** Placement constraints: the nodes on which a step may run. */
export type StepPlace = Static<typeof StepPlaceSchema>;
/** A retry policy: the number of attempts and the backoff between them. */
export type Retry = Static<typeof RetrySchema>;
/** A verification policy: how many times a step is executed, and how many results must agree. */
export type Verify = Required<Pick<Static<typeof VerifySchema>, 'replicas' | 'quorum'>>;
/** Limits on the resources that a run may spend. */
export type Budget = Static<typeof BudgetSchema>;
