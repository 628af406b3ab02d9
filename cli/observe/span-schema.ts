/** Validates the spans that `skein trace -` reads from standard input. */
import Type from 'typebox';
import { checker } from '../../contracts/index.ts';

export const checkSpans = checker(
  Type.Array(
    Type.Object({
      traceId: Type.String(),
      spanId: Type.String(),
      parentSpanId: Type.Union([Type.String(), Type.Null()]),
      name: Type.String(),
      startMs: Type.Number(),
      endMs: Type.Number(),
      thread: Type.String(),
      attributes: Type.Record(
        Type.String(),
        Type.Union([Type.String(), Type.Number(), Type.Boolean()]),
      ),
      error: Type.Union([Type.String(), Type.Null()]),
    }),
  ),
);
