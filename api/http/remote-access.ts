/**
 * Decides which control requests an operator's or an admin's key may send from another machine. A route that is not
 * listed is refused, in particular every one that names a file on the node's machine. Other keys use `tenant-commands/`.
 */

import { type Failure, failure, type Plan, type Result, success } from '../../contracts/index.ts';
import type { ControlRun } from '../control/client.ts';
import { RUN_STREAM_PATH } from '../control/protocol.ts';
import { repairOperationOf } from './actor-repairs.ts';
import { hasRole, type Role } from './api-keys.ts';
import { jobCallerOf } from './auth.ts';
import type { Session } from './operation.ts';
import { nameOf, refuseFile, refuseGrants, targetFor } from './tenant-runs.ts';

interface Access {
  readonly role: Role;
  /** For a change, the operation under which the policy checks it and the audit log records it. */
  readonly operation?: string;
}

/** An operator manages nodes. Only an admin may see the runs and actors of every tenant. */
const operator = (operation?: string): Access => ({ role: 'operator', operation });
const admin = (operation?: string): Access => ({ role: 'admin', operation });

const ACCESS: Readonly<Record<string, Access>> = {
  'GET /v1/status': operator(),
  'GET /v1/activity': operator(),
  'GET /v1/cluster/names': operator(),
  'POST /v1/cluster/nodes': operator(),
  'GET /v1/nodes/:name/status': operator(),
  'POST /v1/nodes/:name/drain': operator('drainNode'),
  'POST /v1/nodes/:name/resume': operator('resumeNode'),
  'POST /v1/upgrade/finalize': operator('finalizeUpgrade'),
  'GET /v1/workers': operator(),
  'GET /v1/alerts': operator(),
  'POST /v1/indicators': operator(),
  'POST /v1/alerts/test': operator('testAlerts'),
  'GET /v1/halts': operator(),
  'POST /v1/halts': operator('halt'),
  'POST /v1/halts/:id/release': operator('release'),
  'POST /v1/queries': operator(),
  'GET /v1/skills': operator(),
  'GET /v1/skills/:name': admin(),
  'GET /v1/registry': admin(),
  'POST /v1/packages': admin('publishSkill'),
  'POST /v1/yanks': admin('yankSkill'),
  'GET /v1/tenants/:name/deployments': admin(),
  'GET /v1/tenants/:name/deployments/outcomes': admin(),
  'POST /v1/tenants/:name/deployments': admin('createDeployment'),
  'POST /v1/tenants/:name/deployments/pin': admin('pinDeployment'),
  'POST /v1/tenants/:name/deployments/remove': admin('removeDeployment'),
  'GET /v1/tenants/:name/tools': admin(),
  'POST /v1/tenants/:name/tools/pause': admin('pauseDependency'),
  'POST /v1/tenants/:name/tools/resume': admin('resumeDependency'),
  'GET /v1/traces/:id': admin(),
  'POST /v1/traces': admin(),
  'POST /v1/runs': admin('createRun'),
  'POST /v1/runs/:id/follow': admin(),
  'GET /v1/runs/:id/durability': admin(),
  [`POST ${RUN_STREAM_PATH}`]: admin(),
  'POST /v1/runs/:id/query': admin(),
  ...Object.fromEntries(
    ['cancel', 'fork', 'pause', 'resume', 'retry', 'signal', 'update', 'upgrade'].map((action) => [
      `POST /v1/runs/:id/${action}`,
      admin(`${action}Run`),
    ]),
  ),
  'POST /v1/jobs': admin('createJob'),
  'POST /v1/jobs/list': admin(),
  'POST /v1/jobs/report': admin(),
  'POST /v1/jobs/results': admin(),
  'POST /v1/jobs/cancel': admin('cancelJob'),
  'GET /v1/schedules': admin(),
  'POST /v1/schedules/:name': admin('Schedule'),
  'POST /v1/triggers': admin(),
  'GET /v1/approvals': admin(),
  'GET /v1/approvals/:id': admin(),
  'POST /v1/approvals': admin('vote'),
  'GET /v1/actors': admin(),
  'POST /v1/actors': admin('askActor'),
  'POST /v1/actor-queries/types': admin(),
  'POST /v1/actor-queries/active': admin(),
  'POST /v1/actor-queries/failures': admin(),
  'POST /v1/actor-queries/failing': admin(),
  'POST /v1/actor-repairs': admin('repairActor'),
  'POST /v1/actor-queries/list': admin(),
  'POST /v1/actor-queries/inspect': admin(),
  'GET /v1/config': admin(),
  'POST /v1/config': admin('applyConfig'),
};

/** The audit log names the caller of these routes, even if the client leaves `by` out. */
const AUDITED: ReadonlySet<string> = new Set([
  'POST /v1/packages',
  'POST /v1/yanks',
  'POST /v1/tenants/:name/deployments',
]);

const QUERY_ROLES: Readonly<Record<string, Role>> = {
  logs: 'operator',
  ends: 'operator',
  runs: 'admin',
  'run-statistics': 'admin',
  run: 'admin',
  recording: 'admin',
  budget: 'admin',
  trace: 'admin',
  audit: 'admin',
  'audit-summary': 'admin',
  policy: 'admin',
};

/** These routes carry several kinds of request. A kind that is not listed is refused. */
const ROLES_BY_KIND: Readonly<Record<string, Readonly<Record<string, Role>>>> = {
  'POST /v1/queries': QUERY_ROLES,
  'POST /v1/triggers': { listSchedules: 'admin' },
};

