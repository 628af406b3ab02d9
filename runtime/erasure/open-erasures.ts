/** Connects erasures to the other parts of a node, which they use only once the node has started. */

import { join } from 'node:path';
import {
  failure,
  type NodeId,
  RequestCoalescer,
  type Result,
  sleep,
  valueIn,
} from '../../contracts/index.ts';
import {
  type ErasedRun,
  EVENTS_KIND,
  GATE_KIND,
  type NodeRuns,
  PERMITS_KIND,
  periodsOf,
  type Retention,
  RunEraser,
  type RunFilter,
  type RunSummary,
  type RunTable,
  type RunTarget,
  refuseBeforeUpgrade,
  type StoredTraces,
} from '../../runs/index.ts';
import { LOG_FOLDER, SPAN_FOLDER } from '../../telemetry/index.ts';
import { leadsJobs } from '../jobs/open-jobs.ts';
import { RunJobStore } from '../jobs/run-job-store.ts';
import { auditTo } from '../policy/audit-operator.ts';
import type { NodeCleanup } from '../services/node-cleanup.ts';
import { type StorageSources, tenantActorsOf, tenantDataOf } from '../storage/open-storage.ts';
import { eraseMovedValues } from '../storage/tenant-data.ts';
import type { TenantStorage } from '../storage/tenant-storage.ts';
import type { NodeTenants } from '../tenants/node-tenants.ts';
import { noteErased } from './erased-ids.ts';
import type { ErasableData } from './erasure-job.ts';
import { ErasureLog } from './erasure-log.ts';
import { ErasureStore } from './erasure-store.ts';
import { LocalCopies } from './local-copies.ts';
import { NodeErasures } from './node-erasures.ts';
import { remainder } from './remainders.ts';

interface Sources extends StorageSources {
  readonly runs: NodeRuns;
  readonly index: RunTable;
  readonly traces: StoredTraces;
  readonly retention: Retention;
  readonly cleanup: NodeCleanup;
  readonly tenants: NodeTenants;
  readonly stopping: AbortController;
  readonly storage: TenantStorage;
  readonly work: { readonly deleteTenant: (tenant: string) => void };
}

type Search = (filter: RunFilter) => Promise<Result<readonly RunSummary[]>>;

/** The erasures that arrive within this time share the snapshots of the partitions. */
const PURGE_DELAY_MS = 1_000;
const NOTICES_MS_MAX = 3_650 * 86_400_000;

export function openErasures(
  node: Sources,
  search: Search,
): { readonly eraser: RunEraser; readonly erasures: NodeErasures } {
  const { options, ports, opened, main } = node.base;
  const { system } = main;
  const { partitioned } = node;
  const eraser = new RunEraser({
    system,
    runs: node.runs,
    index: node.index,
    traces: node.traces,
    remove: async (run) => {
      if (partitioned) valueIn(await partitioned.history.deleteFinished(run.runId));
      await dropRun(node, run);
    },
  });
  // A node that is down for longer than any retention deletes its runs and logs anyway.
  const longestMs = Math.max(periodsOf().failedMs, ...Object.values(periodsOf(options.keep)));
  const keepMs = Math.ceil(Math.min(longestMs, NOTICES_MS_MAX));
  const notices = new ErasureLog(opened.values, ports.clock, keepMs);
  const copies = new LocalCopies({
    node: system.node,
    log: notices,
    timers: ports.timers,
    own: opened.stores.keyValue,
    logFolders:
      options.dataDir === 'memory'
        ? []
        : [LOG_FOLDER, SPAN_FOLDER].map((folder) => join(options.dataDir, folder)),
    dropRun: async (run) => {
      await noteErased(opened.stores.keyValue, run, keepMs);
      // The journal of a standalone node holds no copies.
      if (partitioned) await dropRun(node, run);
    },
    scrub: (deleted, kept) => scrub(node, deleted, kept),
  });
  const erasures = new NodeErasures({
    store: new ErasureStore(opened.values),
    notices,
    copies,
    data: erasableData(node, eraser, search),
    tenants: node.tenants,
    ports,
    log: system.log,
    audit: auditTo(opened.stores.journal, system.log),
    stopping: node.stopping.signal,
    isInCluster: opened.cluster !== undefined,
    isLeader: () => leadsJobs(node),
  });
  return { eraser, erasures };
}

