/** The alerts about the work of tenants, each of which names its culprit. Pure functions of what all nodes report. */
import { counted, DEFAULT_TENANT, type NodeId, type Outcomes } from '../../contracts/index.ts';
import {
  type Alert,
  type AlertCulprit,
  addOutcomes,
  type FailingRetry,
  fairlyLimited,
  type HotKey,
  type RecentWork,
  type RunBacklog,
  type WorkReport,
} from '../../runtime/index.ts';
import { FAILURES_MIN } from './service-levels.ts';
import type { Regression } from './version-regressions.ts';

/** The recent work of the whole cluster. */
export interface WorkFacts extends WorkReport {
  readonly regressions: readonly Regression[];
  /** The age from which a backlog is too old, or 0 for never. Default: `BACKLOG_AGE_MS`. */
  readonly backlogAgeMs?: number | undefined;
}

type WorkAlert = Alert & { readonly culprit: AlertCulprit };

/** Work is failing above this share over five minutes, at which a 99 % objective burns fast. */
export const FAILING_SHARE = 0.144;
/** A backlog is too old once it has this many runs, and the first has waited this long. */
export const BACKLOG_RUNS_MIN = 10;
export const BACKLOG_AGE_MS = 60_000;
/** Of each type of alert, in all and for one tenant. The worst are kept. */
const ALERTS_MAX = 20;
const ALERTS_PER_TENANT_MAX = 5;
const NAME_LENGTH = 100;

export const workAlerts = (work: WorkFacts | undefined): readonly Alert[] =>
  work
    ? [
        work.regressions.map(regressionAlert),
        failingIn(work.turns.filter(({ cause }) => cause === 'call')).map(turnAlert),
        failingIn(work.attempts).map(toolAlert),
        retryAlerts(work.retries),
        backlogAlerts(work.backlogs, work.backlogAgeMs),
      ].flatMap(limited)
    : [];

const limited = (alerts: readonly WorkAlert[]): readonly Alert[] =>
  fairlyLimited(
    alerts.map((alert) => ({ alert, tenant: alert.culprit.tenant })),
    ALERTS_MAX,
    ALERTS_PER_TENANT_MAX,
  ).map(({ alert }) => alert);

/** A caller chooses keys and names, which must not add lines or escape sequences to a notification. */
const shown = (name: string): string =>
  name.replace(/\p{Cc}/gu, '?').slice(0, NAME_LENGTH) + (name.length > NAME_LENGTH ? '…' : '');

const groupsOf = <T>(all: readonly T[], idOf: (each: T) => readonly string[]): [T, ...T[]][] =>
  [...Map.groupBy(all, (each) => JSON.stringify(idOf(each))).values()] as [T, ...T[]][];

const totalOf = ({ succeeded, failed }: Outcomes): number => succeeded + failed;

/** Adds up the nodes and versions of each name, most failures first. The details are those of the part that fails most. */
function summed(all: readonly RecentWork[]): readonly RecentWork[] {
  const mostFailures = (a: RecentWork, b: RecentWork): number => b.recent.failed - a.recent.failed;
  return groupsOf(all.toSorted(mostFailures), ({ tenant, name, method }) => [tenant, name, method])
    .map((parts) => ({
      ...parts[0],
      minute: parts.map(({ minute }) => minute).reduce(addOutcomes),
      recent: parts.map(({ recent }) => recent).reduce(addOutcomes),
    }))
    .sort(mostFailures);
}

const isAcute = ({ minute }: RecentWork): boolean =>
  minute.failed >= FAILURES_MIN && minute.failed >= minute.succeeded;

/** Work whose last minute was healthy has recovered. Rare work needs the longer window to fail often enough. */
function isBurning({ minute, recent }: RecentWork): boolean {
  const hasRecovered = minute.succeeded >= FAILURES_MIN && minute.failed === 0;
  const isHigh = recent.failed >= FAILURES_MIN && recent.failed > FAILING_SHARE * totalOf(recent);
  return isHigh && !hasRecovered;
}

const failingIn = (all: readonly RecentWork[]): readonly RecentWork[] =>
  summed(all).filter((each) => isAcute(each) || isBurning(each));

function describeFailures(work: RecentWork, what: string): string {
  const [events, window] = isAcute(work) ? [work.minute, 'minute'] : [work.recent, 'five minutes'];
  return `${events.failed} of ${totalOf(events)} ${what} failed in the last ${window}, most recently with ${work.lastCode}`;
}

/** Returns the workflow with the most failed runs. */
export function mostFailingWorkflow(work: WorkFacts | undefined): AlertCulprit | undefined {
  const [worst] = summed(work?.runs ?? []);
  return worst?.recent.failed
    ? { tenant: worst.tenant, workflow: worst.name, state: 'failed' }
    : undefined;
}

/** A refused turn is no fault of the code, so `skein failures` does not list it. */
const OVERLOAD_ADVICE =
  'the turns were refused for lack of capacity; if skein status shows calls that wait for sandbox hosts, raise --host-memory or add nodes';

function turnAlert(work: RecentWork): WorkAlert {
  const { tenant, name: kind, method, version, lastKey: key } = work;
  const subject = `${shown(kind)}.${shown(method)} of tenant ${tenant}`;
  return {
    name: `${subject} is failing`,
    summary: `${subject} is failing: ${describeFailures(work, 'turns')} for the key ${shown(key)}${version && ` on ${version}`}`,
    advice:
      work.lastCode === 'OVERLOADED'
        ? OVERLOAD_ADVICE
        : `\`skein failures --actor ${kind}\` shows the error and its source line; then follow skein runbook failing-work`,
    culprit: { tenant, kind, method, key, ...(version && { version }) },
  };
}

