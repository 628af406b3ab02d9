/** Opens the storage and the placement of a node's virtual actors, standalone or in a cluster. */
import fs from 'node:fs';
import { join } from 'node:path';
import {
  type ClusterLogs,
  type Log,
  type Ports,
  type Result,
  resultOf,
  type SharedState,
  valueIn,
} from '../../../contracts/index.ts';
import type { ActorSystem } from '../../../kernel/index.ts';
import {
  type ActorTable,
  openActorTable,
  openSqliteState,
  stateLogStore,
} from '../../../store/index.ts';
import { readLayout } from '../../partitions/layout.ts';
import type { ClaimDelays } from '../../placement/claim-delays.ts';
import type { LeaseTerms } from '../../placement/lease-terms.ts';
import type { Candidate } from '../../placement/rendezvous.ts';
import { EarlierRecords, earlierKinds } from '../storage/earlier-records.ts';
import { ClusterPlacement } from './cluster-placement.ts';
import { localPartition, localPlacement } from './local-placement.ts';
import type { Placement } from './placement.ts';

/** Where a node's virtual actors are stored. */
export interface ActorStorageOptions {
  /** Opens the streams for the partitions. By default they are kept in the shared state, which is slower. */
  readonly openLogs?: () => Promise<Result<Pick<ClusterLogs, 'partitions' | 'data'>>>;
  /** The directory for the node's files. By default the node keeps its copy of the actors in memory. */
  readonly dataDir?: string | undefined;
  /** The node is in no cluster, so its own copy is the only one, and it opens no shared state. */
  readonly isStandalone?: boolean;
  /** @internal Opens that copy in a simulation. */
  readonly openTable?: (() => ActorTable) | undefined;
  /** Identifies the cluster, so that the files of another are never taken for a newer copy of its actors. */
  readonly clusterId?: string | undefined;
  /** Quarantines a damaged file and keeps its readable part. */
  readonly recovers?: boolean;
  /** The number of partitions of each type in a new cluster. Defaults to 32. */
  readonly partitions?: number | undefined;
  /** The length of a partition's log at which a snapshot is taken. */
  readonly snapshotBytes?: number | undefined;
}

export interface PlacementOptions extends ActorStorageOptions, ClaimDelays {
  readonly system: ActorSystem;
  readonly ports: Ports;
  readonly log: Log;
  readonly terms: LeaseTerms;
  readonly openState: () => Promise<Result<SharedState>>;
  readonly candidates: () => readonly Candidate[];
  /** Returns the types whose actors this node is moving into the cluster. */
  readonly moving: () => readonly string[];
}

export interface OpenedPlacement {
  readonly placement: Placement;
  /** The actors that a clustered node stored while it was standalone, which have yet to move. */
  readonly standalone?: ActorTable | undefined;
}

/** The only copy of a standalone node's actors. */
export const ACTORS_FILE = 'actors.db';
const CACHE_FILE = 'actor-partitions.db';
/** Where a standalone node kept its actors in the data formats 1 to 3. */
const EARLIER_FILE = 'state.db';
const PARTITIONS = 32;

/** Fails as the stores do. */
export function openPlacement(options: PlacementOptions): Promise<Result<OpenedPlacement>> {
  return resultOf(async () => {
    if (!options.isStandalone) return openClustered(options);
    const { system, ports } = options;
    const table = options.openTable?.() ?? (await openOwnTable(options));
    return { placement: localPlacement({ node: system.node, table, ports }) };
  });
}

async function openClustered(options: PlacementOptions): Promise<OpenedPlacement> {
  const { system, ports, dataDir } = options;
  const state = valueIn(await options.openState());
  const logs = options.openLogs
    ? valueIn(await options.openLogs())
    : {
        partitions: stateLogStore(state, 'log.', ports.random),
        data: stateLogStore(state, 'data.', ports.random),
      };
  const { partitions: count } = valueIn(await readLayout(state, options.partitions ?? PARTITIONS));
  const wasStandalone = [ACTORS_FILE, EARLIER_FILE].some(
    (name) => dataDir && fs.existsSync(join(dataDir, name)),
  );
  const standalone = wasStandalone ? await openOwnTable(options) : undefined;
  const table = await resultOf(() => openCache(options));
  if (!table.ok) standalone?.close();
  const { node, epoch } = system;
  const placement = new ClusterPlacement({
    ...options,
    node,
    epoch,
    count,
    state,
    logs,
    table: valueIn(table),
  });
  return { placement, standalone };
}

function openCache({ dataDir, clusterId = '' }: PlacementOptions): ActorTable {
  const table = valueIn(
    openActorTable({ file: dataDir && join(dataDir, CACHE_FILE), mode: 'cache' }),
  );
  const marker = table.partition(`cluster ${clusterId}`);
  if (marker.cursor.position > 0) return table;
  const writes = table.partitions().map((rows) => rows.clear());
  const failed = writes.find(({ ok }) => !ok) ?? marker.write([], { position: 1, wholeAt: 0 });
  if (!failed.ok) table.close();
  valueIn(failed);
  return table;
}

async function openOwnTable(options: PlacementOptions): Promise<ActorTable> {
  const { dataDir, recovers, log } = options;
  const file = dataDir && join(dataDir, ACTORS_FILE);
  const table = valueIn(
    openActorTable({
      file,
      mode: recovers ? 'keep-readable' : 'durable',
      onRecovered: ({ reason, setAside }) =>
        log.warn('damaged actor file quarantined; its unreadable rows are lost', {
          reason,
          quarantined: setAside,
        }),
    }),
  );
  const earlier = dataDir && join(dataDir, EARLIER_FILE);
  const prepared = await resultOf(async () => {
    valueIn(await table.synced());
    if (earlier && fs.existsSync(earlier)) await importEarlierFile(earlier, table, options);
  });
  if (!prepared.ok) table.close();
  valueIn(prepared);
  return table;
}

/** The file is deleted unless a record in it is unreadable. */
async function importEarlierFile(
  file: string,
  table: ActorTable,
  options: PlacementOptions,
): Promise<void> {
  const { system, ports, log, recovers } = options;
  const onDamage = recovers ? 'keep-readable' : 'fail';
  const state = valueIn(await openSqliteState({ file, timers: ports.timers, onDamage }));
  let isEmpty = false;
  try {
    for (const kind of valueIn(await earlierKinds(state))) {
      const partition = localPartition(kind, { node: system.node, table, ports });
      valueIn(await new EarlierRecords(kind, { state, count: 1, log }).importInto(partition));
    }
    isEmpty = valueIn(await earlierKinds(state)).size === 0;
  } finally {
    await state.close();
  }
  if (isEmpty) fs.rmSync(file);
}
