/** What an operator needs to know about a dead node: since when, the effect, and what to do. */
import type { AlertView, SkeinClient } from 'skein/client';
import { dayAndTime } from './format.ts';
import { ago, useQuery } from './session.ts';

const MINUTE_MS = 60_000;

/** A node that has lost the majority raises one alert for all the nodes that it cannot reach. */
function isAbout(name: string, { summary }: AlertView): boolean {
  const [, one, several] = /^(\S+) is unreachable:|^\S+ cannot reach ([^:]+):/.exec(summary) ?? [];
  return (one ?? several ?? '').split(', ').includes(name);
}

export function DeadNode({ client, name }: { client: SkeinClient; name: string }) {
  // The member list has no times. The alert starts a little after the death, so seconds are left out.
  const alerts = useQuery(() => client.alerts(), 10_000, []).value;
  const since = alerts?.find((alert) => isAbout(name, alert))?.since;
  const minuteMs = since && Math.floor(Date.parse(since) / MINUTE_MS) * MINUTE_MS;
  return (
    <>
      <p class="error">
        {since && minuteMs
          ? `Dead since about ${dayAndTime(minuteMs)} (${ago(since)}).`
          : 'The other nodes have declared it dead.'}
      </p>
      <p>Its runs and actors fail over to the other nodes.</p>
      <p>
        <strong>Next step:</strong> Start the node again, as described in{' '}
        <code>skein runbook dead-node</code>. If it will not return, run{' '}
        <code>skein members remove {name}</code>.
      </p>
    </>
  );
}
