/** The alerts of the HTTP API, and what a caller may see of them. */
import Type, { type Static } from 'typebox';
import { closed, counted, success } from '../../contracts/index.ts';
import type { StandingAlert } from '../../runtime/index.ts';
import { type Caller, hasRole } from './api-keys.ts';
import { type Operation, operation } from './operation.ts';
import { withNodeNames } from './tenant-runs.ts';

const text = Type.String();
const optional = (description: string) => Type.Optional(Type.String({ description }));

const AlertSchema = Type.Object(
  {
    summary: text,
    since: Type.String({ format: 'date-time' }),
    advice: text,
    node: optional('The node that the alert is about, if it is about one.'),
    culprit: Type.Optional(
      Type.Object(
        {
          tenant: text,
          workflow: Type.Optional(text),
          state: optional("The state of the workflow's runs that the alert is about."),
          tool: Type.Optional(text),
          kind: optional('The kind of an actor.'),
          method: optional('Its method or reminder.'),
          key: optional('The key of one affected actor.'),
          version: optional('The code, as `NAME@VERSION`.'),
        },
        { ...closed, description: 'The work that the alert is about, if it belongs to a tenant.' },
      ),
    ),
  },
  closed,
);
/** An active alert. */
export type AlertView = Static<typeof AlertSchema>;

/** These alerts are about the whole cluster, and their text does not name their culprit. */
const OF_ALL_TENANTS: ReadonlySet<string> = new Set(['runs are failing']);

/** Only an admin sees the work of other tenants. An operator learns that it has alerts, and nothing else. */
export function alertsVisibleTo(
  { role, tenant }: Pick<Caller, 'role' | 'tenant'>,
  alerts: readonly StandingAlert[],
): readonly StandingAlert[] {
  if (hasRole(role, 'admin')) return alerts;
  const [visible, hidden]: [StandingAlert[], StandingAlert[]] = [[], []];
  for (const alert of alerts) {
    const { culprit, ...anonymous } = alert;
    if (!culprit || culprit.tenant === tenant) visible.push(alert);
    else if (OF_ALL_TENANTS.has(alert.name)) visible.push(anonymous);
    else hidden.push(alert);
  }
  const [first] = hidden;
  if (!first) return visible;
  const { node, sinceMs, isTold } = first;
  const summary = `${counted(hidden.length, 'alert is', 'alerts are')} about the work of other tenants`;
  const advice = 'skein alerts lists them with an admin key';
  return [...visible, { name: 'alerts of other tenants', summary, advice, node, sinceMs, isTold }];
}

export const LIST_ALERTS: Operation = operation('listAlerts', {
  method: 'GET',
  path: '/v1/alerts',
  role: 'operator',
  status: 200,
  summary:
    'Lists the active alerts of all nodes, each with a suggested first step. Only an admin sees those of other tenants.',
  answer: Type.Object({ alerts: Type.Array(AlertSchema) }, closed),
  handle: async ({ node, caller }) => {
    const found = await node.get<readonly StandingAlert[]>('/v1/alerts');
    if (!found.ok) return found;
    const alerts = alertsVisibleTo(caller, found.value).map(
      ({ name, summary, sinceMs, advice, culprit, node: by }): AlertView => ({
        summary,
        advice,
        since: new Date(sinceMs).toISOString(),
        ...(name.includes(by) && { node: by }),
        ...(culprit && { culprit }),
      }),
    );
    return success({ alerts: await withNodeNames(node, alerts) });
  },
});
