import Type from 'typebox';
import { GUARD_POINTS } from './guards.ts';

const GUARDS_MAX = 20;

const name = Type.String({
  minLength: 1,
  maxLength: 200,
  description: 'The skill or tool that decides.',
});

/** The schema of a list of guards. */
export const GuardsSchema = Type.Array(
  Type.Union([
    name,
    Type.Object(
      {
        name,
        on: Type.Optional(
          Type.Array(Type.Enum(GUARD_POINTS), {
            minItems: 1,
            description: 'What it inspects; default: everything.',
          }),
        ),
        options: Type.Optional(Type.Unknown({ description: 'Is passed to it as `options`.' })),
        wholeAnswer: Type.Optional(
          Type.Boolean({
            description: 'It sees a streamed answer whole, and not sentence by sentence.',
          }),
        ),
      },
      { additionalProperties: false },
    ),
  ]),
  {
    maxItems: GUARDS_MAX,
    description: 'The guards that inspect what reaches or leaves a model, in this order.',
  },
);
