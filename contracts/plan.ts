/** Plans: the file a user writes. Steps form a graph by `needs` and by references to earlier outputs. */

import Type, { type Static } from 'typebox';
import { GrantSchema } from './ceiling.ts';
import { closed } from './check.ts';
import { LIMITS } from './limits.ts';
import { LABEL } from './settings.ts';

export const RetrySchema = Type.Object(
  {
    attempts: Type.Integer({
      minimum: 1,
      maximum: LIMITS.retryAttempts,
      description: 'Tries in all.',
    }),
    minMs: Type.Optional(
      Type.Integer({ minimum: 0, maximum: 60_000, description: 'First delay; default 100.' }),
    ),
    maxMs: Type.Optional(
      Type.Integer({ minimum: 0, maximum: 600_000, description: 'Longest delay; default 5,000.' }),
    ),
    jitterRatio: Type.Optional(
      Type.Number({ minimum: 0, maximum: 1, description: 'Default 0.2.' }),
    ),
  },
  closed,
);

/** What takes a step back. */
export const UndoSchema = Type.Object(
  {
    skill: Type.String({ minLength: 1, maxLength: 200, description: 'As of a step.' }),
    input: Type.Optional(
      Type.Unsafe<unknown>({
        description:
          'With forEach there is one call for each that was done, and ${steps.ID} is what that one gave.',
      }),
    ),
    retry: Type.Optional(RetrySchema),
    always: Type.Optional(
      Type.Boolean({
        description:
          'Also after a call that failed when it had reached outside, of which nobody knows what it did: then ${steps.ID} is null.',
      }),
    ),
  },
  { ...closed, description: 'Done when the run fails later, or is cancelled.' },
);

const executions = (description: string) =>
  Type.Optional(Type.Integer({ minimum: 2, maximum: LIMITS.verifyReplicas, description }));

export const VerifySchema = Type.Object(
  {
    replicas: executions('Executions in all.'),
    quorum: executions('How many must agree.'),
    confidence: Type.Optional(
      Type.Number({
        exclusiveMinimum: 0,
        maximum: 1,
        description:
          'Instead of both: the chance that a wrong answer of another node is caught before it is used.',
      }),
    ),
  },
  closed,
);

export const ForEachSchema = Type.Object(
  {
    items: Type.Unsafe<unknown>({
      description: 'An array, or a reference to one; the step runs once for each as ${item}.',
    }),
    chunkBytes: Type.Optional(
      Type.Integer({
        minimum: 1_024,
        maximum: LIMITS.skillIoBytesMax,
        description:
          'Items are files: read in pieces of at most this many bytes, cut at line ends.',
      }),
    ),
    encoding: Type.Optional(
      Type.Literal('base64', {
        description: 'Items are files, each whole: its bytes are in `data`. For what is no text.',
      }),
    ),
    inFlight: Type.Optional(
      Type.Integer({
        minimum: 1,
        maximum: 256,
        description: `At once; default ${LIMITS.fanOutInFlight}.`,
      }),
    ),
  },
  closed,
);

const LABELS_MAX = 32;

/** No reference: where a step goes is the plan's word, not that of its input. */
const label = { pattern: `^${LABEL}$`, takes: 'letters, digits and ". _ / -"' };
const labels = (description: string) =>
  Type.Optional(
    Type.Record(Type.String({ maxLength: 64 }), Type.String(label), {
      maxProperties: LABELS_MAX,
      description,
    }),
  );
/** What an operator calls another cluster. */
export const PEER_NAME = '[a-z][a-z0-9-]{0,31}';
const peer = Type.String({
  pattern: `^${PEER_NAME}$`,
  takes: 'the name of a peer in peers.yaml',
  description: 'Another cluster does it.',
});
export const StepPlaceSchema = Type.Object(
  {
    labels: labels('Only nodes that have all of these labels.'),
    elsewhere: Type.Optional(
      Type.Boolean({ description: 'On another node than the one that carries out the run.' }),
    ),
    peer: Type.Optional(peer),
    plan: Type.Optional(
      Type.Unsafe<object>({
        type: 'object',
        description: 'What the peer runs for the step. Skein writes it, of a plan that goes there.',
      }),
    ),
  },
  closed,
);

/** What calls use up. */
const SPENDING = {
  cpuMs: Type.Optional(Type.Integer({ minimum: 1, description: 'Verification included.' })),
  attempts: Type.Optional(
    Type.Integer({ minimum: 1, description: 'Executions of skills, retries included.' }),
  ),
  egressBytes: Type.Optional(Type.Integer({ minimum: 0, description: 'To and from the network.' })),
  tokens: Type.Optional(
    Type.Integer({ minimum: 0, description: 'Of language models, read and written.' }),
  ),
  cost: Type.Optional(
    Type.Number({
      exclusiveMinimum: 0,
      description: 'Money for language models, in the currency of their prices.',
    }),
  ),
};

