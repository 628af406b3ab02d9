/** The banner of active alerts, shown where an operator looks first. */
import type { AlertView, SkeinClient } from 'skein/client';
import { culpritLink } from './culprit-link.ts';
import { ago, type Query, useQuery } from './session.ts';

/**
 * Advice is plain text, because it is also sent to chat channels. This matches a command with its
 * subcommand and options, or an option alone.
 */
const COMMAND =
  /(`[^`]+`|\bskein schedules [a-z]+ [\w-]+|\bskein (?:runbook|members|approvals) [a-z-]+|\bskein [a-z]+(?: --(?:level|state) [a-z]+| --[a-z-]+)*|(?<!\S)--[a-z-]+)/;

/** Splitting at a capture group puts the commands at the odd positions. */
const withCode = (advice: string) =>
  advice
    .split(COMMAND)
    .map((part, at) => (at % 2 === 0 ? part : <code key={at}>{part.replaceAll('`', '')}</code>));

export const useAlerts = (client: SkeinClient, isAllowed = true): Query<readonly AlertView[]> =>
  useQuery(async () => (isAllowed ? client.alerts() : []), 10_000, [isAllowed]);

function AlertItem({ alert, tenant }: { alert: AlertView; tenant: string | undefined }) {
  const { summary, since, advice } = alert;
  const href = culpritLink(alert, tenant);
  return (
    <li class="alert">
      <p>{href ? <a href={href}>{summary}</a> : summary}</p>
      <time class="dim" dateTime={since}>
        Started {ago(since)}
      </time>
      <p>
        <strong>Next step:</strong> {withCode(advice)}
      </p>
    </li>
  );
}

export function Alerts({ client, tenant }: { client: SkeinClient; tenant: string | undefined }) {
  return <AlertList query={useAlerts(client)} tenant={tenant} />;
}

/** `tenant` is the one that the console shows. */
export function AlertList({
  query,
  tenant,
}: {
  query: Query<readonly AlertView[]>;
  tenant: string | undefined;
}) {
  // Halts have their own banner, which also names who ordered them.
  const alerts = query.value?.filter(({ summary }) => !summary.includes('halted by order')) ?? [];
  if (alerts.length === 0) return null;
  return (
    <section class="card problem" aria-label="alerts">
      <h2>Active alerts</h2>
      <ul class="plain lines">
        {alerts.map((alert) => (
          <AlertItem key={alert.summary} alert={alert} tenant={tenant} />
        ))}
      </ul>
    </section>
  );
}
