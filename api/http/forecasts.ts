/** The forecast of a plan, as the HTTP API presents it. */
import Type, { type Static } from 'typebox';
import { closed, type Plan } from '../../contracts/index.ts';
import type { Forecast } from '../../runtime/index.ts';

const text = Type.String();
const texts = Type.Array(text);
const span = Type.Array(Type.Number(), {
  minItems: 2,
  maxItems: 2,
  examples: [[120, 340]],
  description: 'The minimum and the maximum.',
});
const spanOrNull = Type.Union([span, Type.Null()]);

const percentiles = Type.Optional(
  Type.Object(
    {
      p50: Type.Number(),
      p95: Type.Union([Type.Number(), Type.Null()], {
        description: 'Null for fewer than 19 runs.',
      }),
      runs: Type.Integer({ description: 'The number of runs behind the two values.' }),
    },
    closed,
  ),
);
const total = Type.Optional(Type.Number());

export const PlanTextSchema = Type.Object(
  {
    text: Type.String({
      minLength: 1,
      maxLength: 1_000_000,
      description: 'The contents of a plan file, in YAML or JSON.',
      examples: ['plan: greet\nsteps:\n  - { id: a, skill: hello, input: { name: Ada } }\n'],
    }),
    input: Type.Optional(Type.Unknown({ description: 'Any JSON.' })),
  },
  closed,
);

export const ForecastSchema = Type.Object(
  {
    plan: Type.Unknown({ description: 'The parsed plan, which can be submitted as a run.' }),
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
                  description: '`allowed`, `asks` (needs approval), `depends` or `denied`.',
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
      description:
        'The number of earlier runs behind the estimates. If 0, they come from the limits of the skills.',
    }),
    elapsedMs: spanOrNull,
    tokens: spanOrNull,
    cost: spanOrNull,
    percentiles: Type.Optional(
      Type.Object(
        { elapsedMs: percentiles, tokens: percentiles, cost: percentiles },
        { ...closed, description: 'Absent without earlier runs.' },
      ),
    ),
    stated: Type.Optional(
      Type.Object(
        { amount: total, tokens: total, wallMs: total, uncounted: texts },
        {
          ...closed,
          description:
            'The totals of the costs that manifests state. `uncounted` lists steps with an unknown number of calls.',
        },
      ),
    ),
    problems: Type.Array(text, {
      description: 'Budgets that are too small, and values that may be missing.',
    }),
  },
  closed,
);
/** The estimated duration, cost and permissions of a plan. */
export type ForecastView = Static<typeof ForecastSchema>;

const pair = (given: readonly [number, number] | null | undefined) =>
  given ? ([given[0], given[1]] as [number, number]) : null;

export const forecastOf = (plan: Plan, forecast: Forecast): ForecastView => ({
  plan,
  steps: forecast.steps.map(({ step, skill, needs, calls, elapsedMs, asks }) => ({
    step,
    skill,
    needs: [...needs],
    calls,
    elapsedMs: pair(elapsedMs),
    asks: asks.map(({ call, verdict, why }) => ({ call, verdict, why: [...why] })),
  })),
  runs: forecast.runs,
  elapsedMs: pair(forecast.expected.wallMs),
  tokens: pair(forecast.expected.tokens),
  cost: pair(forecast.expected.cost),
  ...(forecast.percentiles && {
    percentiles: {
      elapsedMs: forecast.percentiles.wallMs,
      tokens: forecast.percentiles.tokens,
      cost: forecast.percentiles.cost,
    },
  }),
  ...(forecast.stated && {
    stated: { ...forecast.stated, uncounted: [...forecast.stated.uncounted] },
  }),
  problems: [
    ...forecast.risks.map(
      ({ step, reference }) => `${step} reads ${reference}, which may be missing`,
    ),
    ...forecast.short.map(
      ({ figure, most, isCertain }) =>
        `the budget of ${most} ${figure} ${isCertain ? 'is' : 'may be'} too small`,
    ),
  ],
});
