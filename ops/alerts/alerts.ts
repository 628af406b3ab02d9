/**
 * Built-in alerting that needs no Prometheus. Every node evaluates its own state, and one node also
 * evaluates the cluster's. Alerts that fire or resolve together are sent to the operator's channel
 * in one notification.
 */

import { hash } from 'node:crypto';
import type { Distrust } from '../../actors/index.ts';
import {
  type Clock,
  counted,
  DEFAULT_TENANT,
  failure,
  type Json,
  LIMITS,
  type Log,
  type NodeId,
  type Result,
  reasonOf,
  type Timers,
} from '../../contracts/index.ts';
import { groupDirOf } from '../../data-directory/index.ts';
import type { BusyActor } from '../../kernel/index.ts';
import {
  describeUsage,
  rulesInForce,
  STORAGE_ADVICE,
  STORAGE_RATIOS,
  type StorageUsage,
  storageLevelOf,
} from '../../runs/index.ts';
import type { Alert, Membership, SkeinNode, StandingAlert } from '../../runtime/index.ts';
import {
  JOURNAL_UNWRITABLE,
  NATS_UNREACHABLE,
  readTenants,
  withoutStorageFull,
} from '../../runtime/index.ts';
import type { Notify } from '../../sandbox/index.ts';
import type { DownNode } from '../../supervisor/index.ts';
import {
  FAST_BURN,
  failureCauses,
  type OutcomeCounts,
  type ServiceLevel,
  SLO_WINDOW_DAYS,
  serviceLevelOf,
} from './service-levels.ts';

/** The observations from which alerts are derived. */
export interface AlertFacts {
  readonly node: NodeId;
  /** The reasons why this node is not ready, other than a drain. */
  readonly troubles: readonly string[];
  /** Describes what the node is operating without. */
  readonly degraded?: string | undefined;
  /** The node's busy actors, longest mailbox first. */
  readonly busy: readonly BusyActor[];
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
  /** The nodes of the group that should be running but are not, according to the supervisor. */
  readonly down: readonly DownNode[];
  /** Cluster-wide observations. Undefined if another node evaluates them. */
  readonly cluster?:
    | {
        /**
         * The members declared dead. `heard` is the number of other members, including this node.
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
        /** The number of partitions that no node serves. */
        readonly unowned?: number | undefined;
      }
    | undefined;
}

const MINUTE_MS = 60_000;
const HOUR_MS = 3_600_000;
const SHORT_MS = 300_000;
const OBJECTIVE = { percent: 99 };
/** Longer than any single call can take. */
const STALLED_MS = 900_000;
/** An actor counts as stuck after this long on one message while others are queued. */
const STUCK_MS = 300_000;
/** Fewer waiting calls indicate only a brief burst. */
const CALLS_MIN = 10;
/** Fewer rejected packets may be ordinary network corruption. */
const FORGED_MIN = 100;
/** A single failed run in a quiet period must not page the operator. */
const FAILURES_MIN = 5;

/** The runbook for each reason why a node is not ready. */
const RUNBOOKS = [
  [NATS_UNREACHABLE, 'skein runbook nats-away'],
  [JOURNAL_UNWRITABLE, 'skein runbook full-disk'],
] as const;

/** Returns the alerts whose conditions hold now. */
export const alertsIn = (facts: AlertFacts): readonly Alert[] => [
  ...ownAlerts(facts),
  ...(facts.cluster ? clusterAlerts(facts, facts.cluster) : []),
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
    advice: 'skein runbook forged-packets',
  };
  const quarantines = quarantined.map((skill) => ({
    name: `${skill} is quarantined on ${node}`,
    summary: `${node} has quarantined ${skill} because its sandbox processes crashed repeatedly`,
    advice:
      'skein status shows when the quarantine ends, and skein logs --level error shows why the processes crashed',
  }));
  const wrongResults = wrong.map(({ node: by, skill }) => ({
    name: `${by} returns wrong results for ${skill}`,
    summary: `${by} returned a wrong result for ${skill}: re-execution on ${node} gave a different result`,
    advice: 'skein dispute; if the skill is deterministic, remove the node from member-keys',
  }));
  const broken = {
    name: 'a rules file is invalid',
    summary: `a rules file is invalid, and its last valid version still applies: ${facts.brokenRules}`,
    advice: 'skein validate',
  };
  const degradedAlert = {
    name: `${node}: degraded`,
    summary: `${node} is ${facts.degraded}`,
    advice: 'skein explain STORE_UNAVAILABLE',
  };
  const downAlerts = down.map(({ name, why, code }) => ({
    name: `${name} is down`,
    summary: `${name} ${why}`,
    advice: `skein runbook ${code === 'JOURNAL_CORRUPT' ? 'damaged-journal' : 'node-does-not-start'}`,
  }));
  return [
    ...(facts.brokenRules === undefined ? [] : [broken]),
    ...(facts.degraded === undefined ? [] : [degradedAlert]),
    ...downAlerts,
    ...unready,
    ...busy.flatMap(stuckAlert),
    ...quarantines,
    ...wrongResults,
    ...(waitingCalls >= CALLS_MIN ? [full] : []),
    ...(forgedPackets >= FORGED_MIN ? [forged] : []),
  ];
}

