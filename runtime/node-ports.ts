/** What a node takes from the world around it. `realNode` is this machine; the simulator gives it another one. */
import type { Log, Ports, Result, Threads } from '../contracts/index.ts';
import {
  type HttpClient,
  keepAlive,
  type RealThreadsOptions,
  realHttpClient,
  realPorts,
  realThreads,
} from '../host/index.ts';
import type { ActorSystem } from '../kernel/index.ts';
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
import { type NodeSecret, openNodeKey } from './data-directory/node-key-file.ts';
import { openStores, type Stores } from './data-directory/stores.ts';
import { openRegistry } from './services/open-registry.ts';

/** What a node needs of its machine; a simulator gives it another one. */
export interface NodePorts extends Ports {
  /** Begins the next life of the node. */
  readonly openKey: (dataDir: string | 'memory') => Result<NodeSecret & { readonly key: NodeKey }>;
  readonly openStores: (
    dataDir: string | 'memory',
    recovers: boolean,
    onProgress?: (line: string) => void,
  ) => Promise<Result<Stores>>;
  readonly openRegistry: typeof openRegistry;
  readonly openCluster: typeof openCluster;
  /** Each kind of thread by its main module. */
  readonly threads: (options: RealThreadsOptions) => Threads;
  readonly http: HttpClient;
  readonly createLog: (options: Omit<LogOptions, 'clock'>) => Log;
  readonly startTracing: (options: TracingOptions) => Tracing;
  /** Where telemetry is to go. Failure: ARGUMENT_INVALID. Default: nowhere. */
  readonly otlp?: () => Result<ExportConfig | undefined>;
  /** Keeps the process alive, also while a thread waits for its restart. @returns what lets it end. */
  readonly keepAlive?: () => () => void;
  /** What the main thread starts host processes by, and reaches services; default: this machine. */
  readonly equip?: (system: ActorSystem) => void;
  /** Of lost threads; default: that of `startThreads`. */
  readonly threadStrategy?: Strategy;
  /** The restart limit of the node's other supervisors; default RESTART_LIMIT. */
  readonly restartLimit?: RestartIntensity;
  /** Tasks that the node does for others at once; default LIMITS.delegatedTasks. */
  readonly tasksMax?: number;
  /** Runs of this node that are over and whose records the others keep; default 100. */
  readonly endedRunsMax?: number;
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
    openStores(dataDir, realPorts, recovers, onProgress),
  openRegistry,
  openCluster,
  threads: realThreads,
  keepAlive,
  http: realHttpClient,
  createLog: (options) => createLog({ ...options, clock }),
  startTracing,
  otlp: () => exportConfigFrom(process.env),
};
