/** The Prometheus alerts that name a culprit. They have the thresholds of the built-in ones. */
import { HOST_FAULTS_MIN, THREAD_FAULTS_MIN } from './crash-alerts.ts';
import { alert, type Rule } from './prometheus-alerts.ts';
import { FAILURES_MIN } from './service-levels.ts';
import { BACKLOG_AGE_MS, BACKLOG_RUNS_MIN, FAILING_SHARE } from './work-alerts.ts';

const label = (name: string): string => `{{ $labels.${name} }}`;
const OF_TENANT = `of tenant ${label('tenant')}`;
const RUNBOOK = 'Follow skein runbook failing-work.';

/**
 * A node creates the series of a tool or a method at its first call, so the first sample may already hold a whole burst,
 * which `increase` does not count. A series is new only if Prometheus was already scraping its node.
 */
const added = (series: string, window: string): string =>
  `((${series} unless ${series} offset ${window}) and on (instance) skein_ready offset ${window}) or increase(${series}[${window}])`;

/** Its value is the share of failures in the last minute or, failing that, in the last five. */
function failing(metric: string, by: string, selector = ''): string {
  const over = (window: string, share: string): string => {
    const events = (outcome: string): string =>
      `sum by (${by}) (${added(`${metric}{${selector}outcome=~"${outcome}"}`, window)})`;
    return `(${events('failed')} / ${events('ok|failed')} ${share} and ${events('failed')} >= ${FAILURES_MIN})`;
  };
  return `${over('1m', '>= 0.5')} or ${over('5m', `> ${FAILING_SHARE}`)}`;
}

const recently = (selector: string, min: number): string => `increase(${selector}[5m]) >= ${min}`;

export const WORK_ALERTS: readonly Rule[] = [
  alert(
    'SkeinTurnsFailing',
    'page',
    [failing('skein_actor_turns_total', 'tenant, kind, method', 'cause="call",'), '30s'],
    [
      `{{ $value | humanizePercentage }} of the turns of ${label('kind')}.${label('method')} ${OF_TENANT} fail`,
      `skein failures --actor ${label('kind')} shows the error and its source line. ${RUNBOOK}`,
    ],
  ),
  alert(
    'SkeinHotKey',
    'ticket',
    ['max by (tenant, kind, key) (skein_actor_hot_key) > 0', '30s'],
    [
      `The actor ${label('kind')}/${label('key')} ${OF_TENANT} gets more messages than it handles`,
      'Spread the work over more keys, or slow the senders.',
    ],
  ),
  alert(
    'SkeinRetryFailing',
    'ticket',
    ['max by (tenant, kind, key, method, cause) (skein_actor_retry_failures) > 0', '30s'],
    [
      `The ${label('cause')} ${label('method')} of the actor ${label('kind')}/${label('key')} ${OF_TENANT} has failed {{ $value }} times in a row`,
      `skein failures --actor ${label('kind')} shows the error. It is retried until it succeeds, so deploy a fix, or find it with skein actors failing --tenant ${label('tenant')} and repair the actor. ${RUNBOOK}`,
    ],
  ),
  alert(
    'SkeinToolFailing',
    'page',
    [failing('skein_tool_attempts_total', 'tenant, tool'), '30s'],
    [
      `{{ $value | humanizePercentage }} of the attempts of the tool ${label('tool')} ${OF_TENANT} fail`,
      `skein runs --tenant ${label('tenant')} lists the runs, and skein runs show ID has the last error. ${RUNBOOK}`,
    ],
  ),
  alert(
    'SkeinBacklogTooOld',
    'ticket',
    [
      `max by (tenant, workflow, reason) (skein_backlog_age_seconds) >= ${BACKLOG_AGE_MS / 1_000} and on (tenant) sum by (tenant) (skein_backlog_runs and skein_backlog_age_seconds > 0) >= ${BACKLOG_RUNS_MIN}`,
      '30s',
    ],
    [
      `Runs ${OF_TENANT} have been queued for {{ $value | humanizeDuration }} (${label('reason')} ${label('workflow')})`,
      'Raise the limits of the workflow (flow_control), start more replicas (replicas), or add nodes (capacity).',
    ],
  ),
  alert(
    'SkeinVersionRegressed',
    'page',
    ['max by (tenant, version, previous) (skein_version_regressed) > 0', '30s'],
    [
      `${label('version')} ${OF_TENANT} fails more than ${label('previous')}`,
      'skein alerts has the failure rates, and the command that rolls back. Follow skein runbook bad-release.',
    ],
  ),
  alert(
    'SkeinSandboxHostsFailing',
    'ticket',
    [
      `${recently('skein_sandbox_starts_total{outcome="failed"}', HOST_FAULTS_MIN)} or on (instance) ${recently('skein_sandbox_crashes_total', HOST_FAULTS_MIN)}`,
    ],
    [
      `Sandbox hosts of ${label('instance')} {{ if $labels.outcome }}do not start{{ else }}keep crashing{{ end }}`,
      "Run skein doctor on the node's machine, and skein logs --level warn.",
    ],
  ),
  alert(
    'SkeinThreadsFailing',
    'ticket',
    [
      `${recently('skein_thread_starts_total{outcome="failed"}', THREAD_FAULTS_MIN)} or on (instance) ${recently('skein_thread_crashes_total', THREAD_FAULTS_MIN)}`,
    ],
    [
      `Worker threads of ${label('instance')} {{ if $labels.outcome }}do not start{{ else }}keep crashing{{ end }}`,
      'skein logs --level warn shows why the threads exited.',
    ],
  ),
];