function clusterAlerts(
  { node, down }: AlertFacts,
  cluster: NonNullable<AlertFacts['cluster']>,
): readonly Alert[] {
  const { heard, ends, awaitedMs, changedMsAgo } = cluster;
  const dead = cluster.dead.filter((each) => !down.some(({ node: of }) => of === each));
  const isolated = {
    name: `${node} is isolated`,
    summary: `${node} cannot reach ${dead.join(', ')}: either they are down, or ${node} is partitioned from them`,
    advice: 'skein runbook partition',
  };
  // A node without a majority cannot tell whether the others are down or it is isolated.
  const unreachable =
    dead.length >= heard && dead.length > 0
      ? [isolated]
      : dead.map((each) => ({
          name: `${each} is unreachable`,
          summary: `${each} is unreachable: its runs fail over to the other nodes`,
          advice:
            'skein runbook partition, or skein runbook slow-consumer if the process is running but unresponsive',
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
    summary: `${notWell} of ${runs} runs failed in the last ${isAcute ? 'minute' : 'five minutes'}, mostly with ${code}${isAcute ? '' : `: at this burn rate the ${SLO_WINDOW_DAYS}-day error budget lasts two days`}`,
    advice: 'skein failures, and skein runbook bad-release if a skill has changed',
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
    summary: `${counted(cluster.unowned ?? 0, 'partition has', 'partitions have')} no owner: their runs cannot be read or continued`,
    advice: 'skein status, and skein doctor',
  };
  return [
    ...unreachable,
    ...(cluster.unowned ? [unowned] : []),
    ...storageAlerts(cluster.storage),
    ...(isBurning || isAcute ? [failing] : []),
    ...(awaitedMs > HOUR_MS ? [awaited] : []),
    ...(stalledCount > 0 ? [stalled] : []),
  ];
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

/** The sources of the observations. */
interface ObserverParts {
  readonly node: Pick<SkeinNode, 'id' | 'approvals' | 'query' | 'activity' | 'status'>;
  readonly clock: Clock;
  /** Undefined on a standalone node. */
  readonly place: Membership | undefined;
  readonly dataDir: string;
}

/**
 * Late, duplicate and other-version packets occur in normal operation and do not indicate an
 * attack.
 */
const BENIGN_REJECTIONS: ReadonlySet<string> = new Set(['stale', 'replayed', 'version']);

/** Returns a function that gives a counter's increase over the last minute. */
function lastMinute({ monotonicMs }: Clock): (total: number) => number {
  const seen: { readonly atMs: number; readonly total: number }[] = [];
  return (total) => {
    const nowMs = monotonicMs();
    seen.push({ atMs: nowMs, total });
    while ((seen[1]?.atMs ?? nowMs) <= nowMs - MINUTE_MS) seen.shift();
    return total - (seen[0]?.total ?? total);
  };
}

/**
 * Returns a function that observes the node. The live member with the lowest ID also observes the
 * cluster.
 */
export function alertObserver(parts: ObserverParts): AlertsParts['observe'] {
  const { node, clock, place, dataDir } = parts;
  const { id } = node;
  const forgedIn = lastMinute(clock);
  return async ({ lastMs, shortMs, longMs }) => {
    const [{ threads, waitingCalls }, { cluster, quarantined, policy, readiness, partitions }] =
      await Promise.all([node.activity(), node.status()]);
    const refused = Object.entries(cluster?.refused ?? {});
    const forged = refused.reduce(
      (sum, [why, of]) => sum + (BENIGN_REJECTIONS.has(why) ? 0 : of),
      0,
    );
    const own = {
      troubles: readiness.troubles,
      // One node reports full storage for the whole cluster.
      degraded: withoutStorageFull(readiness.degraded),
      node: id,
      busy: threads.flatMap(({ actors }) => actors),
      waitingCalls,
      forgedPackets: forgedIn(forged),
      quarantined: quarantined.map(({ skill }) => skill),
      wrong: cluster?.delegation?.wrong ?? [],
    };
    const isFirst = (place?.members() ?? []).every((member) => member.node >= id);
    if (place?.isConnected() === false || !isFirst) return own;
    const tenants = readTenants(groupDirOf(dataDir) ?? dataDir);
    const problem =
      rulesInForce(dataDir, groupDirOf(dataDir)).problem ??
      (tenants.ok ? undefined : tenants.error);
    const brokenRules = (problem?.message ?? policy.problem ?? undefined)?.slice(0, 300);
    const nowMs = clock.wallMs();
    const endsIn = async (spanMs: number): Promise<OutcomeCounts> => {
      const ends = await node.query({ kind: 'ends', sinceMs: nowMs - spanMs });
      return ends.ok ? ends.value : {};
    };
    const asked = await node.approvals.list(LIMITS.mailboxCapacity);
    const waits = (asked.ok ? asked.value : [])
      .filter(({ state }) => state === 'waiting')
      .map(({ requestedAtMs }) => nowMs - requestedAtMs);
    const ends = {
      last: await endsIn(lastMs),
      short: await endsIn(shortMs),
      long: await endsIn(longMs),
    };
    const paused = await node.query({ kind: 'runs', state: 'paused', limit: 1_000 });
    for (const run of paused.ok ? paused.value : []) waits.push(nowMs - run.changedAtMs);
    const running = await node.query({ kind: 'runs', state: 'running', limit: 1_000 });
    const changedMsAgo = (running.ok ? running.value : []).map((run) => nowMs - run.changedAtMs);
    const awaitedMs = Math.max(0, ...waits);
    const members = { dead: place?.dead() ?? [], heard: place?.members().length ?? 1 };
    const storage = partitions?.storage;
    // An outage has an alert of its own.
    const unowned = partitions?.outage === null ? partitions.unowned.length : 0;
    return {
      ...own,
      brokenRules,
      cluster: { ...members, ends, awaitedMs, changedMsAgo, storage, unowned },
    };
  };
}

export interface AlertsParts {
  readonly node: NodeId;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Log;
  readonly notify: Pick<Notify, 'send'>;
  /** The notification channel. Without one, alerts appear only in `list` and the log. */
  readonly channel: string | undefined;
  readonly observe: (windows: {
    readonly lastMs: number;
    readonly shortMs: number;
    readonly longMs: number;
  }) => Promise<Omit<AlertFacts, 'down'>>;
}

const EVALUATION_INTERVAL_MS = 15_000;
const WINDOWS = { lastMs: MINUTE_MS, shortMs: SHORT_MS, longMs: HOUR_MS };
/**
 * An alert fires after this many consecutive evaluations find its condition, and resolves after as
 * many do not.
 */
const CONSECUTIVE_EVALUATIONS = 2;

interface TrackedAlert extends Omit<StandingAlert, 'isTold'> {
  /**
   * The number of consecutive evaluations that found the condition, or, if negative, that did not.
   */
  streak: number;
  isTold: boolean;
}

/** Evaluates a node's alerts periodically and sends the notifications. */
export class Alerts {
  readonly #parts: AlertsParts;
  readonly #tracked = new Map<string, TrackedAlert>();
  #down: readonly DownNode[] = [];
  #isClosed = false;

  constructor(parts: AlertsParts) {
    this.#parts = parts;
    this.#scheduleEvaluation();
  }

  /** Returns the alerts whose conditions hold now, notified or not, oldest first. */
  readonly list = async (): Promise<readonly StandingAlert[]> => {
    const { clock, node } = this.#parts;
    const found = alertsIn({ ...(await this.#parts.observe(WINDOWS)), down: this.#down });
    return found
      .map((alert) => {
        const { sinceMs = clock.wallMs(), isTold = false } = this.#tracked.get(alert.name) ?? {};
        return { ...alert, node, sinceMs, isTold };
      })
      .toSorted((a, b) => a.sinceMs - b.sinceMs);
  };

  /**
   * Sends a test notification. Fails with SERVICE_UNKNOWN if no channel is configured, or as the
   * channel does.
   */
  readonly test = async (): Promise<Result<Json>> =>
    this.#parts.channel === undefined
      ? failure('SERVICE_UNKNOWN', { service: 'an alert channel (--alerts-to)', section: 'notify' })
      : this.#send('test alert', 'This is a test of alert delivery. No action is needed.', 'test');

  /** Receives the list of down nodes from the group's supervisor. */
  readonly hear = (down: readonly DownNode[]): void => {
    this.#down = down;
  };

  close(): void {
    this.#isClosed = true;
  }

  #scheduleEvaluation(): void {
    this.#parts.timers.after(EVALUATION_INTERVAL_MS, () => {
      if (this.#isClosed) return;
      const evaluated = this.evaluate().catch((thrown: unknown) => {
        this.#parts.log.warn('alert evaluation failed', {
          reason: reasonOf(thrown),
        });
      });
      void evaluated.then(() => this.#scheduleEvaluation());
    });
  }

  async evaluate(): Promise<void> {
    const { clock, node, observe, channel, log } = this.#parts;
    const found = alertsIn({ ...(await observe(WINDOWS)), down: this.#down });
    const names = new Set(found.map(({ name }) => name));
    for (const alert of found) {
      const before = this.#tracked.get(alert.name);
      const streak = Math.max(0, before?.streak ?? 0) + 1;
      const since = { sinceMs: clock.wallMs(), isTold: false, ...before };
      this.#tracked.set(alert.name, { ...since, ...alert, node, streak });
    }
    for (const alert of this.#tracked.values())
      if (!names.has(alert.name)) alert.streak = Math.min(0, alert.streak) - 1;
    const all = [...this.#tracked.values()];
    const firing = all.filter(({ isTold, streak }) => !isTold && streak >= CONSECUTIVE_EVALUATIONS);
    const resolved = all.filter(
      ({ isTold, streak }) => isTold && streak <= -CONSECUTIVE_EVALUATIONS,
    );
    for (const { name, isTold, streak } of all)
      if (!isTold && streak < 0) this.#tracked.delete(name);
    if (firing.length + resolved.length === 0) return;
    for (const { summary: alert } of firing) log.warn('alert firing', { alert });
    for (const { name: alert } of resolved) log.warn('alert resolved', { alert });
    const text = [...firing.map(textOf), ...resolved.map(({ name }) => `resolved: ${name}`)].join(
      '\n\n',
    );
    const subject =
      firing.length > 0
        ? `${firing[0]?.summary}${more(firing.length)}`
        : `resolved: ${resolved[0]?.name}${more(resolved.length)}`;
    const id = hash(
      'sha256',
      JSON.stringify(
        [firing, resolved].map((some) => some.map(({ name, sinceMs }) => [name, sinceMs])),
      ),
    );
    const sent =
      channel === undefined ? { ok: true } : await this.#send(subject, text, id.slice(0, 32));
    // A failed notification is retried at the next evaluation.
    if (!sent.ok) return;
    for (const alert of firing) alert.isTold = true;
    for (const { name } of resolved) this.#tracked.delete(name);
  }

  async #send(subject: string, text: string, id: string): Promise<Result<Json>> {
    const { notify, channel = '', log } = this.#parts;
    const note = { channel, subject: `Skein: ${subject}`.slice(0, 200), text, id: `alert-${id}` };
    const sent = await notify.send({ ...note, tenant: DEFAULT_TENANT, skill: 'skein' });
    if (!sent.ok) log.warn('alert notification failed', { channel, error: sent.error.message });
    return sent;
  }
}

const more = (count: number): string => (count > 1 ? `, and ${count - 1} more` : '');

const textOf = ({ summary, advice, sinceMs }: TrackedAlert): string =>
  `${summary}\nsince ${new Date(sinceMs).toISOString()}\nnext step: ${advice}`;
