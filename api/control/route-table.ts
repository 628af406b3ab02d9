/**
 * The route table of the control socket. Each route has a body schema, a handler on a node, and a
 * handler on a group. A group forwards to its nodes unless only the supervisor knows the answer.
 */

import { memberOfCluster, nodesOutsideGroup } from './group-members.ts';
import {
  activityOfGroup,
  actorsOfGroup,
  alertsOfGroup,
  approvalsOfGroup,
  backUpGroup,
  everyNode,
  nodeNamed,
  owningNode,
  queryGroup,
  traceOfGroup,
} from './group-queries.ts';
import { ACCESS_ROUTES } from './routes/access.ts';
import { ACTOR_ROUTES } from './routes/actors.ts';
import { featureRoute } from './routes/features.ts';
import { JOB_ROUTES } from './routes/jobs.ts';
import { NODE_ROUTES } from './routes/nodes.ts';
import { POLICY_ROUTES } from './routes/policy.ts';
import { fitsPath, type Route } from './routes/route.ts';
import { RUN_ROUTES } from './routes/runs.ts';
import { SKILL_ROUTES } from './routes/skills.ts';
import { TENANT_ROUTES } from './routes/tenants.ts';

const ROUTES = [
  ...ACTOR_ROUTES,
  ...JOB_ROUTES,
  ...NODE_ROUTES,
  ...POLICY_ROUTES,
  ...RUN_ROUTES,
  ...SKILL_ROUTES,
  ...TENANT_ROUTES,
  ...ACCESS_ROUTES,
].map((route) => ({ route, segments: route.path.split('/') }));

/** Returns the core's route for a request, or undefined. */
export function coreRouteOf(method: string | undefined, path: string): Route | undefined {
  return (method === 'POST' && FIXED_POSTS.get(path)) || searchRoutes(method, path);
}

function searchRoutes(method: string | undefined, path: string): Route | undefined {
  const parts = path.split('/');
  return ROUTES.find(({ route, segments }) => route.method === method && fitsPath(segments, parts))
    ?.route;
}

/** Every call of an actor and every start is a POST to a path without parameters, which needs no search. */
const FIXED_POSTS = new Map(
  ROUTES.map(({ route: { path } }) => [path, searchRoutes('POST', path)] as const),
);

/** A request that the core does not know goes to the node's features, which may refuse it. */
export const routeOf = (method: string | undefined, path: string): Route =>
  coreRouteOf(method, path) ?? featureRoute(method, path);

/**
 * Returns whether a route's group handler only combines the nodes' responses, and so works without
 * a supervisor.
 */
export const worksWithoutSupervisor = ({ group }: Route): boolean =>
  UNSUPERVISED_HANDLERS.has(group);
const UNSUPERVISED_HANDLERS: ReadonlySet<unknown> = new Set([
  activityOfGroup,
  actorsOfGroup,
  alertsOfGroup,
  approvalsOfGroup,
  backUpGroup,
  everyNode,
  memberOfCluster,
  nodeNamed,
  nodesOutsideGroup,
  queryGroup,
  traceOfGroup,
  owningNode,
]);
