import type { Clock, NodeId, Timers } from '../../contracts/index.ts';
import { type RunSummary, rulesInForce } from '../../runs/index.ts';
import { groupDirOf } from '../../runtime/data-directory/index.ts';
import type { Membership, SkeinNode } from '../../runtime/index.ts';
import { readTenants, withoutStorageFull, workOf } from '../../runtime/index.ts';
import { readLastBackup } from '../../store/index.ts';
import { type Metrics, observeTenantGauge } from '../../telemetry/index.ts';
import type { MissingTool } from './alert-rules.ts';
import type { AlertsParts } from './alerts.ts';
import type { CrashFacts } from './crash-alerts.ts';
import type { OutcomeCounts } from './service-levels.ts';
import { type Regression, VersionRegressions } from './version-regressions.ts';
import type { WorkFacts } from './work-alerts.ts';

const MINUTE_MS = 60_000;

/** The sources of the observations. */
interface ObserverParts {
  readonly node: Pick<
    SkeinNode,
    | 'id'
    | 'approvals'
    | 'query'
    | 'activity'
    | 'status'
    | 'work'
    | 'deployments'
    | 'config'
    | 'schedules'
    | 'callLimits'
  >;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly metrics: Metrics | undefined;
  /** Undefined on a standalone node. */
  readonly place: Membership | undefined;
  readonly dataDir: string;
  readonly backlogAgeMs: number | undefined;
}

/**
 * Late, duplicate and other-version packets occur in normal operation and do not indicate an
 * attack.
 */
const BENIGN_REJECTIONS: ReadonlySet<string> = new Set(['stale', 'replayed', 'version']);

/** Returns a function that gives the increase over the last `spanMs` of a counter that starts at 0. */
function increaseOver({ monotonicMs }: Clock, spanMs: number): (total: number) => number {
  const seen = [{ atMs: monotonicMs(), total: 0 }];
  return (total) => {
    const nowMs = monotonicMs();
    seen.push({ atMs: nowMs, total });
    while ((seen[1]?.atMs ?? nowMs) <= nowMs - spanMs) seen.shift();
    return total - (seen[0]?.total ?? total);
  };
}

/** Returns the node that observes the whole cluster: the live member with the lowest ID. Members are sorted. */
export const clusterObserverOf = (self: NodeId, place: Membership | undefined): NodeId =>
  place?.members().find(({ node }) => node < self)?.node ?? self;

/** Returns the runs that wait for a tool, oldest first, and what the first of them needs. */
async function missingToolIn(node: ObserverParts['node']): Promise<MissingTool | undefined> {
  const found = await node.query({
    kind: 'runs',
    isOpen: true,
    code: 'TOOL_MISSING',
    order: 'oldest',
    limit: 1_000,
  });
  const runs = found.ok ? found.value.map(({ runId }) => runId) : [];
  if (runs[0] === undefined) return undefined;
  const first = await node.query({ kind: 'run', run: runs[0] });
  if (!first.ok) return { runs, reason: null };
  const wait = first.value.waits.find(
    (each) => each.kind === 'tool' && (each.reason ?? 'noReplica') === 'noReplica',
  );
  return {
    runs,
    reason: wait?.kind === 'tool' ? `no replica serves the tool ${wait.name}` : first.value.error,
  };
}

function crashObserver({ node, clock }: ObserverParts): () => Promise<CrashFacts> {
  const recent = (): ((counts: CrashFacts['hosts']) => CrashFacts['hosts']) => {
    const failedIn = increaseOver(clock, 5 * MINUTE_MS);
    const crashedIn = increaseOver(clock, 5 * MINUTE_MS);
    return ({ failed, crashed }) => ({ failed: failedIn(failed), crashed: crashedIn(crashed) });
  };
  const [ofHosts, ofThreads] = [recent(), recent()];
  return async () => {
    const { hosts, threads } = await workOf(node).local.sample();
    return { hosts: ofHosts(hosts), threads: ofThreads(threads) };
  };
}

/** Returns a function that observes the work of all nodes, if that is this node's task. */
function workObserver(parts: ObserverParts): () => Promise<WorkFacts | undefined> {
  const { node, clock, timers, place, metrics, backlogAgeMs } = parts;
  const versions = new VersionRegressions({
    compare: (tenant, ids) => node.deployments.compare(tenant, ids),
    clock,
    timers,
  });
  let regressions: readonly Regression[] = [];
  if (metrics)
    observeTenantGauge(metrics.tenantMeter, 'skein_version_regressed', () =>
      regressions.map(({ tenant, version, previous }) => [1, { tenant, version, previous }]),
    );
  return async () => {
    const isOwnTask = place?.isConnected() !== false && (await workOf(node).isFirstReporter());
    const report = isOwnTask ? await workOf(node).report() : undefined;
    regressions = report ? await versions.find(report) : [];
    return report && { ...report, regressions, backlogAgeMs };
  };
}

