/** What a plan would come to, as programs and people are told it before anything is done. */
import Type, { type Static } from 'typebox';
import { closed, type Plan } from '../../contracts/index.ts';
import type { Forecast } from '../../runtime/index.ts';

const text = Type.String();
const texts = Type.Array(text);
const span = Type.Array(Type.Number(), {
  minItems: 2,
  maxItems: 2,
  examples: [[120, 340]],
  description: 'The least and the most.',
});
const spanOrNull = Type.Union([span, Type.Null()]);

export const PlanTextSchema = Type.Object(
  {
    text: Type.String({
      minLength: 1,
      maxLength: 1_000_000,
      description: 'Of a plan file: YAML or JSON.',
      examples: ['plan: greet\nsteps:\n  - { id: a, skill: hello, input: { name: Ada } }\n'],
    }),
    input: Type.Optional(Type.Unknown({ description: 'Any JSON.' })),
  },
  closed,
);

export const ForecastSchema = Type.Object(
  {
    plan: Type.Unknown({ description: 'As it was read; it can be run so.' }),
    steps: Type.Array(
      Type.Object(
        {
          step: text,
          skill: text,
          needs: texts,
          elapsedMs: spanOrNull,
          calls: Type.Union([Type.Integer(), Type.Null()]),
          asks: Type.Array(
            Type.Object(
              {
                call: text,
                verdict: Type.String({
                  description: 'allowed, asks (people), depends or denied',
                  examples: ['allowed'],
                }),
                why: texts,
              },
              closed,
            ),
          ),
        },
        closed,
      ),
    ),
    runs: Type.Integer({
      description: 'Earlier runs that the figures go by; 0: limits of skills.',
    }),
    elapsedMs: spanOrNull,
    tokens: spanOrNull,
    cost: spanOrNull,
    problems: Type.Array(text, { description: 'What is too small, or may be missing.' }),
  },
  closed,
);
/** What a plan would come to. */
export type ForecastView = Static<typeof ForecastSchema>;

const pair = (given: readonly [number, number] | null | undefined) =>
  given ? ([given[0], given[1]] as [number, number]) : null;

export const forecastOf = (plan: Plan, told: Forecast): ForecastView => ({
  plan,
  steps: told.steps.map(({ step, skill, needs, calls, elapsedMs, asks }) => ({
    step,
    skill,
    needs: [...needs],
    calls,
    elapsedMs: pair(elapsedMs),
    asks: asks.map(({ call, verdict, why }) => ({ call, verdict, why: [...why] })),
  })),
  runs: told.runs,
  elapsedMs: pair(told.expected.wallMs),
  tokens: pair(told.expected.tokens),
  cost: pair(told.expected.cost),
  problems: [
    ...told.risks.map(({ step, reference }) => `${step} reads ${reference}, which may be left out`),
    ...told.short.map(
      ({ figure, most, isCertain }) =>
        `its budget of ${most} ${figure} ${isCertain ? 'is' : 'may be'} too small`,
    ),
  ],
});
