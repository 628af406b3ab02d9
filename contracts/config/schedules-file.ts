/** The file given by `--schedules`: named cron schedules that start runs. */

import Type, { type Static } from 'typebox';
import { PlanSchema } from '../runs/plan.ts';
import { closed } from '../validation/check.ts';
import { timeSpan } from './settings.ts';

/** A schedule for one workflow, plan or skill. */
export const ScheduleSchema = Type.Object(
  {
    cron: Type.String({
      minLength: 1,
      maxLength: 200,
      examples: ['0 2 * * *'],
      description:
        'A cron expression: minute, hour, day of the month, month and day of the week, optionally preceded by seconds.',
    }),
    timeZone: Type.Optional(
      Type.String({
        maxLength: 64,
        description: 'An IANA time zone such as Europe/Vienna. Default UTC.',
      }),
    ),
    workflow: Type.Optional(
      Type.String({
        minLength: 1,
        description: 'The name of a workflow, or the path of its file, relative to this file.',
      }),
    ),
    plan: Type.Optional(
      Type.String({ minLength: 1, description: 'Path of the plan file, relative to this file.' }),
    ),
    skill: Type.Optional(
      Type.String({
        minLength: 1,
        maxLength: 200,
        description: 'A single skill to run.',
      }),
    ),
    input: Type.Optional(Type.Unknown()),
    labels: PlanSchema.properties.labels,
    overlap: Type.Optional(
      Type.Union([Type.Literal('skip'), Type.Literal('wait'), Type.Literal('allow')], {
        description: 'What to do if the previous run has not finished. Default skip.',
      }),
    ),
    catchUp: Type.Optional(
      Type.Unsafe<string>({
        ...timeSpan.schema,
        description:
          'Start a run that was missed while no node was running, if it is at most this late. Default: missed runs are skipped.',
      }),
    ),
    jitter: Type.Optional(
      Type.Unsafe<string>({
        ...timeSpan.schema,
        description:
          'Delay the runs by a fixed part of this time, which differs between schedules, so that equal schedules do not start together.',
      }),
    ),
  },
  closed,
);

/** The schedules of a node, or of a cluster in which every node has the same file. */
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
