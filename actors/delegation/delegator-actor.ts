/**
 * Sits in front of the skill pool and speaks its protocol. A call runs locally, or is delegated to
 * another node if this one lacks the skill, is at capacity, or the step's `place` says so.
 */

import type { MemberReport, NodeLabels } from '../../cluster/index.ts';
import {
  type Failure,
  failure,
  LIMITS,
  type NodeId,
  outageBeforeEffect,
  type Result,
  sleep,
} from '../../contracts/index.ts';
import { isHeldHere } from '../../contracts/schemas.ts';
import {
  type ActorContext,
  type ActorRef,
  type ActorSystem,
  defineActor,
  keptAcrossRestarts,
  type RefOf,
} from '../../kernel/index.ts';
import { keyValueSpace } from '../../sandbox/index.ts';
import { treeOf } from '../../supervisor/index.ts';
import type { NodeKey } from '../../transport/index.ts';
import {
  attemptMsOf,
  type Execution,
  executionOf,
  failedExecution,
  type Invocation,
} from '../execution.ts';
import type { skillPoolActor } from '../skill/skill-pool-actor.ts';
import type { DelegationGuards, Distrust } from './accounts-hook.ts';
import { type DelegationCounts, delegate, type WhyNotAllowed } from './delegation.ts';
import { kvProxy } from './kv-proxy.ts';
import { NodeLossWatcher } from './node-loss-watcher.ts';
import { PeerSkills } from './peer-skills.ts';
import {
  absentNodeFor,
  needsCheckpoints,
  nodesFor,
  nodesForReplica,
  restingNodeFor,
} from './placement.ts';
import { refusalByWorkers, type WorkerDelegations } from './workers-hook.ts';

export interface DelegatorArgs {
  readonly pool: ActorRef;
  readonly kv: ActorRef;
  /** Returns the live members as this node sees them, including itself. */
  readonly members: () => readonly MemberReport[];
  /** Returns the labels of all members, including those that are not running. */
  readonly recordedLabels?: (() => Promise<Result<NodeLabels>>) | undefined;
  /** The number of calls that this node executes concurrently. */
  readonly capacity: number;
  readonly guards: DelegationGuards;
  readonly workers?: WorkerDelegations | undefined;
  readonly whyNotAllowed?: WhyNotAllowed | undefined;
  /**
   * Signs the seed that chooses the nodes for replicas, so that no other node can predict the
   * choice.
   */
  readonly key: NodeKey;
  /** The operator of a node, or undefined when the node is not on a member list. */
  readonly operatorOf: (node: NodeId) => string | undefined;
}

interface DelegatorState extends DelegatorArgs {
  readonly losses: NodeLossWatcher;
  readonly peers: PeerSkills;
  readonly counts: Omit<DelegationCounts, 'checked'>;
  /**
   * Tokens for the calls running locally. They are compared by identity, so no message from another
   * node can refer to one.
   */
  readonly activeHere: Set<object>;
  /** The key-value proxies, by key space. */
  readonly gates: Map<string, ActorRef>;
  firstCallMs?: number;
}

const DISCOVERY_MS = 3_000;
const NO_SPACE = '';

