/** The operations with which a tenant uploads and lists its deployments. */
import Type, { type Static } from 'typebox';
import {
  closed,
  IMPACT_KINDS,
  LIMITS,
  type Result,
  type SkillManifest,
  success,
  type ToolAccess,
  type VersionOutcomes,
  withOutcomes,
} from '../../contracts/index.ts';
import { DeployRequestSchema } from '../../contracts/schemas.ts';
import { isUnknownRoute, isUnknownToNode } from '../control/protocol.ts';
import type { Caller } from './api-keys.ts';
import { type Operation, operation, type Session } from './operation.ts';
import { nameOf } from './tenant-runs.ts';

const text = Type.String();
const names = { workflows: Type.Array(text), actors: Type.Array(text) };

const OutcomesSchema = Type.Object({ succeeded: Type.Integer(), failed: Type.Integer() }, closed);
const VersionSchema = Type.Object(
  {
    version: text,
    deployedAt: Type.String({ format: 'date-time' }),
    replicas: Type.Integer({ description: 'The connected replicas that run this version.' }),
    isWithdrawn: Type.Optional(Type.Boolean({ description: 'It gets no new work.' })),
    reuseContext: Type.Optional(Type.Boolean({ description: 'Its runs share a frozen context.' })),
    outcomes: Type.Optional(
      Type.Object(
        { runs: OutcomesSchema, turns: OutcomesSchema },
        {
          ...closed,
          description:
            'With `include=outcomes`: how its runs and actor turns of the last hour have ended. Old versions that serve nothing have none.',
        },
      ),
    ),
    ...names,
  },
  closed,
);
const ImpactSchema = Type.Object(
  {
    kind: Type.Enum(IMPACT_KINDS),
    name: text,
    severity: Type.Enum(['warning', 'error'], {
      description: 'With `error`, some work fails or waits until the next deploy.',
    }),
    count: Type.Integer({ description: 'How much existing work it affects.' }),
    message: text,
  },
  closed,
);
const DeploymentSchema = Type.Object(
  {
    name: text,
    current: Type.String({ description: 'The version of actors, and of starts that name none.' }),
    isPinned: Type.Boolean({ description: 'An operator has chosen the current version.' }),
    isLocked: Type.Optional(Type.Boolean({ description: 'Only an admin key can change it.' })),
    ramp: Type.Optional(
      Type.Object(
        { version: text, share: Type.Number() },
        { ...closed, description: 'Another version that gets a share of the new work.' },
      ),
    ),
    versions: Type.Array(VersionSchema, { description: 'The newest comes first.' }),
  },
  closed,
);

/** A deployment with its stored versions. */
export type DeploymentView = Static<typeof DeploymentSchema>;

/** What an admin uploads for another tenant is that tenant's code. */
export function accessOf({ role, serves, isHosted }: Caller): ToolAccess {
  if (isHosted) return 'public';
  if (role === 'admin') return 'all';
  return serves ? 'connected' : 'public';
}

/**
 * Sends a request about the deployments of the caller's tenant, with what the caller may do. `earlier` is the request
 * for a node of release 454d930a, which refuses the other fields and has no locked deployments.
 */
async function askAsCaller(
  { node, caller }: Session,
  ending: string,
  earlier: object,
): Promise<Result<unknown>> {
  const path = `/v1/tenants/${caller.tenant}/deployments${ending}`;
  const isPlatform = caller.role === 'admin' && caller.isHosted;
  const answer = await node.post(path, {
    ...earlier,
    access: accessOf(caller),
    ...(isPlatform && { isPlatform }),
    ...(caller.role === 'operator' && { isOperator: true }),
  });
  return isUnknownToNode(answer) ? node.post(path, earlier) : answer;
}

/** Lists the current workflows of the caller's tenant that it may run. */
export async function deployedWorkflowsOf({
  node,
  caller: { tenant },
  quotas,
}: Session): Promise<Result<readonly SkillManifest[]>> {
  const terms = quotas.termsOf(tenant);
  if (!terms.ok) return terms;
  const found = await node.get<readonly SkillManifest[]>(`/v1/tenants/${tenant}/workflows`);
  if (!found.ok) return isUnknownRoute(found.error) ? success([]) : found;
  return success(found.value.filter(({ name }) => terms.value.skills?.includes(name) ?? true));
}

export const DEPLOYMENT_OPERATIONS: readonly Operation[] = [
  operation('createDeployment', {
    method: 'POST',
    path: '/v1/deployments',
    role: 'runner',
    status: 200,
    summary:
      'Deploys, ramps, promotes or withdraws a version of workflows and actors. It is safe to repeat.',
    body: DeployRequestSchema,
    maxBodyBytes: LIMITS.deploymentBytes + 1024,
    bodyAdvice: 'split the folder into several deployments',
    answer: Type.Object(
      { name: text, version: text, ...names, current: text, impact: Type.Array(ImpactSchema) },
      closed,
    ),
    handle: async (request) => {
      const { caller, body, permit } = request;
      const permitted = await permit(body.version ? `${body.name}@${body.version}` : body.name);
      return permitted.ok
        ? askAsCaller(request, '', {
            ...body,
            by: nameOf(caller),
            access: accessOf(caller),
            isHosted: caller.isHosted,
          })
        : permitted;
    },
  }),
  operation('getDeployedFiles', {
    method: 'GET',
    path: '/v1/deployments/{id}/files',
    role: 'reader',
    status: 200,
    summary:
      'Returns the source files of a version, by default the current one. A built upload has none.',
    query: Type.Object({ version: DeployRequestSchema.properties.version }, closed),
    answer: Type.Object({ files: Type.Union([Type.Record(text, text), Type.Null()]) }, closed),
    isCostly: true,
    handle: async (request) => {
      const found = await askAsCaller(request, '/files', { name: request.name, ...request.query });
      return found.ok ? success({ files: found.value }) : found;
    },
  }),
  operation('deleteDeployment', {
    method: 'POST',
    path: '/v1/deployments/{id}/delete',
    role: 'runner',
    status: 200,
    summary:
      'Deletes a deployment that has no unfinished runs, keeps its data, and reports the work that is left without code.',
    answer: Type.Object({ name: text, impact: Type.Optional(Type.Array(ImpactSchema)) }, closed),
    handle: async (request) => {
      const { caller, name, permit } = request;
      const permitted = await permit(name);
      const removal = { name, by: nameOf(caller), access: accessOf(caller) };
      return permitted.ok ? askAsCaller(request, '/remove', removal) : permitted;
    },
  }),
  operation('listDeployments', {
    method: 'GET',
    path: '/v1/deployments',
    role: 'reader',
    status: 200,
    summary: "Lists the deployments of the caller's tenant, with their versions.",
    query: Type.Object(
      {
        include: Type.Optional(
          Type.Enum(['outcomes'], { description: 'Adds the figures that compare the versions.' }),
        ),
      },
      closed,
    ),
    answer: Type.Object({ deployments: Type.Array(DeploymentSchema) }, closed),
    handle: async ({ node, caller, query }) => {
      const path = `/v1/tenants/${caller.tenant}/deployments`;
      const found = await node.get<readonly DeploymentView[]>(path);
      if (!found.ok) return found;
      if (!query.include) return success({ deployments: found.value });
      const outcomes = await node.get<Record<string, VersionOutcomes>>(`${path}/outcomes`);
      return outcomes.ok
        ? success({ deployments: withOutcomes(found.value, outcomes.value) })
        : outcomes;
    },
  }),
];
