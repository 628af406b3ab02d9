/** Starts the actors that delegate skill calls to other nodes and execute calls for them. */

import type {
  CallExecutor,
  DelegationGuards,
  Distrust,
  WhyNotAllowed,
  WorkerDelegations,
} from '../../actors/index.ts';
import { type DelegationCounts, delegateActor, delegatorActor } from '../../actors/index.ts';
import type { MemberReport, NodeLabels } from '../../cluster/index.ts';
import {
  failure,
  type NodeId,
  type ResourceLimits,
  type Result,
  type SkillPackage,
} from '../../contracts/index.ts';
import type { ActorRef, ActorSystem } from '../../kernel/index.ts';
import type { SkillRegistry } from '../../skills/index.ts';
import { treeOf } from '../../supervisor/index.ts';
import type { NodeKey } from '../../transport/index.ts';

export interface DelegationParts {
  readonly system: ActorSystem;
  readonly pool: ActorRef;
  readonly kv: ActorRef;
  readonly registry: SkillRegistry;
  readonly policy: ResourceLimits | undefined;
  readonly members: () => readonly MemberReport[];
  readonly recordedLabels: () => Promise<Result<NodeLabels>>;
  /** The number of skill calls that this node executes concurrently. */
  readonly capacity: number;
  /** False while the node drains. */
  readonly takesWork: () => boolean;
  /** The number of concurrent tasks for other nodes. Default LIMITS.delegatedTasks. */
  readonly tasksMax?: number;
  readonly guards: DelegationGuards;
  readonly workers: WorkerDelegations;
  readonly executor: CallExecutor;
  readonly whyNotAllowed: WhyNotAllowed;
  readonly key: NodeKey;
  readonly operatorOf: (node: NodeId) => string | undefined;
}

export interface DelegationStatus extends DelegationCounts {
  /**
   * Tasks that run here for other nodes now, and how many offers this node accepted and refused.
   */
  readonly activeForOthers: number;
  readonly acceptedForOthers: number;
  readonly refusedToOthers: number;
  /** Nodes that returned a wrong result for a skill and get no more calls of it from this node. */
  readonly wrong: readonly Distrust[];
}

export interface NodeDelegation {
  /** Accepts skill calls through the same messages as the skill pool. */
  readonly delegator: ActorRef;
  /** Returns the number of tasks that run here for other nodes. */
  readonly active: () => number;
  /** Settles when no task runs here for another node. */
  readonly idle: () => Promise<void>;
  /** Finds a skill that only another node has. Fails with SKILL_NOT_FOUND. */
  readonly find: (wanted: string) => Promise<Result<SkillPackage>>;
  readonly memberGone: (node: NodeId) => void;
  readonly status: () => Promise<DelegationStatus | null>;
}

const FIND_MS = 5_000;

export function startDelegation(parts: DelegationParts): NodeDelegation {
  const { system, pool, kv, registry, policy, members, capacity, takesWork, tasksMax } = parts;
  let active = 0;
  let onIdle: (() => void)[] = [];
  // A skill that this node would refuse to run is not offered to other nodes.
  const skills = {
    list: () => registry.list().filter((skill) => !registry.refusal(skill)),
    find: (wanted: string): Result<SkillPackage> => {
      const found = registry.find(wanted);
      return (found.ok && registry.refusal(found.value)) || found;
    },
  };
  const onActive = (count: number): void => {
    active = count;
    if (active > 0) return;
    for (const notify of onIdle) notify();
    onIdle = [];
  };
  const tree = treeOf(system);
  const delegate = tree.start('peers', 'delegate', delegateActor, {
    pool,
    skills,
    policy,
    takesWork,
    onActive,
    guards: parts.guards,
    workers: parts.workers,
    executor: parts.executor,
    tasksMax,
  });
  const delegator = tree.start('services', 'delegator', delegatorActor, {
    pool,
    kv,
    members,
    recordedLabels: parts.recordedLabels,
    capacity,
    guards: parts.guards,
    workers: parts.workers,
    whyNotAllowed: parts.whyNotAllowed,
    key: parts.key,
    operatorOf: parts.operatorOf,
  });
  return {
    delegator,
    active: () => active,
    idle: async () => {
      if (active > 0) await new Promise<void>((resolve) => onIdle.push(resolve));
    },
    find: async (wanted) => {
      const answer = await system.ask(delegator, 'find', wanted, { timeoutMs: FIND_MS });
      return answer.kind === 'answered'
        ? answer.value
        : failure('SKILL_NOT_FOUND', { skill: wanted });
    },
    memberGone: (node) => void system.tell(delegator, 'memberGone', node),
    status: async () => {
      const [own, others] = await Promise.all([
        system.ask(delegator, 'counts', undefined),
        system.ask(delegate, 'counts', undefined),
      ]);
      if (own.kind !== 'answered' || others.kind !== 'answered') return null;
      return {
        ...own.value,
        activeForOthers: others.value.active,
        acceptedForOthers: others.value.accepted,
        refusedToOthers: others.value.refused,
      };
    },
  };
}
