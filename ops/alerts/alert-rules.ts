/** The conditions of the built-in alerts. Pure functions of a node's observations. */

import type { Distrust } from '../../actors/index.ts';
import { counted, NATS_UPGRADE_ADVICE, type NodeId, streamKeyOf } from '../../contracts/index.ts';
import type { BusyActor } from '../../kernel/index.ts';
import {
  DIFFERENCE_ADVICE,
  describeDifferences,
  describeUsage,
  JOURNAL_ADVICE,
  JOURNAL_RATIOS,
  type RuleDifference,
  STORAGE_ADVICE,
  STORAGE_RATIOS,
  type StorageUsage,
  storageLevelOf,
} from '../../runs/index.ts';
import type { Alert, ConfigView, HotKey } from '../../runtime/index.ts';
import { JOURNAL_UNWRITABLE, NATS_UNREACHABLE } from '../../runtime/index.ts';
import type { DownNode } from '../../supervisor/index.ts';
import { type CrashFacts, crashAlerts } from './crash-alerts.ts';
import {
  FAILURES_MIN,
  FAST_BURN,
  failureCauses,
  type OutcomeCounts,
  type ServiceLevel,
  SLO_WINDOW_DAYS,
  serviceLevelOf,
} from './service-levels.ts';
import { hotKeyAlerts, mostFailingWorkflow, type WorkFacts, workAlerts } from './work-alerts.ts';

/** The runs that wait for a tool, and the error with which the first of them was paused. */
export interface MissingTool {
  readonly runs: readonly string[];
  readonly reason: string | null;
}

interface BackupAge {
  readonly ageMs: number;
  /** This is 0 if the operator wants no alert. */
  readonly maxAgeMs: number;
}

interface StreamUsage {
  readonly stream: string;
  readonly usage?: StorageUsage;
}

/** A tool or host whose calls a circuit breaker holds. */
interface HeldCalls {
  /** The tenant that serves it. */
  readonly owner: string;
  readonly name: string;
  /** The tenants whose calls are held, the one with the most first. */
  readonly callers: readonly string[];
}

/** The observations from which alerts are derived. */
export interface AlertFacts {
  readonly node: NodeId;
  /** The reasons why this node is not ready, other than a drain. */
  readonly troubles: readonly string[];
  /** Describes what the node is operating without. */
  readonly degraded?: string | undefined;
  readonly journal?: (StorageUsage & { readonly isCache: boolean }) | undefined;
  /** The node's busy actors, longest mailbox first. */
  readonly busy: readonly BusyActor[];
  readonly hotKeys?: readonly HotKey[];
  readonly crashes?: CrashFacts;
  /** The work of all nodes. Undefined if another node evaluates it. */
  readonly work?: WorkFacts | undefined;
  /** The tools and hosts whose calls the node holds because they keep failing, with the tenants that serve them. */
  readonly failing?: readonly HeldCalls[];
  /** The number of skill calls waiting for a free slot. */
  readonly waitingCalls: number;
  /** The number of forged or corrupted packets in the last minute. */
  readonly forgedPackets: number;
  /** The skills that are quarantined because their host processes crashed repeatedly. */
  readonly quarantined: readonly string[];
  /** The nodes that returned wrong results to this node, with the skill. */
  readonly wrong: readonly Distrust[];
  /** The problem in a rules file. The other nodes of the group see the same one. */
  readonly brokenRules?: string | undefined;
  /** The items in which this node or its files differ from the cluster's configuration. */
  readonly drift?: ConfigView['drift'];
  /** The access rules in which the members differ. Undefined if another node evaluates them. */
  readonly differences?: readonly RuleDifference[] | undefined;
  /** The nodes of the group that should be running but are not, according to the supervisor. */
  readonly down: readonly DownNode[];
  /** Cluster-wide observations. Undefined if another node evaluates them. */
  readonly cluster?:
    | {
        /**
         * The dead members. `heard` is the number of other members, including this node.
         */
        readonly dead: readonly NodeId[];
        readonly heard: number;
        /** The outcomes of runs in the last minute, five minutes and hour. */
        readonly ends: {
          readonly last: OutcomeCounts;
          readonly short: OutcomeCounts;
          readonly long: OutcomeCounts;
        };
        /** The longest time that an approval request or paused run has been waiting. */
        readonly awaitedMs: number;
        /** The age of the latest event of each running run. */
        readonly changedMsAgo: readonly number[];
        readonly storage?: StorageUsage | null | undefined;
        readonly backup?: BackupAge | undefined;
        readonly streams?: readonly StreamUsage[] | undefined;
        /** The number of partitions that no node serves. */
        readonly unowned?: number | undefined;
        /** The faults that cost the cluster's data a copy. */
        readonly replicaWarnings?: readonly string[] | undefined;
        /** Names the NATS servers that are too old for replicated streams. */
        readonly unsafeNats?: string | undefined;
        readonly missingTool?: MissingTool | undefined;
        /** The schedules whose last run could not start. */
        readonly failingSchedules?: readonly { readonly name: string; readonly error: string }[];
      }
    | undefined;
}

