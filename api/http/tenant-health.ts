/** The operation of the HTTP API that ranks tenants by how their recent work has ended. */
import Type, { type Static } from 'typebox';
import { closed, failure, success } from '../../contracts/index.ts';
import type { ClusterTenantWork } from '../../runtime/index.ts';
import { hasRole } from './api-keys.ts';
import { type Operation, operation } from './operation.ts';

const TENANTS_MAX = 100;
const SPAN_MS = { least: 60_000, usual: 3_600_000, most: 30 * 86_400_000 };

const count = Type.Integer({ minimum: 0 });
const outcomes = (description: string) =>
  Type.Object({ succeeded: count, failed: count }, { ...closed, description });
const FIGURES = {
  runs: outcomes('Finished runs, without those that had invalid input or were stopped on purpose.'),
  turns: outcomes('Turns of actors, without the same.'),
  attempts: outcomes('Attempts of the calls that runs make to tools and skills.'),
  queuedRuns: Type.Integer({
    description: 'Runs that wait now for flow control, a free replica or capacity.',
  }),
  oldestQueuedMs: Type.Number({ description: 'How long the first of them has waited.' }),
};

const TenantHealthSchema = Type.Object(
  {
    total: Type.Object(FIGURES, closed),
    tenants: Type.Array(Type.Object({ tenant: Type.String(), ...FIGURES }, closed), {
      description: `At most ${TENANTS_MAX} tenants, those with the most failures first.`,
    }),
    completeMs: Type.Number({
      description:
        'The part of the window that all nodes have counted. A node counts in memory, from its start.',
    }),
    missingNodes: Type.Integer({ description: 'The number of nodes whose counts are left out.' }),
  },
  closed,
);
/** How the recent runs, turns and tool attempts of tenants have ended. */
export type TenantHealthView = Static<typeof TenantHealthSchema>;

export const TENANT_HEALTH: Operation = operation('getTenantHealth', {
  method: 'GET',
  path: '/v1/tenant-health',
  role: 'reader',
  status: 200,
  summary: "Counts the tenant's recent runs, actor turns and tool attempts, and its queued runs.",
  query: Type.Object(
    {
      spanMs: Type.Optional(
        Type.Integer({
          minimum: SPAN_MS.least,
          maximum: SPAN_MS.most,
          description: 'The length of the window, which ends now. Default: one hour.',
        }),
      ),
      allTenants: Type.Optional(
        Type.Literal('true', { description: 'Covers all tenants. It requires the admin role.' }),
      ),
    },
    closed,
  ),
  answer: TenantHealthSchema,
  handle: async ({ node, caller, query: { spanMs = SPAN_MS.usual, allTenants } }) => {
    if (allTenants && !hasRole(caller.role, 'admin'))
      return failure('ROLE_MISSING', { role: 'admin', has: caller.role });
    const found = await node.post<ClusterTenantWork>('/v1/tenant-work', {
      spanMs,
      ...(!allTenants && { tenant: caller.tenant }),
    });
    if (!found.ok) return found;
    const { total, tenants, completeMs, missing } = found.value;
    return success({
      total,
      tenants: tenants.slice(0, TENANTS_MAX),
      completeMs: Math.round(Math.min(spanMs, completeMs)),
      missingNodes: missing.length,
    });
  },
});