function toolAlert(work: RecentWork): WorkAlert {
  const { tenant, name: tool } = work;
  const subject = `the tool ${shown(tool)} of tenant ${tenant}`;
  return {
    name: `${subject} is failing`,
    summary: `${subject} is failing: ${describeFailures(work, 'attempts')}`,
    advice: `\`skein runs --tenant ${tenant}\` lists the runs, and \`skein runs show ID\` has the last error; then follow skein runbook failing-work`,
    culprit: { tenant, tool },
  };
}

/** The actors of one kind that fail on the same method share an alert. */
function retryAlerts(retries: readonly FailingRetry[]): readonly WorkAlert[] {
  const worstFirst = retries.toSorted((a, b) => b.failures - a.failures);
  const idOf = ({ tenant, kind, method, cause }: FailingRetry) => [tenant, kind, method, cause];
  return groupsOf(worstFirst, idOf).map(([worst, ...others]) => {
    const { tenant, kind, key, method, cause, failures } = worst;
    const what = `the ${cause === 'message' ? 'durable message' : cause} ${shown(method)}`;
    const more = others.length > 0 ? `, and at least ${others.length} more keep failing` : '';
    return {
      name: `${what} of ${kind} actors of tenant ${tenant} keeps failing`,
      summary: `${what} of the actor ${kind}/${shown(key)} of tenant ${tenant} has failed ${failures} times in a row${more}`,
      advice: `\`skein failures --actor ${kind}\` shows the error. It is retried until it succeeds, so deploy a fix, or find it with \`skein actors failing --tenant ${tenant}\` and repair the actor; see skein runbook failing-work`,
      culprit: { tenant, kind, key, method },
    };
  });
}

const BACKLOG_CAUSES = {
  flow_control: ['for flow control', "raise the workflow's concurrency or rate limit"],
  replicas: ['for a free replica', 'start more replicas'],
  capacity: ['for capacity', "add nodes, raise the tenant's weight"],
} as const;

function backlogAlerts(
  backlogs: readonly RunBacklog[],
  ageMs = BACKLOG_AGE_MS,
): readonly WorkAlert[] {
  const oldestFirst = backlogs.toSorted((a, b) => b.oldestMs - a.oldestMs);
  return groupsOf(oldestFirst, ({ tenant }) => [tenant]).flatMap((parts) => {
    const { tenant, workflow, reason, oldestMs } = parts[0];
    // Runs that are only debounced have no age.
    const runs = parts.reduce((sum, each) => sum + (each.oldestMs > 0 ? each.runs : 0), 0);
    if (runs < BACKLOG_RUNS_MIN || ageMs === 0 || oldestMs < ageMs) return [];
    const [cause, remedy] = BACKLOG_CAUSES[reason];
    const waited =
      oldestMs < 120_000
        ? `${Math.floor(oldestMs / 1_000)} s`
        : `${Math.floor(oldestMs / 60_000)} minutes`;
    return {
      name: `the backlog of tenant ${tenant} is too old`,
      summary: `${runs} runs of tenant ${tenant} are queued, and the oldest${workflow && `, of ${shown(workflow)},`} has waited ${waited} ${cause}`,
      advice: `\`skein runs --tenant ${tenant} --state waiting\` lists them; ${remedy}, or start fewer runs`,
      culprit: { tenant, ...(workflow && { workflow, state: 'waiting' }) },
    };
  });
}

function regressionAlert(regression: Regression): WorkAlert {
  const { tenant, version, previous, work, outcomes, baseline, worst } = regression;
  const [name, bad] = version.split('@');
  const share = (of: Outcomes): string =>
    `${Math.round((100 * of.failed) / totalOf(of))} % of ${totalOf(of)}`;
  const where =
    work === 'runs'
      ? { workflow: worst.name, state: 'failed' }
      : { kind: worst.name, method: worst.method, key: worst.lastKey };
  return {
    name: `${version} of tenant ${tenant} fails more ${work} than the previous version`,
    summary: `${version} of tenant ${tenant} fails ${share(outcomes)} ${work}, mostly of ${shown([worst.name, worst.method].filter(Boolean).join('.'))}, while ${previous} failed ${share(baseline)}`,
    advice: `\`skein workflows deployments ${name} --tenant ${tenant} --withdraw ${bad}\` rolls back; see skein runbook bad-release`,
    culprit: { tenant, version, ...where },
  };
}

/** Returns the alerts about one node's hot keys, which must be sorted with the hottest first. */
export function hotKeyAlerts(node: NodeId, hotKeys: readonly HotKey[] = []): readonly Alert[] {
  const alerts = groupsOf(hotKeys, ({ tenant, kind }) => [tenant, kind]).map(([hottest]) => {
    const { tenant, kind, key, queued, isRefusing } = hottest;
    // Saturation is measured over a period, so the mailbox may be empty at this moment.
    const backlog = queued > 0 ? `, with ${counted(queued, 'message')} queued` : '';
    const effect = isRefusing ? 'is refusing messages' : `is saturated${backlog}`;
    return {
      name: `${kind} actors${tenant === DEFAULT_TENANT ? '' : ` of tenant ${tenant}`} are overloaded on ${node}`,
      summary: `the actor ${kind}/${shown(key)} of tenant ${tenant} on ${node} ${effect}, because ${isRefusing ? 'they' : 'messages'} arrive faster than it handles them`,
      advice:
        'skein top shows the longest mailboxes; spread the work over more keys, or slow the senders; if skein status shows calls that wait for sandbox hosts, add capacity instead',
      culprit: { tenant, kind, key },
    };
  });
  return limited(alerts);
}
