/** The interface between a node and an optional feature. The list of features is `features/index.ts`. */
import type { TSchema } from 'typebox';
import type { DelegationGuard, Invocation } from '../../actors/index.ts';
import type { MemberReport, ReadJoinGuard } from '../../cluster/index.ts';
import type { Clock, Journal, KeyValue, Log, NodeId, Timers } from '../../contracts/index.ts';
import type { ActorRef } from '../../kernel/index.ts';
import type { RunController, RunTable } from '../../runs/index.ts';
import type { HaltCheck, Memories, Notify, SecretStore } from '../../sandbox/index.ts';
import type { SkillRegistry } from '../../skills/index.ts';
import type { BlobStore, NodeLog } from '../../store/index.ts';
import type { Metrics } from '../../telemetry/index.ts';
import type { NodeKey } from '../../transport/index.ts';
import type { Cluster } from '../cluster/open-cluster.ts';
import type { TenantLimits } from '../config-files/tenants-file.ts';
import type { NodeOptions } from '../node-options.ts';
import type { NodePorts } from '../node-ports.ts';
import type { NodePolicy } from '../policy/node-policy.ts';
import type { SkeinNode } from '../skein-node.ts';
import type { NodeHooks } from './hooks.ts';
import type { NodeRoute } from './node-route.ts';

/** Describes a feature without loading it. */
export interface FeatureEntry {
  readonly name: string;
  /** The node loads the feature when it first needs one of these hooks. */
  readonly provides: readonly HookName[];
  /** The node loads the feature at startup when any of these conditions holds. */
  readonly neededBy?: {
    readonly options?: (options: NodeOptions) => boolean;
    /** Files in the data directory of the node or of its group. */
    readonly files?: readonly string[];
    /** Streams of the journal that have events. */
    readonly streams?: readonly string[];
  };
  /** Loading is synchronous, so that a hook can be needed at any point without a race. */
  readonly load: () => FeatureModule;
  /** The feature's routes on the control socket. They are loaded when a request matches no core route. */
  readonly routes?: () => Promise<{ readonly routes: readonly FeatureRoute[] }>;
}

/** A route of the control socket that a feature serves. */
export type FeatureRoute<Body extends TSchema = TSchema> = NodeRoute<SkeinNode, Body>;

/** Infers the type of a route's body from its schema. */
export const defineFeatureRoute = <Body extends TSchema>(route: FeatureRoute<Body>): FeatureRoute =>
  route as FeatureRoute;

/** The name of any hook that a feature can provide. */
export type HookName = keyof NodeHooks | keyof StandaloneHooks;

/** Hooks that work without a running node. */
export interface StandaloneHooks {
  readonly openBlobStore: (
    address: string,
    ports: { readonly timers: Timers; readonly log: Log },
    /** The size limit of a bucket in NATS. */
    bucketMiB?: number,
  ) => BlobStore;
  readonly readJoinGuard: ReadJoinGuard;
  /** Creates agent memories for the test kit, from the facts that each agent starts with. */
  readonly openFakeMemory: (
    facts: Readonly<Record<string, readonly string[]>>,
    time: { readonly clock: Clock; readonly timers: Timers },
  ) => Promise<Memories>;
}

/** What `features/<name>/index.ts` exports as `feature`. */
export interface FeatureModule extends Partial<StandaloneHooks> {
  /** Creates the feature's part of one node. It must not begin any work before `start`. */
  readonly attach?: (context: FeatureContext) => AttachedFeature;
}

/** A feature's part of one node. */
export interface AttachedFeature {
  readonly hooks: Partial<NodeHooks>;
  /** Runs before the node joins its cluster or accepts a run. */
  readonly start?: () => Promise<void> | void;
  /** Runs once the node has resumed its unfinished runs. */
  readonly ready?: () => void;
  /** Runs shortly after the node has acquired partitions, whose runs other nodes may have executed. */
  readonly runsAcquired?: () => void;
  /** Runs after the node's actors have stopped, while its stores are still open. */
  readonly stop?: () => Promise<void> | void;
}

/** Everything of a node that a feature may use. */
export interface FeatureContext {
  readonly node: SkeinNode;
  readonly options: NodeOptions;
  readonly ports: NodePorts;
  readonly key: NodeKey;
  /** Aborted as soon as the node begins to stop. */
  readonly stopping: AbortSignal;
  /** Whether `node` has its actors and schedules, which it opens after the features. */
  readonly isAssembled: () => boolean;
  readonly journal: Journal;
  /** Replicates the journal streams that belong to the node. Undefined outside a cluster. */
  readonly nodeLog: NodeLog | undefined;
  /** The key-value store, which is shared when the node is in a cluster. */
  readonly values: KeyValue;
  /** Returns the data format that the node writes, which is the previous one until an upgrade is finalised. */
  readonly activeFormat: () => number | undefined;
  readonly registry: SkillRegistry;
  readonly metrics: Metrics | undefined;
  /** Undefined when the node is in no cluster, as is `membership`. */
  readonly cluster: Cluster | undefined;
  readonly membership: Membership | undefined;
  /** The skill pool of this node. */
  readonly pool: ActorRef;
  readonly runIndex: RunTable;
  /** The node's own journal and its index. In a cluster they also hold copies of runs that other nodes own. */
  readonly local: { readonly journal: Journal; readonly runs: RunTable };
  readonly runControl: Pick<RunController, 'revoke'>;
  readonly halted: HaltCheck;
  readonly policy: Pick<NodePolicy, 'permitForward'>;
  /** Whether the policy permits a call without approval, and has nothing else to decide about it. */
  readonly isDecidedHere: (invocation: Invocation) => boolean;
  /** Returns the node's guard of delegated calls. */
  readonly delegationGuard: () => DelegationGuard;
  /** Reads the admission rules of a data directory. */
  readonly readJoinGuard: ReadJoinGuard;
  readonly tenants: TenantLimits;
  readonly secrets: SecretStore;
  readonly notify: Notify;
}

/** This node's view of its cluster. */
export interface Membership {
  members(): readonly MemberReport[];
  dead(): readonly NodeId[];
  isConnected(): boolean;
}
