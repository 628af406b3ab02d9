/** The operations that report what tenants have used. */
import Type, { type Static } from 'typebox';
import { closed } from '../../contracts/index.ts';
import { type Operation, operation } from './operation.ts';
import { NextPageSchema } from './triggers.ts';

const amount = (description: string) => Type.Number({ minimum: 0, description });
const meters = {
  runs: amount('The runs started, including scripts, children and continuations.'),
  calls: amount('The attempts of the calls that runs have made.'),
  actorCalls: amount('The messages and reminders that durable actors have handled.'),
  cpuMs: amount('The CPU time of workflows, scripts, skills and actors in the sandbox.'),
  egressBytes: amount('The network traffic of that code.'),
  tokens: amount('The input and output tokens of language models.'),
  cost: amount('The cost of the language models that have a price.'),
};
const day = Type.String({ format: 'date' });
const TenantUsageSchema = Type.Object(
  {
    tenant: Type.String(),
    from: day,
    to: day,
    ...meters,
    storedBytes: amount('What the tenant has stored now, whatever the period.'),
    days: Type.Array(Type.Object({ day, ...meters }, closed), {
      description: 'The days with any usage.',
    }),
  },
  closed,
);
/** What a tenant has used in a period. */
export type TenantUsage = Static<typeof TenantUsageSchema>;

const text = (description: string) => Type.Optional(Type.String({ maxLength: 64, description }));
const period = {
  from: text('The first day in UTC, such as 2027-01-01. Default: the first of the month.'),
  to: text('The first day after the period. Default: tomorrow.'),
};

export const USAGE_OPERATIONS: readonly Operation[] = [
  operation('getUsage', {
    method: 'GET',
    path: '/v1/usage',
    role: 'reader',
    status: 200,
    summary: 'Returns what the tenant has used in a period, in total and by day.',
    isCostly: true,
    query: Type.Object(period, closed),
    answer: TenantUsageSchema,
    handle: ({ node, caller, query }) =>
      node.post('/v1/usage', { ...query, tenant: caller.tenant }),
  }),
  operation('listUsage', {
    method: 'GET',
    path: '/v1/usage-by-tenant',
    role: 'admin',
    status: 200,
    summary: 'Returns the usage of every tenant that has ever had any, by name.',
    isCostly: true,
    query: Type.Object(
      {
        ...period,
        after: text('The `next` of the previous page.'),
        limit: Type.Optional(
          Type.Integer({ minimum: 1, maximum: 100, description: 'Default 25.' }),
        ),
      },
      closed,
    ),
    answer: Type.Object({ tenants: Type.Array(TenantUsageSchema), next: NextPageSchema }, closed),
    handle: ({ node, query }) => node.post('/v1/usage', query),
  }),
];