/** A skill that the skill of a step may use. */
export const ToolSchema = Type.Union([
  Type.String({ minLength: 1, maxLength: 200 }),
  Type.Object(
    {
      skill: Type.String({ minLength: 1, maxLength: 200, description: 'As of a step.' }),
      name: Type.Optional(
        Type.String({
          pattern: '^[A-Za-z0-9_-]{1,64}$',
          examples: ['tell_customer'],
          description: 'What it is called there; default: the name of the skill.',
        }),
      ),
      description: Type.Optional(
        Type.String({ maxLength: 2_000, description: 'Default: that of the skill.' }),
      ),
      input: Type.Optional(
        Type.Record(Type.String(), Type.Unsafe<unknown>({}), {
          description:
            'Parts of its input that the plan settles: whoever uses it neither sees nor changes them.',
        }),
      ),
    },
    closed,
  ),
]);

/** What a step may say. */
export const StepSchema = Type.Object(
  {
    id: Type.String({ pattern: '^[A-Za-z][A-Za-z0-9_-]{0,63}$', examples: ['fetch-page'] }),
    skill: Type.String({
      minLength: 1,
      maxLength: 200,
      description: '`name`, `name@range`, a folder or a plan file.',
    }),
    needs: Type.Optional(Type.Array(Type.String(), { maxItems: LIMITS.planSteps })),
    when: Type.Optional(
      Type.String({
        minLength: 1,
        description:
          'Whether it is done at all: `steps.fetch.price > 10`. Else its output is null.',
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
          'Skills that the skill of this step may use: it says which, and is asked again with what they gave.',
      }),
    ),
    turns: Type.Optional(
      Type.Integer({
        minimum: 1,
        maximum: LIMITS.turns,
        description: 'With tools: how often its skill is asked at most; default 20.',
      }),
    ),
    mayFail: Type.Optional(
      Type.Boolean({
        description:
          'A call that fails for good gives `{ error: { code, message } }`, and the run goes on.',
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
        description: 'For one attempt, verification apart.',
      }),
    ),
    budget: Type.Optional(
      Type.Object(SPENDING, {
        ...closed,
        description: 'Of what the run may spend, for this step.',
      }),
    ),
  },
  closed,
);

export const BudgetSchema = Type.Object(
  {
    wallMs: Type.Optional(Type.Integer({ minimum: 1, maximum: LIMITS.runWallMs })),
    ...SPENDING,
    whenSpent: Type.Optional(
      Type.Union([Type.Literal('fail'), Type.Literal('pause')], {
        description: 'Pause: the run stands still, and `skein runs resume` gives it as much again.',
      }),
    ),
  },
  closed,
);

/** What a plan may say. */
export const PlanSchema = Type.Object(
  {
    plan: Type.String({ minLength: 1, maxLength: 200, description: 'What the plan is called.' }),
    description: Type.Optional(Type.String({ maxLength: 2_000 })),
    labels: labels('What its runs can be found by.'),
    input: Type.Optional(
      Type.Unsafe<unknown>({
        description: 'Default input; what the caller gives is laid over it.',
      }),
    ),
    grants: Type.Optional(
      Type.Object(GrantSchema.properties, {
        ...closed,
        description: 'What the person who runs the plan lets its skills have. Default: log only.',
      }),
    ),
    steps: Type.Array(StepSchema, { minItems: 1, maxItems: LIMITS.planSteps }),
    output: Type.Optional(
      Type.Unsafe<unknown>({
        description: 'The value of the run; default: the last step’s output.',
      }),
    ),
    budget: Type.Optional(BudgetSchema),
    place: Type.Optional(Type.Object({ peer }, closed)),
  },
  { ...closed, $id: 'https://skein.dev/schemas/plan.json', title: 'Skein plan' },
);

/** Steps that wait for each other, as data. */
export type Plan = Static<typeof PlanSchema>;
/** One part of a plan: a skill and its input. */
export type Step = Static<typeof StepSchema>;
/** On which nodes a step may be done. */
export type StepPlace = Static<typeof StepPlaceSchema>;
/** How often a call is tried, and with which delays. */
export type Retry = Static<typeof RetrySchema>;
/** How many do a step again, and how many have to agree. */
export type Verify = Required<Omit<Static<typeof VerifySchema>, 'confidence'>>;
/** What a run may spend. */
export type Budget = Static<typeof BudgetSchema>;