const HOUR_MS = 3_600_000;
const OBJECTIVE = { percent: 99 };
/** Longer than any single call can take. */
const STALLED_MS = 900_000;
/** An actor counts as stuck after this long on one message while others are queued. */
const STUCK_MS = 300_000;
/** Fewer waiting calls indicate only a brief burst. */
const CALLS_MIN = 10;
/** Fewer rejected packets may be ordinary network corruption. */
const FORGED_MIN = 100;
const RUNS_NAMED = 5;
const TENANTS_NAMED = 5;

/** The runbook for each reason why a node is not ready. */
const RUNBOOKS = [
  [NATS_UNREACHABLE, 'skein runbook nats-away'],
  [JOURNAL_UNWRITABLE, 'skein runbook full-disk'],
] as const;

/** Returns the alerts whose conditions hold now. */
export const alertsIn = (facts: AlertFacts): readonly Alert[] => [
  ...ownAlerts(facts),
  ...clusterAlerts(facts),
  ...workAlerts(facts.work),
];

/** Returns the alerts about the node and its group. */
function ownAlerts(facts: AlertFacts): readonly Alert[] {
  const { node, troubles, busy, waitingCalls, forgedPackets, quarantined, down, wrong } = facts;
  const unready = troubles.map((trouble) => ({
    // The text after the colon varies, and an alert's name must be stable.
    name: `${node}: ${trouble.split(':', 1)}`,
    summary: `${node} is not ready: ${trouble}`,
    advice: `${RUNBOOKS.find(([of]) => trouble.startsWith(of))?.[1] ?? 'skein status'}, and skein doctor on the node's machine`,
  }));
  const full = {
    name: `${node}: calls are queued`,
    summary: `${waitingCalls} skill calls are waiting for a free slot on ${node}`,
    advice: 'skein top shows what occupies the slots; then follow skein runbook runaway-skill',
  };
  const forged = {
    name: `${node}: forged packets`,
    summary: `${node} rejected ${forgedPackets} packets in the last minute: they were not signed by a member, or were modified in transit`,
    advice: 'skein runbook forged-packets. If you have evicted a member, stop it',
  };
  const quarantines = quarantined.map((skill) => ({
    name: `${skill} is quarantined on ${node}`,
    summary: `${node} has quarantined ${skill} because its sandbox processes crashed repeatedly`,
    advice:
      'skein status shows when the quarantine ends, and skein logs --level error shows why the processes crashed',
  }));
  const outages = (facts.failing ?? []).map((held) => heldCallsAlert(node, held));
  const wrongResults = wrong.map(({ node: by, skill }) => ({
    name: `${by} returns wrong results for ${skill}`,
    summary: `${by} returned a wrong result for ${skill}: re-execution on ${node} gave a different result`,
    advice: 'skein dispute, and skein runbook reward-mismatch',
  }));
  const broken = {
    name: 'a rules file is invalid',
    summary: `a rules file is invalid, and its last valid version still applies: ${facts.brokenRules}`,
    advice: 'skein validate',
  };
  const degradedAlert = {
    name: `${node}: degraded`,
    summary: `${node} is ${facts.degraded}`,
    advice: 'skein status, and skein doctor',
  };
  const downAlerts = down.map(({ name, why, code }) => ({
    name: `${name} is down`,
    summary: `${name} ${why}`,
    advice:
      code === 'JOURNAL_CORRUPT'
        ? 'skein runbook damaged-journal'
        : 'skein runbook node-does-not-start, or skein runbook dead-node if it was killed',
  }));
  return [
    ...(facts.brokenRules === undefined ? [] : [broken]),
    ...(facts.degraded === undefined ? [] : [degradedAlert]),
    ...journalAlert(facts),
    ...driftAlert(facts),
    ...differenceAlert(facts),
    ...downAlerts,
    ...unready,
    ...busy.flatMap(stuckAlert),
    ...hotKeyAlerts(node, facts.hotKeys),
    ...crashAlerts(node, facts.crashes),
    ...outages,
    ...quarantines,
    ...wrongResults,
    ...(waitingCalls >= CALLS_MIN ? [full] : []),
    ...(forgedPackets >= FORGED_MIN ? [forged] : []),
  ];
}

