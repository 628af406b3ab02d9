/** Validates the trace context that clients and other nodes pass along with a request. */
import Type from 'typebox';
import { STATE_LENGTH_MAX } from './trace-state.ts';

/** The schema of `TraceHeaders`. */
export const TraceHeadersSchema = Type.Object(
  {
    traceparent: Type.String({ pattern: '^00-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}$' }),
    tracestate: Type.Optional(Type.String({ pattern: '^[ -~]+$', maxLength: STATE_LENGTH_MAX })),
  },
  { additionalProperties: false },
);
