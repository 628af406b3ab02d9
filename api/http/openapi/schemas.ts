/** The named schemas of the OpenAPI document: the problem document and the events. */

import Type from 'typebox';
import { runEventSchemas } from '../run-events.ts';
import { ThrownValueSchema } from '../run-views.ts';
import { schemaRef } from './parts.ts';

const position = Type.Optional(
  Type.Integer({ description: 'For CODE_INVALID. Counts from 1, in the source.' }),
);
const Problem = Type.Object({
  type: Type.String({ format: 'uri' }),
  title: Type.String(),
  status: Type.Integer(),
  code: Type.String({ description: 'An error code from docs/reference/errors.md.' }),
  detail: Type.String(),
  retryable: Type.Boolean({ description: 'Whether a retry can succeed.' }),
  run: Type.Optional(
    Type.String({ description: 'The run that the request has, or may have, started or changed.' }),
  ),
  correlationId: Type.Optional(
    Type.String({
      description: 'For an actor call, the ID that finds its trace and its log lines.',
    }),
  ),
  thrownValue: ThrownValueSchema,
  thrown: Type.Optional(
    Type.Object(
      { name: Type.String(), message: Type.String(), code: Type.Optional(Type.String()) },
      {
        description:
          'For WORKFLOW_THREW, the error that the handler of an update or a query threw.',
      },
    ),
  ),
  last: Type.Optional(
    Type.Integer({ description: "For EVENTS_EXPIRED, the sequence of the actor's latest event." }),
  ),
  error: Type.Optional(
    Type.Object(
      { message: Type.String(), type: Type.String(), code: Type.String(), param: Type.Null() },
      { description: 'On the OpenAI-compatible routes, the error in the format of OpenAI.' },
    ),
  ),
  file: Type.Optional(
    Type.String({ description: 'For SKILL_BUILD_FAILED, the file that `line` is in.' }),
  ),
  line: position,
  column: position,
  problems: Type.Optional(
    Type.Array(Type.Object({ message: Type.String(), line: position, column: position }), {
      description:
        'For CODE_INVALID, the mistakes in the code. `line` and `column` are those of the first.',
    }),
  ),
});

const SUBSCRIPTION_MESSAGES = {
  ActorEvent: Type.Object(
    {
      sequence: Type.Integer({ minimum: 1 }),
      type: Type.String({ description: 'One of the events that the actor declares.' }),
      payload: Type.Unknown({ description: 'The actor declares its schema.' }),
      atMs: Type.Number({ description: 'When it was published, in Unix milliseconds.' }),
    },
    { description: 'An event that an actor published. As a server-sent event it has no name.' },
  ),
  SubscriptionHeartbeat: Type.Object(
    {
      after: Type.Integer({ minimum: 0, description: 'The position to resume from.' }),
      last: Type.Optional(
        Type.Integer({
          description: "In the first heartbeat of a run's stream, the run's latest sequence.",
        }),
      ),
    },
    { description: 'The server-sent event `heartbeat`.' },
  ),
  SubscriptionProblem: Type.Object(
    { error: Type.Unsafe(schemaRef('Problem')) },
    { description: 'The server-sent event `problem`, which ends the subscription.' },
  ),
};

const STREAM_MESSAGES = {
  StreamEvent: Type.Object(
    {
      sequence: Type.Integer({ minimum: 1 }),
      type: Type.Enum(['item', 'text', 'abandoned']),
      payload: Type.Unknown({
        description:
          "The emitted value, a model's text, or `{ from }`: the first void sequence of this step and call.",
      }),
      atMs: Type.Number({ description: 'When it was recorded, in Unix milliseconds.' }),
      step: Type.Optional(Type.String({ description: "Absent for the workflow's own code." })),
      call: Type.Optional(Type.Integer()),
      attempt: Type.Optional(Type.Integer()),
    },
    { description: "An event of a run's stream. As a server-sent event it has no name." },
  ),
  StreamEnd: Type.Object(
    {
      end: Type.Object({
        ok: Type.Boolean({ description: 'Whether the run succeeded.' }),
        error: Type.Optional(
          Type.Object({
            code: Type.String(),
            detail: Type.String(),
            thrownValue: ThrownValueSchema,
          }),
        ),
      }),
    },
    { description: 'The server-sent event `end`: the run has finished.' },
  ),
};

/** `run.started` becomes `RunStartedEvent`. */
const nameOf = (type: string): string =>
  `${type.replace(/(?:^|\.)(\w)/g, (_, first: string) => first.toUpperCase())}Event`;

/** Returns the document's `components.schemas`. */
export function namedSchemas(): Readonly<Record<string, object>> {
  const events = [...runEventSchemas()];
  const mapping = Object.fromEntries(events.map(([type]) => [type, schemaRef(nameOf(type)).$ref]));
  return {
    Problem,
    RunEvent: {
      description: 'An event of a run. Later releases add types, so ignore those that are unknown.',
      oneOf: Object.values(mapping).map(($ref) => ({ $ref })),
      discriminator: { propertyName: 'type', mapping },
    },
    ...Object.fromEntries(events.map(([type, schema]) => [nameOf(type), schema])),
    SubscriptionMessage: {
      description: 'A message to the subscriber of an actor, on either transport.',
      oneOf: Object.keys(SUBSCRIPTION_MESSAGES).map(schemaRef),
    },
    ...SUBSCRIPTION_MESSAGES,
    StreamMessage: {
      description: "A message to the reader of a run's stream, on either transport.",
      oneOf: ['StreamEvent', 'StreamEnd', 'SubscriptionHeartbeat', 'SubscriptionProblem'].map(
        schemaRef,
      ),
    },
    ...STREAM_MESSAGES,
  };
}
