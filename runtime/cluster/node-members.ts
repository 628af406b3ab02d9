/** Starts the gossip thread of a node and keeps the facts that the node advertises up to date. */

import {
  epochOf,
  GOSSIP_HEAP_MIB,
  GOSSIP_MAIN_URL,
  type GossipReport,
  isGone,
  type MemberFacts,
  type MemberReport,
  Members,
} from '../../cluster/index.ts';
import type { Threads, Timers } from '../../contracts/index.ts';
import { EPOCHS_PER_INCARNATION, type NodeId } from '../../contracts/index.ts';
import type { RealThreadsOptions } from '../../host/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import { type ClusterOptions, natsAccessOf } from '../../supervisor/index.ts';
import type { Logging } from '../../telemetry/index.ts';
import { WIRE_VERSIONS } from '../../transport/index.ts';

export interface NodeMembers {
  readonly list: () => readonly MemberReport[];
  readonly dead: () => readonly NodeId[];
  readonly describe: (state: MemberFacts['state']) => void;
  readonly report: () => Promise<GossipReport | undefined>;
  readonly close: () => Promise<void>;
}

export interface NodeMembersOptions {
  readonly threads: (options: RealThreadsOptions) => Threads;
  readonly timers: Timers;
  readonly cluster: ClusterOptions;
  readonly labels: Readonly<Record<string, string>>;
  readonly system: ActorSystem;
  readonly logging: Logging;
  /** Returns the load, from 0 (idle) to 1 (saturated). */
  readonly load: () => number;
  /** Returns a digest that changes whenever the node's set of skills does. */
  readonly skills: () => string;
  /** The state that the node advertises at first. */
  readonly state: MemberFacts['state'];
  /** Called when a member is dead, has left or has restarted. */
  readonly onGone: (node: NodeId) => void;
  /** Called when a member joins, leaves or advertises different facts. */
  readonly onChange?: (member: MemberReport) => void;
}

const LOAD_MS = 2_000;
/** The smallest change of load that is gossiped. */
const LOAD_STEP = 0.05;

export function startMembers(options: NodeMembersOptions): NodeMembers {
  const { system, cluster, logging, labels, skills, onGone, timers } = options;
  const { node: self, log } = system;
  let { state } = options;
  const currentFacts = (): MemberFacts => ({
    labels,
    load: Math.round(options.load() * 100) / 100,
    wire: WIRE_VERSIONS,
    state,
    skills: skills(),
  });
  const threads = options.threads({
    main: GOSSIP_MAIN_URL,
    heapMiB: GOSSIP_HEAP_MIB,
    maxThreads: 1,
  });
  let advertised = currentFacts();
  const statuses = new Map<NodeId, MemberReport['status']>();
  const members = new Members({
    boot: {
      self,
      cluster: cluster.name,
      nats: natsAccessOf(cluster),
      keySeed: cluster.keySeed,
      memberKeysFile: cluster.memberKeysFile,
      epoch: cluster.life * EPOCHS_PER_INCARNATION,
      facts: advertised,
      log: logging,
    },
    threads,
    timers,
    system: options.system,
    onChange: (member) => {
      const { node, status } = member;
      options.onChange?.(member);
      if (node === self) return;
      const isLost = isGone(member) || hasRestarted(member);
      if (isLost) onGone(node);
      // A member also reports each change of its load.
      if (!isLost && statuses.get(node) === status) return;
      statuses.set(node, status);
      if (isGone(member)) for (const known of [incarnations, statuses]) known.delete(node);
      const logAtLevel = status === 'suspect' || status === 'dead' ? log.warn : log.info;
      logAtLevel('member status changed', { member: node, status });
    },
  });
  /**
   * Detects a member that restarted before it was declared dead. Its calls are lost all the same.
   */
  const incarnations = new Map<NodeId, number>();
  const hasRestarted = ({ node, incarnation }: MemberReport): boolean => {
    // A new gossip thread raises the epoch too, but its node has lost none of its calls.
    const life = Math.floor(epochOf(incarnation) / EPOCHS_PER_INCARNATION);
    const before = incarnations.get(node);
    incarnations.set(node, life);
    return before !== undefined && life > before;
  };
  let isClosed = false;
  const advertiseChanges = (): void => {
    const facts = currentFacts();
    const hasChanged =
      Math.abs(facts.load - advertised.load) >= LOAD_STEP ||
      facts.state !== advertised.state ||
      facts.skills !== advertised.skills;
    if (!hasChanged) return;
    advertised = facts;
    members.describe(facts);
  };
  const poll = (): void => {
    if (isClosed) return;
    advertiseChanges();
    timers.after(LOAD_MS, poll);
  };
  timers.after(LOAD_MS, poll);
  return {
    // The node's own facts apply immediately, although the gossip thread reports them back later.
    list: () =>
      members.list().map((each) => (each.node === self ? { ...each, facts: advertised } : each)),
    dead: () => members.dead(),
    describe: (next) => {
      state = next;
      advertiseChanges();
    },
    report: () => members.report(),
    close: async () => {
      isClosed = true;
      await members.close();
      await threads.close();
    },
  };
}