/** Returns a function that observes the node, and the cluster if that is this node's task. */
export function alertObserver(parts: ObserverParts): AlertsParts['observe'] {
  const { node, clock, place, dataDir } = parts;
  const { id } = node;
  const forgedIn = increaseOver(clock, MINUTE_MS);
  const crashesOf = crashObserver(parts);
  const workFacts = workObserver(parts);
  return async ({ lastMs, shortMs, longMs }) => {
    const [{ threads, waitingCalls }, status, crashes, work] = await Promise.all([
      node.activity(),
      node.status(),
      crashesOf(),
      workFacts(),
    ]);
    const { cluster, quarantined, policy, readiness, partitions, differences } = status;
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
      hotKeys: workOf(node).local.hotKeys(),
      crashes,
      work,
      failing: node.callLimits?.limiter.failing ?? [],
      waitingCalls,
      journal: status.journal && { ...status.journal, isCache: partitions !== null },
      drift: node.config.view().drift,
      forgedPackets: forgedIn(forged),
      quarantined: quarantined.map(({ skill }) => skill),
      wrong: cluster?.delegation?.wrong ?? [],
    };
    if (place?.isConnected() === false || clusterObserverOf(id, place) !== id) return own;
    const tenants = readTenants(groupDirOf(dataDir) ?? dataDir);
    const problem =
      rulesInForce(dataDir, groupDirOf(dataDir)).problem ??
      (tenants.ok ? undefined : tenants.error);
    const brokenRules = (problem?.message ?? policy.problem ?? undefined)?.slice(0, 300);
    const nowMs = clock.wallMs();
    // A query would wait for the missing owners, and then fail.
    const isWhole = !partitions?.unowned.length;
    const runsIn = async (state: 'paused' | 'running'): Promise<readonly RunSummary[]> => {
      const found = isWhole ? await node.query({ kind: 'runs', state, limit: 1_000 }) : undefined;
      return found?.ok ? found.value : [];
    };
    const endsIn = async (spanMs: number): Promise<OutcomeCounts> => {
      const ends = isWhole
        ? await node.query({ kind: 'ends', sinceMs: nowMs - spanMs, marksMidway: true })
        : undefined;
      return ends?.ok ? ends.value : {};
    };
    const asked = isWhole ? await node.approvals.list() : undefined;
    const waits = (asked?.ok ? asked.value : [])
      .filter(({ state }) => state === 'waiting')
      .map(({ requestedAtMs }) => nowMs - requestedAtMs);
    const ends = {
      last: await endsIn(lastMs),
      short: await endsIn(shortMs),
      long: await endsIn(longMs),
    };
    for (const run of await runsIn('paused')) waits.push(nowMs - run.changedAtMs);
    const changedMsAgo = (await runsIn('running')).map((run) => nowMs - run.changedAtMs);
    const awaitedMs = Math.max(0, ...waits);
    const members = { dead: place?.dead() ?? [], heard: place?.members().length ?? 1 };
    const failingSchedules = [...(await node.schedules.startErrors())].flatMap(([name, error]) =>
      error === null ? [] : { name, error },
    );
    const backup = readLastBackup(dataDir, groupDirOf(dataDir));
    const storage = partitions?.storage;
    // An outage has an alert of its own.
    const unowned = partitions?.outage === null ? partitions.unowned.length : 0;
    const { current = 0, configured, warnings, unsafe: unsafeNats } = cluster?.replication ?? {};
    const replicaWarnings =
      partitions?.outage === null && current < (configured ?? 0) ? warnings : [];
    return {
      ...own,
      brokenRules,
      differences,
      cluster: {
        ...members,
        ends,
        awaitedMs,
        changedMsAgo,
        storage,
        backup: backup && { ageMs: nowMs - backup.atMs, maxAgeMs: backup.maxAgeMs },
        streams: [
          ...(cluster?.replication?.streams ?? []),
          { stream: 'blobs', usage: status.blobStore },
        ],
        unowned,
        replicaWarnings,
        unsafeNats,
        failingSchedules,
        missingTool: isWhole ? await missingToolIn(node) : undefined,
      },
    };
  };
}
