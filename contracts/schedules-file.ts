/** When plans are to run by themselves: a file of an operator's, by name. */

import Type, { type Static } from 'typebox';
import { closed } from './check.ts';
import { PlanSchema } from './plan.ts';
import { timeSpan } from './settings.ts';

/** One plan, or one skill, and its times. */
export const ScheduleSchema = Type.Object(
  {
    cron: Type.String({
      minLength: 1,
      maxLength: 200,
      examples: ['0 2 * * *'],
      description:
        'Minute, hour, day of the month, month, day of the week; or seconds before them.',
    }),
    timeZone: Type.Optional(
      Type.String({ maxLength: 64, description: 'Such as Europe/Vienna. Default UTC.' }),
    ),
    plan: Type.Optional(
      Type.String({ minLength: 1, description: 'A file; relative names begin beside this one.' }),
    ),
    skill: Type.Optional(
      Type.String({ minLength: 1, maxLength: 200, description: 'Or one skill.' }),
    ),
    input: Type.Optional(Type.Unknown()),
    labels: PlanSchema.properties.labels,
    overlap: Type.Optional(
      Type.Union([Type.Literal('skip'), Type.Literal('wait'), Type.Literal('allow')], {
        description: 'While the run before is not over. Default skip.',
      }),
    ),
    catchUp: Type.Optional(
      Type.Unsafe<string>({
        ...timeSpan.schema,
        description:
          'A run that was missed, since no node was there, begins up to so much later. Default: none does.',
      }),
    ),
  },
  closed,
);

/** The schedules of a node, or of a cluster whose nodes all have the file. */
export const SchedulesFileSchema = Type.Record(
  Type.String({ pattern: '^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$' }),
  ScheduleSchema,
  {
    ...closed,
    maxProperties: 1_000,
    $id: 'https://skein.dev/schemas/schedules.json',
    title: 'Schedules',
  },
);
export type SchedulesFile = Static<typeof SchedulesFileSchema>;
