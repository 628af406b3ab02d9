/** Finds the page of the work or the node that an alert is about. */
import type { AlertView } from 'skein/client';
import { actorsLink } from './actors-page.tsx';
import { runsOf } from './deployment-card.tsx';
import { linkTo } from './parameters.ts';

/** Returns the link to a page of a tenant. It reloads the console only if that shows another one. */
export const inTenant = (tenant: string, shown: string | undefined, page: string): string =>
  tenant === shown ? page : `?tenant=${encodeURIComponent(tenant)}${page}`;

function pageOf({
  kind,
  key,
  tool,
  workflow,
  state,
  version,
}: NonNullable<AlertView['culprit']>): string {
  if (kind !== undefined) return key ? actorsLink(kind, 'key', key) : actorsLink(kind);
  if (tool !== undefined) return linkTo('workflows', { tool });
  if (version !== undefined) return runsOf(version, workflow, state);
  return linkTo('runs', { workflow, state });
}

export function culpritLink(
  { culprit, node }: AlertView,
  shown: string | undefined,
): string | undefined {
  if (culprit) return inTenant(culprit.tenant, shown, pageOf(culprit));
  return node && `#/nodes/${encodeURIComponent(node)}`;
}
