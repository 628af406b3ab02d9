/**
 * Opens the virtual actors of a node. In a cluster they are stored in JetStream, over separate
 * connections, and otherwise in a local file.
 */

import { join } from 'node:path';
import {
  ACTORS_FILE,
  type Candidate,
  candidatesAmong,
  type MemberReport,
  type TurnObserver,
  VirtualActors,
} from '../../cluster/index.ts';
import {
  type Ports,
  type Result,
  resultOf,
  type SkeinError,
  skeinError,
  success,
  valueIn,
} from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import {
  type ActorTable,
  describeLoss,
  inspectActors,
  inspectState,
  memoryState,
} from '../../store/index.ts';
import type { VirtualSettings } from '../node-options.ts';
import { ISOLATED } from '../readiness.ts';
import type { Cluster } from './open-cluster.ts';

/** An isolated node hosts no actors, because its lease would keep them from the nodes that can reach each other. */
export const ISOLATED_ERROR = skeinError('CLUSTER_UNAVAILABLE', { reason: ISOLATED });

/** A node without a data directory caches in memory, so it gets partitions only if no other node hosts the type. */
const TEMPORARY_WEIGHT = 1e-12;

export interface NodeVirtual {
  readonly actors: VirtualActors;
  /** Fails as the first registration would, but converts and hosts nothing. */
  readonly checkStorage: () => Promise<Result<void>>;
  /** Hands off all actors and then closes the connection. */
  readonly close: () => Promise<void>;
}

export interface NodeVirtualParts {
  readonly system: ActorSystem;
  readonly ports: Ports;
  readonly cluster: Pick<Cluster, 'id' | 'openState' | 'openLogs' | 'lossMonitor'> | undefined;
  readonly members: () => readonly MemberReport[];
  readonly settings: VirtualSettings;
  readonly dataDir: string | 'memory';
  /** Whether to quarantine a damaged state file and keep its readable part. */
  readonly recovers: boolean;
  readonly receiptsMs: number | undefined;
  readonly admitGrowth?: ((key: string, bytes: number) => Result<void>) | undefined;
  readonly halted: () => SkeinError | undefined;
  readonly snapshotBytes?: number | undefined;
  readonly openTable?: (() => ActorTable) | undefined;
  readonly onTurn?: TurnObserver | undefined;
  readonly publishesFailures?: () => boolean;
  readonly sendToRuns?: (payload: unknown) => Promise<Result<void>>;
}

/** The storage is opened when the first actor type is registered. Fails with ARGUMENT_INVALID. */
export function openNodeVirtual(parts: NodeVirtualParts): Result<NodeVirtual> {
  const { system, ports, cluster, members, settings, dataDir, recovers, halted, onTurn } = parts;
  const { node, log } = system;
  const connections: { readonly close: () => Promise<void> }[] = [];
  /** Keeps a connection for later attempts, and until the node stops. */
  const once = <T extends (typeof connections)[number]>(open: () => Promise<Result<T>>) => {
    let opened: Result<T> | undefined;
    return async (): Promise<Result<T>> => {
      if (opened?.ok) return opened;
      opened = await open();
      if (opened.ok) connections.push(opened.value);
      return opened;
    };
  };
  // Load changes far more often than a partition should move, so it does not count.
  const share = dataDir === 'memory' ? TEMPORARY_WEIGHT : 1;
  const weighed = (each: Candidate): Candidate => ({
    ...each,
    weight: each.weight > 0 ? share : 0,
  });
  const lossError = (): SkeinError | undefined => {
    const loss = cluster?.lossMonitor?.recordedLoss;
    return loss === undefined
      ? undefined
      : skeinError('CLUSTER_UNAVAILABLE', { reason: describeLoss(loss) });
  };
  const openClusterLogs = cluster?.openLogs;
  const openLogs = openClusterLogs && once(() => openClusterLogs(log));
  const openState = once(async () => cluster?.openState('actors', log) ?? success(memoryState()));
  const checkStorage = () =>
    resultOf(async () => {
      valueIn(await openState());
      if (openLogs) valueIn(await openLogs());
      if (recovers || dataDir === 'memory') return;
      valueIn(await inspectState(join(dataDir, 'state.db')));
      valueIn(await inspectActors(join(dataDir, ACTORS_FILE), { isThorough: false }));
    });
  const actors = VirtualActors.open({
    system,
    ports,
    log,
    halted: () => halted() ?? lossError(),
    onTurn,
    sendToRuns: parts.sendToRuns,
    publishesFailures: parts.publishesFailures,
    recovers,
    receiptsMs: parts.receiptsMs,
    admitGrowth: parts.admitGrowth,
    patienceMs: settings.patienceMs,
    handOverAfterMs: settings.handOverAfterMs,
    terms: settings.terms,
    activeMiB: settings.activeMiB,
    partitions: settings.partitions,
    snapshotBytes: parts.snapshotBytes,
    openTable: parts.openTable,
    dataDir: dataDir === 'memory' ? undefined : dataDir,
    clusterId: cluster?.id,
    isStandalone: cluster === undefined,
    openState,
    openLogs,
    candidates: () =>
      cluster ? candidatesAmong(members()).map(weighed) : [{ node, labels: {}, weight: 1 }],
  });
  if (!actors.ok) return actors;
  const close = async (): Promise<void> => {
    await actors.value.handOverAll();
    for (const connection of connections.splice(0).reverse()) await connection.close();
  };
  return success({ actors: actors.value, checkStorage, close });
}
