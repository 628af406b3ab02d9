/**
 * A node's interface to its machine. `realNode` is the real one; the simulator supplies another.
 */
import type { WorkflowSandbox } from '../actors/index.ts';
import type { Log, Ports, Result, Threads } from '../contracts/index.ts';
import {
  type HttpClient,
  keepAlive,
  type Machine,
  type RealThreadsOptions,
  readMachine,
  realHttpClient,
  realPorts,
  realThreads,
} from '../host/index.ts';
import type { ActorSystem } from '../kernel/index.ts';
import { type UnpackUpload, unpackUpload } from '../skills/index.ts';
import type { ActorTable } from '../store/index.ts';
import type { RestartIntensity, Strategy } from '../supervisor/index.ts';
import {
  createLog,
  type ExportConfig,
  exportConfigFrom,
  type LogOptions,
  startTracing,
  type Tracing,
  type TracingOptions,
} from '../telemetry/index.ts';
import { type NodeKey, nodeKeyOf } from '../transport/index.ts';
import { openCluster } from './cluster/open-cluster.ts';
import { type NodeSecret, openNodeKey, openStores, type Stores } from './data-directory/index.ts';
import { openRegistry } from './services/open-registry.ts';

/** Everything that a node needs from its machine. */
export interface NodePorts extends Ports {
  /** Reads the node's key and starts its next incarnation. */
  readonly openKey: (dataDir: string | 'memory') => Result<NodeSecret & { readonly key: NodeKey }>;
  readonly openStores: (
    dataDir: string | 'memory',
    recovers: boolean,
    onProgress?: (line: string) => void,
  ) => Promise<Result<Stores>>;
  readonly openRegistry: typeof openRegistry;
  /** A simulated node starts no processes, so it has none and unpacks uploads itself. */
  readonly unpackUpload?: UnpackUpload;
  readonly openCluster: typeof openCluster;
  /** Creates the threads that run one main module. */
  readonly threads: (options: RealThreadsOptions) => Threads;
  readonly http: HttpClient;
  readonly createLog: (options: Omit<LogOptions, 'clock'>) => Log;
  readonly startTracing: (options: TracingOptions) => Tracing;
  /** Returns the OpenTelemetry export configuration, if any. Fails with ARGUMENT_INVALID. */
  readonly otlp?: () => Result<ExportConfig | undefined>;
  /**
   * Keeps the process alive, even while a thread awaits its restart, until the returned function is
   * called.
   */
  readonly keepAlive?: () => () => void;
  /** Returns the cores and memory that the node may use. Default: 2 cores and 8 GiB. */
  readonly machine?: () => Machine;
  /** Replaces the process launcher and HTTP client of the main thread. Default: the real ones. */
  readonly equip?: (system: ActorSystem) => void;
  /** @internal Executes workflow code in a simulation. Default: the node's sandbox hosts. */
  readonly workflowSandbox?: WorkflowSandbox;
  /** @internal Opens the actors of a standalone node in a simulation. Default: a file in the data directory. */
  readonly openActorTable?: () => ActorTable;
  /** The restart strategy for lost threads. Default: that of `startThreads`. */
  readonly threadStrategy?: Strategy;
  /** The restart limit of the node's other supervisors; default RESTART_LIMIT. */
  readonly restartLimit?: RestartIntensity;
  /** The number of concurrent tasks for other nodes. Default LIMITS.delegatedTasks. */
  readonly tasksMax?: number;
  /** @deprecated It has no effect, because a cluster keeps every run for its retention period. */
  readonly endedRunsMax?: number;
  /** The number of partitions, if this node is the first of its cluster. Default LIMITS.partitions. */
  readonly partitions?: number;
  /** The length of a partition's log, in bytes, at which a snapshot is taken. Default 512 KiB. */
  readonly snapshotBytes?: number;
}

const { clock, random } = realPorts;

export const realNode: NodePorts = {
  ...realPorts,
  openKey: (dataDir) => {
    const secret = openNodeKey(dataDir, random);
    return secret.ok
      ? { ok: true, value: { ...secret.value, key: nodeKeyOf(secret.value.seed) } }
      : secret;
  },
  openStores: (dataDir, recovers, onProgress) =>
    openStores(dataDir, realPorts, recovers, { onProgress, defers: true }),
  openRegistry,
  unpackUpload,
  // Reading `openCluster` here would make the bundle load the cluster code in every node.
  openCluster: (...args) => openCluster(...args),
  threads: realThreads,
  machine: readMachine,
  keepAlive,
  http: realHttpClient,
  createLog: (options) => createLog({ ...options, clock }),
  startTracing,
  otlp: () => ({ ok: true, value: exportConfigFrom(process.env) }),
};
