/** Starts the actors that serve every call of a skill on this node. Each is started after the ones that it sends to. */

import {
  type Capacity,
  kvActor,
  PARALLEL_HOSTS_PER_THREAD,
  skillPoolActor,
} from '../../actors/index.ts';
import { DEFAULT_TENANT } from '../../contracts/index.ts';
import type { ActorRef } from '../../kernel/index.ts';
import type { ApprovalEvent } from '../../sandbox/index.ts';
import { NodeHalts } from '../halt/node-halts.ts';
import type { MainThread } from '../main-thread.ts';
import type { NodeOptions } from '../node-options.ts';
import type { NodePorts } from '../node-ports.ts';
import type { OpenedNode } from '../opened-node.ts';
import { type NodePolicy, openNodePolicy } from '../policy/node-policy.ts';
import { limitedValues } from '../storage/limited-values.ts';
import {
  type NodeEffectsParts,
  type OpenedEffects,
  openNodeEffects,
} from './capability-services.ts';
import { hostCapacityOf } from './host-capacity.ts';
import { startSandboxManagers } from './sandbox-managers.ts';

/** What every part of a node is built on. */
export interface NodeBase {
  readonly options: NodeOptions;
  readonly ports: NodePorts;
  readonly opened: OpenedNode;
  readonly main: MainThread;
}

/** The parts that are built after the services. The services call them only once the node has started. */
export interface LaterParts
  extends Pick<
    NodeEffectsParts,
    | 'config'
    | 'tenants'
    | 'features'
    | 'members'
    | 'actors'
    | 'runs'
    | 'hear'
    | 'hosts'
    | 'storage'
    | 'guardsOf'
  > {
  readonly onApproval: (event: ApprovalEvent) => void;
  readonly onSandboxUnavailable: () => void;
}

export interface NodeServices {
  readonly halts: NodeHalts;
  readonly kv: ActorRef;
  readonly effects: OpenedEffects;
  readonly rules: NodePolicy;
  readonly pool: ActorRef;
  /** The supervisor of the sandbox managers. */
  readonly keepers: ActorRef;
  readonly hostCapacity: () => Capacity;
  /** The number of calls in flight from which the node prefers to delegate. */
  readonly capacity: number;
}

export function startServices(base: NodeBase, later: LaterParts): NodeServices {
  const { options, ports, opened } = base;
  const { system, tree, names: threads } = base.main;
  const { secret, skills, metrics, cluster, values } = opened;
  const { journal } = opened.stores;
  const { warmHosts = 1, slotsPerThread = PARALLEL_HOSTS_PER_THREAD, sandbox } = options;
  const hostCapacity = hostCapacityOf(options, ports);
  const key = secret.key;
  const halts = new NodeHalts({ system, ports, key, options, journal, cluster, threads });
  const kv = tree.start('services', 'kv', kvActor, limitedValues(values, later.storage));
  const effects = openNodeEffects({
    system,
    ports,
    options,
    config: later.config,
    tenants: later.tenants,
    features: later.features,
    halted: halts.judge,
    members: later.members,
    actors: later.actors,
    runs: later.runs,
    hear: later.hear,
    hosts: later.hosts,
    guardsOf: later.guardsOf,
    storage: later.storage,
  });
  const hashesKeysOf = (tenant: string): boolean => {
    const record = later.tenants.find(tenant);
    return tenant !== DEFAULT_TENANT && record.ok && record.value !== null;
  };
  const records = { journal, hashesKeysOf, replication: opened.nodeLog, config: later.config };
  const rules = openNodePolicy(system, options, records, metrics?.meter, later.onApproval);
  const pool = tree.start('services', 'skills', skillPoolActor, {
    ...effects.poolArgs,
    ...rules.poolArgs,
    kv,
    warmHosts,
    sandbox,
    capacity: hostCapacity,
    weightOf: (tenant) => effects.tenants.weightOf(tenant, system.clock.monotonicMs()),
    refusal: skills.refusal,
    onSandboxUnavailable: later.onSandboxUnavailable,
    halted: halts.judge,
  });
  const keeperArgs = { ...halts.keeperArgs, warmHosts, sandbox };
  const keepers = startSandboxManagers(tree, threads, keeperArgs);
  return {
    halts,
    kv,
    effects,
    rules,
    pool,
    keepers,
    hostCapacity,
    capacity: threads.length * slotsPerThread,
  };
}
