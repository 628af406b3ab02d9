/** Lists, pauses and resumes the tools of a tenant, and the hosts that the operator has limited. */
import Type, { type Static } from 'typebox';
import { closed, type Result, success } from '../../contracts/index.ts';
import type { DependencyStatus } from '../../runs/index.ts';
import { type Operation, operation, type Session } from './operation.ts';
import { nameOf } from './tenant-runs.ts';

const time = (description: string) =>
  Type.Union([Type.String({ format: 'date-time' }), Type.Null()], { description });
const textOrNull = Type.Union([Type.String(), Type.Null()]);

const DependencySchema = Type.Object(
  {
    name: Type.String(),
    kind: Type.String({ description: '`tool` or `host`.' }),
    state: Type.String({ description: '`active`, `paused`, `retryAfter` or `failing`.' }),
    concurrency: Type.Union([
      Type.Object({ limit: Type.Integer(), key: textOrNull }, closed),
      Type.Null(),
    ]),
    rateLimit: Type.Union([
      Type.Object({ limit: Type.Integer(), perMs: Type.Integer(), key: textOrNull }, closed),
      Type.Null(),
    ]),
    waiting: Type.Integer({ description: 'The calls that wait for it, on all nodes.' }),
    pausedBy: textOrNull,
    pausedAt: time('When it was paused.'),
    retryAt: time('When its Retry-After ends.'),
  },
  closed,
);
/** A tool or a limited host, with its limits and its state. */
export type DependencyView = Static<typeof DependencySchema>;

const answer = Type.Object({ dependencies: Type.Array(DependencySchema) }, closed);

const pathOf = ({ caller }: Pick<Session, 'caller'>): string =>
  `/v1/tenants/${encodeURIComponent(caller.tenant)}/tools`;

const listed = (found: Result<readonly DependencyStatus[]>) =>
  found.ok ? success({ dependencies: [...found.value] }) : found;

const change = (action: 'pause' | 'resume', summary: string): Operation =>
  operation(`${action}Dependency`, {
    method: 'POST',
    path: `/v1/dependencies/{id}/${action}`,
    role: 'operator',
    status: 200,
    summary,
    answer,
    handle: async (request) => {
      const { node, name, caller } = request;
      const permitted = await request.permit(name);
      if (!permitted.ok) return permitted;
      return listed(await node.post(`${pathOf(request)}/${action}`, { name, by: nameOf(caller) }));
    },
  });

export const DEPENDENCY_OPERATIONS: readonly Operation[] = [
  operation('listDependencies', {
    method: 'GET',
    path: '/v1/dependencies',
    role: 'operator',
    status: 200,
    summary:
      "Lists the tenant's tools with their limits and states. The default tenant also has the embedded tools and the limited hosts.",
    answer,
    handle: async (request) => listed(await request.node.get(pathOf(request))),
  }),
  change('pause', 'Pauses a tool or a host on all nodes. Its calls wait until it is resumed.'),
  change('resume', 'Resumes a paused tool or host.'),
];