async function dropRun(node: Sources, run: ErasedRun): Promise<void> {
  await node.retention.erase(run, node.base.opened.stores.journal);
  const isReused = valueIn(await node.localIndex.find(run.runId)) !== undefined;
  if (!isReused) await node.services.effects.workspaces.endAll((owner) => owner.run === run.runId);
}

async function scrub(
  node: Sources,
  deleted: readonly string[],
  kept: readonly string[],
): Promise<void> {
  const { cluster, stores } = node.base.opened;
  await node.partitioned?.stored.pruneCatalog();
  // A query makes the catalog write its pending changes.
  valueIn(await node.index.countMissingTool());
  for (const tenant of kept) await tenantActorsOf(node).dropCopies(tenant, EVENTS_KIND);
  // A recent turn can hold the correlation ID of an erased run, and an error that quotes its data.
  for (const tenant of kept) node.virtual?.actors.deleteTurnsOf(tenant, { isDeleted: false });
  for (const tenant of deleted) {
    node.virtual?.actors.deleteTurnsOf(tenant, { isDeleted: true });
    await tenantActorsOf(node).dropCopies(tenant);
    await node.deployments.lookup.refresh(tenant);
    if (cluster) await eraseMovedValues(stores.keyValue, tenant);
    node.storage.forget(tenant);
    node.work.deleteTenant(tenant);
  }
  await node.retention.eraseValues(deleted.length === 0);
  await node.cleanup.scrub();
}

async function withdrawStartsOfActors(
  node: Sources,
  tenant: string,
  { label, untilMs }: RunTarget,
): Promise<number> {
  // The nodes of the previous release do not know the request.
  const isMixed = refuseBeforeUpgrade('label', node.base.opened.stores.activeFormat?.());
  if (label === undefined || isMixed || !node.actors) return 0;
  valueIn(await node.actors.hostDeployed());
  return tenantActorsOf(node).withdrawStarts({ tenant, label, untilMs });
}

function erasableData(node: Sources, eraser: RunEraser, search: Search): ErasableData {
  const { partitioned } = node;
  const {
    ports,
    opened: { cluster },
    main,
  } = node.base;
  const data = tenantDataOf(node);
  const purges = new RequestCoalescer(ports.timers);
  const atOwners = async (step: 'end' | 'delete', runs: readonly ErasedRun[]): Promise<number> => {
    const owners = partitioned?.stored ?? eraser;
    const existed = await Promise.all(runs.map((run) => owners.erase({ step, run })));
    return existed.filter(valueIn).length;
  };
  const others = (): readonly NodeId[] =>
    (partitioned ? partitioned.runningNodes() : []) ??
    valueIn<never>(failure('CLUSTER_UNAVAILABLE', { reason: 'the running nodes are not known' }));
  return {
    search: async (filter) => valueIn(await search(filter)),
    endRuns: (runs) => atOwners('end', runs),
    deleteRuns: async (tenant, runs) => {
      const ids = runs.map(({ runId }) => runId);
      await data.deleteNotes(tenant, ids);
      await node.triggers.events.eraseKept(tenant, { runs: ids });
      return atOwners('delete', runs);
    },
    withdrawRuns: async (tenant, target) =>
      (await withdrawStartsOfActors(node, tenant, target)) +
      (await node.triggers.events.erase(tenant, target)),
    hasFailureHandlers: () => node.triggers.failures.actor.hostIfUsed(),
    deleteTenant: (tenant) => data.delete(tenant),
    purge: async (tenant, isDeleted) => {
      await new RunJobStore(node.base.opened.values).erase(tenant, isDeleted);
      if (partitioned)
        await purges.ask('runs', () =>
          sleep(ports.timers, PURGE_DELAY_MS).then(() => partitioned.stored.purge()),
        );
      if (!isDeleted) {
        // The input of a run that an event has started was stored with that event first.
        if (partitioned) await node.triggers.events.actor.purge(tenant);
        return [];
      }
      const actors = tenantActorsOf(node);
      await actors.purge(tenant);
      const kinds = (await actors.skippedKinds()).filter(
        (kind) => kind !== GATE_KIND && kind !== PERMITS_KIND,
      );
      const left = kinds.map((kind) => remainder('actor-type', kind));
      const keepsCode =
        partitioned && !(await purges.ask('code', () => partitioned.stored.purgeCode()));
      return keepsCode ? [...left, remainder('code')] : left;
    },
    nodes: () => ({
      running: [main.system.node, ...others()],
      names: new Map(cluster?.nodes?.().map((id) => [id, cluster.nameOf?.(id) ?? id])),
    }),
  };
}
