/** Switches an admin to the tenant of the run that a link names. */
import type { ComponentChildren } from 'preact';
import type { SkeinClient } from 'skein/client';
import { useQuery } from './session.ts';

export function InTenantOfRun(props: {
  client: SkeinClient;
  id: string;
  tenant: string;
  children: ComponentChildren;
}) {
  const { client, id, tenant, children } = props;
  const { value: isHere, problem } = useQuery(
    async () => {
      const owner = await client.tenantOfRun(id);
      if (owner !== tenant)
        location.replace(`?tenant=${encodeURIComponent(owner)}${location.hash}`);
      return owner === tenant;
    },
    0,
    [id],
  );
  // The page itself reports a run that cannot be read.
  return isHere || problem ? children : null;
}
