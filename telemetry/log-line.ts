/** The format of JSON log lines. The lines of a request carry its `correlationId`. */
import Type, { type Static } from 'typebox';

/** The schema of a JSON log line. */
export const LogLineSchema = Type.Object(
  {
    level: Type.Union([
      Type.Literal('debug'),
      Type.Literal('info'),
      Type.Literal('warn'),
      Type.Literal('error'),
    ]),
    time: Type.String({ pattern: '^\\d{4}-\\d{2}-\\d{2}T\\d{2}:\\d{2}:\\d{2}\\.\\d{3}Z$' }),
    message: Type.String({
      minLength: 1,
      description: 'A human-readable description of the event.',
    }),
    node: Type.String({ pattern: '^(n-|supervisor$)' }),
    thread: Type.String({ minLength: 1 }),
    correlationId: Type.Optional(
      Type.String({
        pattern: '^[0-9a-f]{32}$',
        description: 'The request that the line belongs to.',
      }),
    ),
    traceId: Type.Optional(
      Type.String({
        pattern: '^[0-9a-f]{32}$',
        description: 'The ID of the trace, if it differs from the correlation ID.',
      }),
    ),
    actor: Type.Optional(Type.String({ pattern: '^skein://' })),
    skill: Type.Optional(Type.String()),
  },
  {
    $id: 'https://skein.dev/schemas/log-line.json',
    title: 'Skein log line',
    additionalProperties: true,
  },
);
/** One JSON log line. */
export type LogLine = Static<typeof LogLineSchema>;
