/** The routes of the jobs on runs. Without `tenant`, a request is about the jobs that cover all tenants. */

import Type from 'typebox';
import {
  FILTER_STATES,
  invariant,
  JOB_ACTIONS,
  JOB_RATE,
  type Json,
} from '../../../contracts/index.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { HALT_TEXT_MAX } from '../../../sandbox/index.ts';
import { anyNode } from '../group-queries.ts';
import { ApiCall, closed, post, type Route, text, viewer } from './route.ts';

const tenant = Type.Optional(viewer.tenant);
const by = text(HALT_TEXT_MAX);
const flag = Type.Boolean();
const time = Type.Number();
const named = { tenant, id: Type.String() };

const Selection = Type.Partial(
  closed({
    state: Type.Enum(['running', 'interrupted', 'waiting', 'paused', 'succeeded', 'failed']),
    states: Type.Array(Type.Enum([...FILTER_STATES, 'interrupted']), { minItems: 1 }),
    plan: Type.String(),
    skill: Type.String(),
    code: Type.String(),
    label: Type.String(),
    labels: Type.Array(Type.String(), { maxItems: 32 }),
    of: Type.Array(Type.String(), { maxItems: 1_000 }),
    prefix: Type.String(),
    sinceMs: time,
    untilMs: time,
    endedSinceMs: time,
    endedUntilMs: time,
    longer: closed({ thanMs: time, atMs: time }),
    withoutExperiments: flag,
    withoutCancelled: flag,
  }),
);

const Request = closed({
  tenant,
  action: Type.Enum([...JOB_ACTIONS]),
  selection: Selection,
  by,
  // A group may send the request to several nodes.
  idempotencyKey: text(255),
  ...Type.Partial(
    closed({
      caller: Type.Omit(ApiCall, ['operation', 'on']),
      signal: closed({ name: text(200), value: Type.Optional(Type.Unsafe<Json>({})) }),
      newCode: flag,
      dryRun: flag,
      perSecond: Type.Integer({ minimum: 1, maximum: JOB_RATE.max }),
      limit: Type.Integer({ minimum: 1 }),
      runKey: text(255),
    }),
  ).properties,
});

function jobsOf({ jobs }: SkeinNode): NonNullable<SkeinNode['jobs']> {
  invariant(jobs, 'a running node has jobs');
  return jobs;
}

export const JOB_ROUTES: readonly Route[] = [
  post('/v1/jobs', Request, {
    node: (node, { body: { tenant, selection, ...request } }) =>
      jobsOf(node).request({ ...request, selection: { ...selection, ...(tenant && { tenant }) } }),
    group: anyNode,
  }),
  post('/v1/jobs/list', closed({ tenant }), {
    node: (node, { body }) => jobsOf(node).list(body.tenant),
    group: anyNode,
  }),
  post('/v1/jobs/report', closed(named), {
    node: (node, { body }) => jobsOf(node).report(body),
    group: anyNode,
  }),
  post('/v1/jobs/results', closed({ ...named, page: Type.Integer({ minimum: 0 }) }), {
    node: (node, { body }) => jobsOf(node).results(body, body.page),
    group: anyNode,
  }),
  post('/v1/jobs/cancel', closed({ ...named, by }), {
    node: (node, { body }) => jobsOf(node).cancel(body, body.by),
    group: anyNode,
  }),
];
