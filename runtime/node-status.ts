/** What a node reports about itself: its readiness, its status, and the facts that its group's supervisor receives. */
import { cpus } from 'node:os';
import type { SandboxStatus } from '../actors/index.ts';
import type { Result, ThreadName } from '../contracts/index.ts';
import { loadOf } from '../runs/index.ts';
import type { NodeFacts, TreeReport } from '../supervisor/index.ts';
import { publicUrlOf } from './node-endpoints.ts';
import type { NodeParts } from './node-parts.ts';
import { setupOf } from './node-setup.ts';
import { supervisorReportOf } from './node-threads.ts';
import { poolCounts } from './observability/node-activity.ts';
import { judgeReadiness, type Readiness } from './readiness.ts';
import { sandboxStatusOf } from './services/sandbox-managers.ts';
import type { NodeStatus } from './skein-node.ts';
import { upgradeWarnings } from './upgrade/data-formats.ts';

/** While actors are down, the status waits only this long for the others: it is needed most then. */
const DOWN_ANSWER_MS = 250;
/** A hung member delays the status by this long. */
const PEER_ANSWER_MS = 1_000;

export function readinessOf({
  base,
  services,
  health,
  admission: gate,
  membership: place,
  retention,
  cleanup,
  partitioned,
  tenants,
}: NodeParts): Readiness {
  const { system, tree, names } = base.main;
  const { haltedBy, channel } = services.halts.status();
  const report = tree.report();
  return judgeReadiness({
    work: gate.work,
    threads: { wanted: names.length, linked: system.remote.threads.length },
    actorsDown: actorsDown(report, names, system.remote.threads),
    hasGivenUp: report.failure !== null,
    isConnected: place?.isConnected() ?? null,
    isRefused: place?.isRefused() ?? false,
    membership: base.opened.cluster?.membership?.(),
    isSuperseded: base.opened.cluster?.isSuperseded?.(),
    isStateAway: channel === 'away' || (base.opened.cluster !== undefined && !tenants.isLoaded),
    stateLoss: base.opened.cluster?.lossMonitor?.loss,
    storageOutage: partitioned?.outage(),
    isIsolated: partitioned?.isIsolated,
    isStorageFull: partitioned?.isFull,
    haltedBy: haltedBy ?? undefined,
    fault: health.check()?.message,
    nodeLogProblem: base.opened.nodeLog?.problem,
    cleanupProblem: cleanup.problem,
    storeProblem: retention.storeProblem,
    policy: services.rules.status,
  });
}

/** Returns which causes of a degraded node apply, by their label in `skein_degraded_by`. */
export const degradedBy = ({
  base,
  retention,
  cleanup,
  partitioned,
}: NodeParts): Readonly<Record<string, boolean>> => ({
  blob_store: Boolean(retention.storeProblem),
  cleanup: Boolean(cleanup.problem),
  node_log: Boolean(base.opened.nodeLog?.problem),
  join_secret: Boolean(base.opened.cluster?.membership?.()?.warning),
  storage_full: Boolean(partitioned?.isFull),
});

/**
 * A missing worker thread is a reason of its own, which covers the actors on it. Peer actors do not count: they restart at
 * once, and another node could make them fail at will.
 */
function actorsDown(
  { branches }: TreeReport,
  wanted: readonly ThreadName[],
  linked: readonly ThreadName[],
): readonly string[] {
  const missing = new Set<string>(wanted.filter((thread) => !linked.includes(thread)));
  return branches
    .filter(({ name }) => name !== 'threads' && name !== 'peers')
    .flatMap(({ actors }) => actors)
    .filter(({ state, thread }) => state !== 'running' && !missing.has(thread))
    .map(({ name }) => name);
}

export function sandboxStatuses(
  { base, services }: NodeParts,
  timeoutMs?: number,
): Promise<readonly Result<SandboxStatus>[]> {
  const { system, names } = base.main;
  return Promise.all(
    names.map((thread) => sandboxStatusOf(system, services.keepers, thread, timeoutMs)),
  );
}

export async function statusOf(parts: NodeParts): Promise<NodeStatus> {
  const { base, services, admission: gate } = parts;
  const { system, tree, group, names, supervisor } = base.main;
  const isAnyDown = actorsDown(tree.report(), names, system.remote.threads).length > 0;
  const timeoutMs = isAnyDown ? DOWN_ANSWER_MS : undefined;
  const [sandboxes, pool, supervision, cluster, differences] = await Promise.all([
    sandboxStatuses(parts, timeoutMs),
    poolCounts(system, services.pool, timeoutMs),
    supervisorReportOf(system, supervisor),
    parts.membership?.status(),
    parts.partitioned?.differences(timeoutMs ?? PEER_ANSWER_MS),
  ]);
  return {
    node: system.node,
    pid: process.pid,
    uptimeMs: base.ports.clock.monotonicMs() - base.opened.startedMs,
    durability: parts.durability,
    dataFormats: parts.upgrade.formats(),
    threads: group.names.map((name) => ({ name, life: group.epochOf(name) })),
    sandboxes: sandboxes.flatMap((each) => (each.ok ? [each.value] : [])),
    ...(pool && { hosts: pool.hosts }),
    ...(parts.affinity && { affinity: parts.affinity.status() }),
    skills: base.opened.skills.registry.list().length,
    actors: system.actorCount,
    activeRuns: gate.active,
    queuedRuns: { count: parts.runs.queued, longestMs: parts.runs.queuedForMs },
    work: gate.work,
    readiness: readinessOf(parts),
    halts: services.halts.status(),
    deadLetters: system.deadLetters.total,
    quarantined: pool?.quarantined ?? [],
    supervision,
    tree: tree.report(),
    blobStore: parts.base.opened.stores.journal.store?.usage,
    ...(parts.retention.usage && { journal: parts.retention.usage }),
    processors: cpus().length,
    faults: parts.faults.warnings(),
    cluster: cluster ?? null,
    partitions: parts.partitioned?.status() ?? null,
    policy: services.rules.status,
    differences: differences ?? [],
    setup: setupOf(base.options, {
      ...parts.endpoints,
      publicUrl: publicUrlOf(base.options, parts.endpoints),
    }),
  };
}

export function factsOf(parts: NodeParts): NodeFacts {
  const { active, work } = parts.admission;
  const { troubles, degraded = [] } = readinessOf(parts);
  const { count = 0, owned = [] } = parts.partitioned?.status() ?? {};
  return {
    ...(count > 0 ? { partitions: { count, owned: [...owned] } } : {}),
    work,
    troubles,
    warnings: [
      degraded,
      parts.services.rules.warnings,
      parts.faults.warnings(),
      upgradeWarnings(parts.upgrade.formats()),
    ].flat(),
    activeRuns: active,
    load: loadOf(active),
    threads: parts.base.main.group.names.length,
    members: parts.members().map((member) => member.node),
  };
}