function driftAlert({ node, drift = [] }: AlertFacts): readonly Alert[] {
  const [first] = drift;
  if (!first) return [];
  const more = drift.length > 1 ? `, and in ${counted(drift.length - 1, 'more item')}` : '';
  return [
    {
      name: `${node}: configuration drift`,
      summary: `${node} has drifted in ${first.name} (${first.reason.slice(0, 300)})${more}`,
      advice: "skein config and skein apply --dry-run on the node's machine",
    },
  ];
}

function differenceAlert({ differences = [] }: AlertFacts): readonly Alert[] {
  if (differences.length === 0) return [];
  return [
    {
      name: 'nodes differ in policy or secrets',
      summary: `the nodes differ in ${describeDifferences(differences)}`,
      advice: DIFFERENCE_ADVICE,
    },
  ];
}

/** Returns the alerts about the whole cluster. */
export function clusterAlerts({ node, down, cluster, work }: AlertFacts): readonly Alert[] {
  if (!cluster) return [];
  const { heard, ends, awaitedMs, changedMsAgo } = cluster;
  const dead = cluster.dead.filter((each) => !down.some(({ node: of }) => of === each));
  const isolated = {
    name: `${node} is isolated`,
    summary: `${node} cannot reach ${dead.join(', ')}: either they are down, or ${node} is partitioned from them`,
    advice:
      'skein runbook partition if the other nodes are running, and skein runbook dead-node if they are not',
  };
  // A node without a majority cannot tell whether the others are down or it is isolated.
  const unreachable =
    dead.length >= heard && dead.length > 0
      ? [isolated]
      : dead.map((each) => ({
          name: `${each} is unreachable`,
          summary: `${each} is unreachable: its runs fail over to the other nodes`,
          advice:
            'skein runbook dead-node. If the process is running, skein runbook partition, or skein runbook slow-consumer if it is unresponsive',
        }));
  const [last, short, long] = [ends.last, ends.short, ends.long].map((each) =>
    serviceLevelOf(each, OBJECTIVE),
  ) as [ServiceLevel, ServiceLevel, ServiceLevel];
  const isBurning =
    short.burnRate > FAST_BURN && long.burnRate > FAST_BURN && short.notWell >= FAILURES_MIN;
  // After a healthy hour, the hourly average takes minutes to reveal a total outage.
  const isAcute = last.notWell >= FAILURES_MIN && 2 * last.notWell >= last.runs;
  const [[code = ''] = []] = failureCauses(isAcute ? ends.last : ends.short);
  const { notWell, runs } = isAcute ? last : short;
  const failing = {
    name: 'runs are failing',
    summary: `${notWell} of ${runs} runs failed in the last ${isAcute ? 'minute' : 'five minutes'}, mostly with ${code}${isAcute ? '' : `: at this burn rate the ${SLO_WINDOW_DAYS}-day error budget lasts ${counted(Math.ceil((24 * SLO_WINDOW_DAYS) / short.burnRate), 'hour')}`}`,
    advice: 'skein failures, and skein runbook bad-release if code has changed',
    culprit: mostFailingWorkflow(work),
  };
  const awaited = {
    name: 'operator action is overdue',
    summary: 'an approval request or a paused run has been waiting for more than an hour',
    advice: 'skein approvals ls, and skein runs --state paused',
  };
  const stalledCount = changedMsAgo.filter((ms) => ms > STALLED_MS).length;
  const stalled = {
    name: 'runs are stalled',
    summary: `${counted(stalledCount, 'running run has', 'running runs have')} made no progress for 15 minutes`,
    advice: 'skein top, and skein runs --state running',
  };
  const unowned = {
    name: 'partitions have no owner',
    summary: `${counted(cluster.unowned ?? 0, 'partition has', 'partitions have')} no owner: some runs cannot be read or continued`,
    advice: 'skein status, and skein doctor',
  };
  const { replicaWarnings = [], unsafeNats } = cluster;
  const replicas = {
    name: 'replicas are out of sync',
    summary: `the cluster's data has fewer copies than configured: ${replicaWarnings[0]}`,
    advice: 'skein status shows which nats-server to restore',
  };
  const schedules = (cluster.failingSchedules ?? []).map(({ name, error }) => ({
    name: `schedule ${name} cannot start`,
    summary: `schedule ${name} cannot start its run: ${error.slice(0, 300)}`,
    advice: `correct the schedule or add what it needs, and then skein schedules run ${name}; or skein schedules pause ${name}`,
  }));
  return [
    ...unreachable,
    ...(unsafeNats === undefined
      ? []
      : [{ name: 'NATS version is unsafe', summary: unsafeNats, advice: NATS_UPGRADE_ADVICE }]),
    ...(replicaWarnings.length > 0 ? [replicas] : []),
    ...(cluster.unowned ? [unowned] : []),
    ...storageAlerts(cluster.storage),
    ...(cluster.streams ?? []).flatMap(streamAlert),
    ...backupAlert(cluster.backup),
    ...(isBurning || isAcute ? [failing] : []),
    ...schedules,
    ...(cluster.missingTool ? [missingToolAlert(cluster.missingTool)] : []),
    ...(awaitedMs > HOUR_MS ? [awaited] : []),
    ...(stalledCount > 0 ? [stalled] : []),
  ];
}

