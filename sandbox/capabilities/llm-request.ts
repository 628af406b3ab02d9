/** The arguments of the `llm` capability. `skill.ts` documents their fields. */
import Type from 'typebox';
import { closed, LIMITS } from '../../contracts/index.ts';

const name = Type.String({ pattern: '^[A-Za-z0-9_-]{1,64}$' });
/** Some gateways put a whole signature into an ID. */
const id = Type.String({ minLength: 1 });
const model = Type.String({ minLength: 1, maxLength: 64 });
const text = Type.Optional(Type.String());
const flag = Type.Optional(Type.Boolean());
const anyObject = Type.Optional(Type.Object({}));
const penalty = Type.Optional(Type.Number({ minimum: -2, maximum: 2 }));
const timeoutMs = Type.Optional(Type.Integer({ minimum: 1, maximum: LIMITS.skillWallMsMax }));

const CallSchema = Type.Object(
  {
    id,
    tool: name,
    input: Type.Unknown(),
    providerData: Type.Optional(
      Type.Object({ model, message: anyObject, call: anyObject, arguments: text }, closed),
    ),
  },
  closed,
);
const MessageSchema = Type.Union([
  Type.Object({ role: Type.Enum(['system', 'user']), content: Type.String(), name: text }, closed),
  Type.Object(
    {
      role: Type.Literal('assistant'),
      content: Type.String(),
      name: text,
      calls: Type.Optional(Type.Array(CallSchema, { maxItems: LIMITS.modelTools })),
    },
    closed,
  ),
  Type.Object({ role: Type.Literal('tool'), call: id, content: Type.String() }, closed),
]);
const ToolSchema = Type.Object(
  {
    name,
    description: Type.String(),
    input: Type.Object({ type: Type.Literal('object') }),
    strict: flag,
  },
  closed,
);
const ResponseFormatSchema = Type.Object(
  { type: Type.Literal('json'), schema: anyObject, name: text, description: text, strict: flag },
  closed,
);
/** None of these changes the price of a call, so budgets still hold. */
const OpenAiFieldsSchema = Type.Object(
  {
    store: flag,
    metadata: Type.Optional(Type.Record(Type.String(), Type.String())),
    verbosity: text,
    prompt_cache_key: text,
    prompt_cache_retention: text,
    safety_identifier: text,
    top_k: Type.Optional(Type.Integer()),
    min_p: Type.Optional(Type.Number()),
    repetition_penalty: Type.Optional(Type.Number()),
  },
  closed,
);

export const CompletionSchema = Type.Object(
  {
    model,
    messages: Type.Array(MessageSchema, { minItems: 1, maxItems: 4_000 }),
    tools: Type.Optional(Type.Array(ToolSchema, { maxItems: LIMITS.modelTools })),
    mayCall: flag,
    mustCall: Type.Optional(Type.Union([Type.Boolean(), name])),
    parallelCalls: flag,
    maxTokens: Type.Optional(Type.Integer({ minimum: 1, maximum: 1_000_000 })),
    temperature: Type.Optional(Type.Number({ minimum: 0, maximum: 2 })),
    topP: Type.Optional(Type.Number({ minimum: 0, maximum: 1 })),
    frequencyPenalty: penalty,
    presencePenalty: penalty,
    seed: Type.Optional(Type.Integer()),
    stop: Type.Optional(Type.Array(Type.String())),
    reasoningEffort: Type.Optional(
      Type.Enum(['none', 'minimal', 'low', 'medium', 'high', 'xhigh', 'max']),
    ),
    responseFormat: Type.Optional(ResponseFormatSchema),
    user: text,
    openai: Type.Optional(OpenAiFieldsSchema),
    acceptIncomplete: flag,
    stream: flag,
    timeoutMs,
  },
  closed,
);

export const EmbeddingSchema = Type.Object(
  {
    model,
    texts: Type.Array(Type.String({ minLength: 1 }), { minItems: 1, maxItems: 100 }),
    dimensions: Type.Optional(Type.Integer({ minimum: 1, maximum: 10_000 })),
    user: text,
    timeoutMs,
  },
  closed,
);
