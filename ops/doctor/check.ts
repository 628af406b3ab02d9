/** The types of `skein doctor`. Each check examines one layer that a node depends on. */
import type { Log, NodeId, Ports, Random, Result } from '../../contracts/index.ts';
import type { NodeStatus } from '../../runtime/index.ts';
import type { JetStreamProbeResult } from '../../store/index.ts';
import type { GroupNode } from '../../supervisor/index.ts';
import type { Nats, NatsAccess, NatsServerInfo, SlowConsumerCount } from '../../transport/index.ts';

/** The layers from the bottom up. The first one that fails is the one to fix first. */
export const LAYERS = [
  'node version',
  'data directory',
  'stores',
  'sandbox',
  'policy',
  'nats-server program',
  'server',
  'tls',
  'credentials',
  'payload limit',
  'subjects',
  'jetstream',
  'replicas',
  'clock',
  'wire version',
  'slow consumer',
  'partitions',
  'running node',
  // The production checklist follows.
  'node count',
  'data copies',
  'nats access',
  'http api',
  'login',
  'monitoring',
  'retention',
  'master key',
  'backup',
] as const;
export type Layer = (typeof LAYERS)[number];
export type Verdict = 'ok' | 'warn' | 'fail' | 'skipped';

export interface Finding {
  readonly verdict: Verdict;
  /** What the check found, in one sentence. */
  readonly found: string;
  /** The next step, in one sentence. Present for `warn` and `fail`. */
  readonly advice?: string;
}

/** The finding of one check, with its layer and duration. */
export interface CheckReport extends Finding {
  readonly layer: Layer;
  readonly elapsedMs: number;
}

/** A node of a group that responded to a status request. */
export interface RespondingNode {
  readonly name: string;
  readonly status: NodeStatus;
  /** Makes the node send a request to another node, and returns whether it was answered. */
  readonly reaches?: (other: NodeId) => Promise<boolean>;
}

/** The target of the checks, and the results that earlier checks pass to later ones. */
export interface DoctorContext {
  readonly dataDir: string;
  /** Undefined if there is no cluster to check. */
  readonly access: NatsAccess | undefined;
  readonly cluster: string;
  /** The status of the node that runs on the data directory. */
  readonly status: NodeStatus | undefined;
  /** The nodes of the group that runs on the data directory. */
  readonly group: readonly GroupNode[] | undefined;
  /**
   * The slow consumers that the managed nats-server disconnected. Null if there is no managed
   * server.
   */
  readonly slowConsumers?: SlowConsumerCount | null;
  /** The last node or group on the directory did not shut down cleanly. */
  readonly wasKilled: boolean;
  /** The names of the group's nodes that are still running without a supervisor. */
  readonly unsupervised?: readonly string[];
  /** The group's nodes that responded. */
  readonly asked: readonly RespondingNode[] | undefined;
  /** Makes the running node read from every actor partition, and returns the number of actor types. */
  readonly probeActors?: () => Promise<Result<number>>;
  readonly ports: Ports;
  readonly random: Random;
  readonly log: Log;
  info?: NatsServerInfo;
  nats?: Nats;
  probed?: JetStreamProbeResult;
}

export interface Check {
  readonly layer: Layer;
  /** The check is skipped unless these layers passed. */
  readonly needs: readonly Layer[];
  readonly run: (context: DoctorContext) => Promise<Finding>;
}

export const ok = (found: string): Finding => ({ verdict: 'ok', found });
export const skipped = (found: string): Finding => ({ verdict: 'skipped', found });
export const warn = (found: string, advice: string): Finding => ({
  verdict: 'warn',
  found,
  advice,
});
export const fail = (found: string, advice: string): Finding => ({
  verdict: 'fail',
  found,
  advice,
});

export const NO_CLUSTER =
  "no NATS server to check: a group's own server runs only with the group; use --nats to name another";