function heldCallsAlert(node: string, { owner, name, callers }: HeldCalls): Alert {
  const [most = owner, ...others] = callers;
  const named = callers.slice(0, TENANTS_NAMED).join(', ');
  const whose = `${others.length > 0 ? 'tenants' : 'tenant'} ${named}${callers.length > TENANTS_NAMED ? ', …' : ''}`;
  return {
    name: `${name} of tenant ${owner} keeps failing on ${node}`,
    summary: `${node} is holding calls of ${name} (tenant ${owner}) from the ${whose}, because they keep failing`,
    advice: `\`skein runs --tenant ${most}\` lists the waiting runs${others.length > 0 ? ' of the tenant that has the most' : ''}, and \`skein runs show ID\` has the last error; they continue once a call succeeds`,
    culprit: { tenant: owner, tool: name },
  };
}

function missingToolAlert({ runs, reason }: MissingTool): Alert {
  const named = runs
    .slice(0, RUNS_NAMED)
    .map((run, at) => (at === 0 && reason ? `${run} (${reason})` : run));
  return {
    name: 'runs wait for a missing tool',
    summary: `${counted(runs.length, 'run is', 'runs are')} waiting for a missing tool: ${named.join(', ')}${runs.length > RUNS_NAMED ? ', …' : ''}`,
    advice:
      'deploy the tool to every node, or the actor method that skein runs ID names, and the runs continue by themselves; skein runs --state paused lists them',
  };
}

/** The warning stays while the storage is full, so that it is not reported as resolved. */
function storageAlerts(usage: StorageUsage | null | undefined): readonly Alert[] {
  const level = storageLevelOf(usage);
  if (!usage || level === 'ok') return [];
  const filling = {
    name: 'cluster storage is filling up',
    summary: `the cluster's storage is filling up (${describeUsage(usage)}): new runs are refused from ${100 * STORAGE_RATIOS.full} %`,
    advice: STORAGE_ADVICE,
  };
  const full = {
    name: 'cluster storage is full',
    summary: `the cluster's storage is full (${describeUsage(usage)}): new runs are refused`,
    advice: STORAGE_ADVICE,
  };
  return level === 'full' ? [full, filling] : [filling];
}

/** The stream of the retained runs has the alerts above. */
function streamAlert({ stream, usage }: StreamUsage): readonly Alert[] {
  const key = streamKeyOf(stream);
  if (!usage || key === 'data' || storageLevelOf(usage) === 'ok') return [];
  return [
    {
      name: `stream ${key} is filling up`,
      summary: `the stream ${stream} is filling up (${describeUsage(usage)}): it rejects writes when it is full`,
      advice: `Raise its limit with --stream-storage ${key}=SIZE${key === 'nodes' ? ', or set or shorten --keep-audit' : ''}`,
    },
  ];
}

function journalAlert({ node, journal }: AlertFacts): readonly Alert[] {
  const ratio = JOURNAL_RATIOS[journal?.isCache ? 'clustered' : 'standalone'];
  if (!journal || journal.bytes < journal.maxBytes * ratio) return [];
  const effect = journal.isCache
    ? 'it has no room to cache runs'
    : 'finished runs are deleted early when it is full';
  const summary = `the journal of ${node} is filling up (${describeUsage(journal)}): ${effect}`;
  return [{ name: `the journal of ${node} is filling up`, summary, advice: JOURNAL_ADVICE }];
}

function backupAlert(backup: BackupAge | undefined): readonly Alert[] {
  if (!backup?.maxAgeMs || backup.ageMs <= backup.maxAgeMs) return [];
  return [
    {
      name: 'backup is overdue',
      summary: `the last backup is ${(backup.ageMs / HOUR_MS).toFixed(1)} hours old`,
      advice: 'Run skein backup, and check the job that should. Its --alert-after sets this limit',
    },
  ];
}

function stuckAlert({ address, turn, waiting }: BusyActor): readonly Alert[] {
  if (!turn || turn.forMs < STUCK_MS || waiting === 0) return [];
  const minutes = Math.floor(turn.forMs / 60_000);
  return [
    {
      name: `${address} is stuck`,
      summary: `${address} has been processing one message, ${turn.type}, for ${minutes} minutes, with ${waiting} more queued`,
      advice:
        'skein top shows which reply the actor is waiting for, and skein profile shows what its thread is doing',
    },
  ];
}