/** A control request, with the route that it matches. */
export interface ControlRequest {
  /** The method and the path pattern. */
  readonly route: string;
  /** The value of the path's parameter. */
  readonly name: string;
  readonly body: Readonly<Record<string, unknown>> | undefined;
}

/** A request that may be forwarded once the policy permits `operation` on `resource`. */
export interface AdmittedRequest {
  readonly operation: string | undefined;
  /** A second operation that the request performs. */
  readonly implied?: string;
  readonly resource: string;
  readonly body: object | undefined;
}

/** Whether some role may send a request, given as its method and path. */
export const isListed = (route: string): boolean => Object.hasOwn(ACCESS, route);

/** Whether a request changes something, and so has an operation for the policy. */
export const isChange = (route: string): boolean =>
  isListed(route) && ACCESS[route]?.operation !== undefined;

/** Fails with ARGUMENT_INVALID, ROLE_MISSING or PLAN_INVALID. */
export function admit(
  session: Pick<Session, 'caller' | 'quotas'>,
  request: ControlRequest,
): Result<AdmittedRequest> {
  const { route, name, body } = request;
  const access = Object.hasOwn(ACCESS, route) ? ACCESS[route] : undefined;
  const role = roleFor(route, body);
  if (!access || !role) return localOnly(route);
  const has = session.caller.role;
  if (!hasRole(has, role)) return failure('ROLE_MISSING', { role, has });
  // The body says which of `runSchedule`, `pauseSchedule` and `resumeSchedule` it is.
  const prefix = route === 'POST /v1/schedules/:name' ? String(body?.wish) : '';
  const operation =
    route === 'POST /v1/actor-repairs'
      ? repairOperationOf(body?.repair)
      : access.operation && `${prefix}${access.operation}`;
  const admitted = { operation, resource: resourceOf(request) };
  if (route === 'POST /v1/runs') {
    const run = withoutFiles(session, body as unknown as ControlRun);
    if (!run.ok) return run;
    if (!run.value.signal) return success({ ...admitted, body: run.value });
    return success({
      ...admitted,
      implied: 'signalRun',
      body: { ...run.value, by: nameOf(session.caller) },
    });
  }
  if (route === 'POST /v1/jobs') {
    const { caller } = session;
    return success({
      ...admitted,
      body: { ...body, by: nameOf(caller), caller: jobCallerOf(caller) },
    });
  }
  if (route === 'POST /v1/runs/:id/fork' && body?.target !== undefined) return localOnly('--plan');
  const skill = { 'GET /v1/skills/:name': name, 'POST /v1/actors': String(body?.skill) }[route];
  if (skill !== undefined && refuseFile(skill)) return localOnly(skill);
  // A vote names its approver, and is signed. Any other `by` is only the client's claim.
  const isClaimed = AUDITED.has(route) || (body?.by !== undefined && access.operation !== 'vote');
  return success({ ...admitted, body: isClaimed ? { ...body, by: nameOf(session.caller) } : body });
}

/** Returns the role that may send a request for all tenants, if any may. */
export function roleFor(route: string, body: ControlRequest['body']): Role | undefined {
  if (Object.hasOwn(ROLES_BY_KIND, route)) return roleOfKind(route, body?.kind);
  return isListed(route) ? ACCESS[route]?.role : undefined;
}

function roleOfKind(route: string, kind: unknown): Role | undefined {
  const roles = ROLES_BY_KIND[route] ?? {};
  return Object.hasOwn(roles, String(kind)) ? roles[String(kind)] : undefined;
}

/** Returns what the equivalent operation of the public API names as its resource. */
function resourceOf({ route, name, body = {} }: ControlRequest): string {
  const resources: Readonly<Record<string, () => unknown>> = {
    'POST /v1/halts': () => Object(body.scope).kind,
    'POST /v1/tenants/:name/deployments': () => `${body.name}@${body.version}`,
    'POST /v1/tenants/:name/tools/pause': () => body.name,
    'POST /v1/tenants/:name/tools/resume': () => body.name,
    'POST /v1/jobs': () => body.tenant ?? '*',
    'POST /v1/jobs/cancel': () => body.id,
    'POST /v1/approvals': () => body.approval,
    'POST /v1/actors': () => `${body.skill}/${body.key}`,
    'POST /v1/actor-repairs': () => `${body.kind}/${body.key}`,
    'POST /v1/config': () => Object.keys(Object(body.items)).join(' '),
  };
  return String(resources[route]?.() ?? name).slice(0, 600);
}

/** Holds a run to the rules of `createRun`: registered skills only, and no reserved grants. */
function withoutFiles(
  { caller, quotas }: Pick<Session, 'caller' | 'quotas'>,
  run: ControlRun,
): Result<ControlRun> {
  const { target: wanted, tenant = caller.tenant } = run;
  if (wanted.kind !== 'plan' && wanted.kind !== 'skill') return localOnly('code');
  const terms = { quotas, caller: { ...caller, tenant } };
  const body = wanted.kind === 'plan' ? { plan: wanted.plan } : { skill: wanted.skill };
  const target =
    refuseGrants(terms, run.grants as Plan['grants']) ?? targetFor({ ...terms, body } as never);
  return target.ok ? success({ ...run, tenant, target: target.value } as ControlRun) : target;
}

const localOnly = (what: string): Failure =>
  failure('ARGUMENT_INVALID', {
    argument: '--url',
    found: `a request that works only on the node's machine (${what.slice(0, 100)})`,
    expected: 'the command to be run there, with --data',
  });