/** Routes each call to the local pool or to another node. */
export const delegatorActor = defineActor({
  kind: 'delegator',
  initial: (args: DelegatorArgs, ctx: ActorContext): DelegatorState => ({
    ...args,
    // Calls in flight continue through a restart. They must still learn of lost nodes, and keep their gates.
    ...keptAcrossRestarts(ctx, () => ({
      losses: new NodeLossWatcher(),
      counts: {
        offered: 0,
        accepted: 0,
        refused: 0,
        completed: 0,
        lost: 0,
        failed: 0,
        unknown: 0,
        doubted: 0,
      },
      activeHere: new Set<object>(),
      gates: new Map<string, ActorRef>(),
    })),
    peers: new PeerSkills(ctx.system, args.members),
  }),
  receive: {
    invoke: (state, invocation: Invocation, ctx) => {
      const { system, self, trace } = ctx;
      const { ask } = ctx.detached();
      state.firstCallMs ??= system.clock.monotonicMs();
      const { peers, losses, counts, guards, whyNotAllowed } = state;
      const here = async (): Promise<Execution> => {
        const active = {};
        if (!invocation.isDirect) state.activeHere.add(active);
        const pool = state.pool as RefOf<typeof skillPoolActor>;
        const answer = await ask(pool, 'invoke', invocation, {
          timeoutMs: attemptMsOf(invocation),
        });
        system.tell(self, 'endedHere', active);
        return executionOf(answer, invocation);
      };
      if (invocation.isDirect) return ctx.replyLater(here());
      if (invocation.place?.worker && state.workers) {
        const refused = refusalByWorkers(invocation.skill);
        if (refused) return failedExecution(refused, invocation, '');
        return ctx.replyLater(state.workers.load().execute({ invocation, trace, here }));
      }
      const nodes = nodesOf(state, invocation, system.node);
      if (nodes[0] === system.node) return ctx.replyLater(here());
      const kv = kvProxyFor(
        state,
        keyValueSpace(invocation.tenant, invocation.skill.manifest.name),
        ctx,
      );
      const noKv = () => kvProxyFor(state, NO_SPACE, ctx);
      const context = { system, kv, noKv, peers, losses, counts, here, guards, whyNotAllowed };
      const give = async (to: readonly NodeId[]): Promise<Execution> => {
        const outage = to.length === 0 && (await outageOfPlace(state, invocation, system.node));
        return outage
          ? failedExecution(outage, invocation, '')
          : delegate(invocation, to, trace, context);
      };
      return ctx.replyLater(
        nodes.length > 0 ? give(nodes) : awaitEligibleNodes(state, invocation, system).then(give),
      );
    },

    /** Only local calls are aborted. Delegated calls end at the deadline that they were given. */
    giveUp: (state, run: string, ctx) => {
      state.workers?.active()?.giveUp(run);
      ctx.tell(state.pool as RefOf<typeof skillPoolActor>, 'giveUp', run);
    },

    endedHere: (state, active: object) => {
      state.activeHere.delete(active);
    },

    /** Looks on other nodes for a skill that this node lacks. */
    find: (state, wanted: string, ctx) => ctx.replyLater(state.peers.find(wanted)),

    /** Membership has removed a node, so its calls are no longer awaited. */
    memberGone: (state, node: NodeId) => {
      state.peers.forget(node);
      state.guards.active()?.forget(node);
      state.workers?.active()?.memberGone(node);
      state.losses.lost(node, 'the node has died, left or restarted');
    },

    counts: ({ counts, guards }): DelegationCounts & { readonly wrong: readonly Distrust[] } => ({
      ...counts,
      ...(guards.active()?.status() ?? { checked: 0, wrong: [] }),
    }),
  },
  mailbox: { capacity: LIMITS.waitingCalls },
});

/**
 * Waits briefly for an eligible node, because a node resumes its runs before it has discovered all
 * members.
 */
async function awaitEligibleNodes(
  state: DelegatorState,
  invocation: Invocation,
  { node, clock, timers }: ActorSystem,
) {
  let nodes: readonly NodeId[] = [];
  while (nodes.length === 0 && clock.monotonicMs() < (state.firstCallMs ?? 0) + DISCOVERY_MS) {
    await sleep(timers, 100);
    nodes = nodesOf(state, invocation, node);
  }
  return nodes;
}

/** Returns why a call without an eligible node must wait, or undefined if no member could ever run it. */
async function outageOfPlace(
  state: DelegatorState,
  { place = {} }: Invocation,
  self: NodeId,
): Promise<Failure | undefined> {
  const members = state.members();
  const resting = restingNodeFor(place, members, self);
  if (resting) return failure('NODE_DRAINING', { node: resting });
  const recorded = await state.recordedLabels?.();
  if (recorded?.ok === false) return outageBeforeEffect(recorded.error.message);
  const absent = recorded && absentNodeFor(place, recorded.value, members);
  return absent && outageBeforeEffect(`${absent}, which matches the step's place, is not running`);
}

function nodesOf(state: DelegatorState, invocation: Invocation, self: NodeId): readonly NodeId[] {
  const { skill, place, seed, task = seed, avoidThreads = [], replica } = invocation;
  const canRunHere = isHeldHere(skill);
  const nodes = nodesFor({
    self,
    members: state.members(),
    task,
    place,
    canRunHere,
    isBusyHere: state.activeHere.size >= state.capacity && !needsCheckpoints(invocation),
    avoid: avoidThreads.filter((thread) => thread.includes('/')).map(nodeOf),
  });
  if (replica === undefined || nodes[0] === self) return nodes;
  const { key, operatorOf } = state;
  const [first = ''] = avoidThreads;
  const worker = first.includes('/') ? nodeOf(first) : self;
  const lot = Buffer.from(key.sign(Buffer.from(`skein lot 1\0${seed}`))).toString('base64');
  return nodesForReplica(nodes, { self, canRunHere, worker, replica, lot, operatorOf });
}

/**
 * Returns the proxy through which other nodes reach the key space of one skill and tenant. Each
 * space keeps its proxy, so that its address is stable. Beyond the limit, all spaces share one
 * proxy that denies everything.
 */
function kvProxyFor(state: DelegatorState, space: string, { system }: ActorContext): ActorRef {
  const isFull = state.gates.size >= LIMITS.delegatedSkills;
  const known = state.gates.get(isFull && !state.gates.has(space) ? NO_SPACE : space);
  if (known) return known;
  const gate = treeOf(system).spawn('gates', kvProxy, {
    kv: state.kv,
    space: isFull ? NO_SPACE : space,
  });
  state.gates.set(isFull ? NO_SPACE : space, gate);
  return gate;
}

const nodeOf = (place: string): NodeId => place.slice(0, place.indexOf('/')) as NodeId;
