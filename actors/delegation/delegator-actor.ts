/**
 * Stands before the pool of skill actors and speaks its protocol: a call runs here, or is delegated to another node because this one
 * lacks the skill, has more to do than it can, or was told to.
 */

import type { MemberReport } from '../../cluster/index.ts';
import { LIMITS, type NodeId, sleep } from '../../contracts/index.ts';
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
import { type Execution, executionOf, type Invocation } from '../execution.ts';
import type { skillPoolActor } from '../skill/skill-pool-actor.ts';
import { type DelegationCounts, delegate } from './delegation.ts';
import type { DelegationGuards, Distrust } from './guard.ts';
import { kvGate } from './kv-gate.ts';
import { Losses } from './losses.ts';
import { PeerSkills } from './peer-skills.ts';
import { nodesFor, nodesForReplica } from './place.ts';

export interface DelegatorArgs {
  readonly pool: ActorRef;
  readonly kv: ActorRef;
  /** Everybody who is not gone, as this node sees it, itself included. */
  readonly members: () => readonly MemberReport[];
  /** Calls that this node does at once. */
  readonly capacity: number;
  readonly guards: DelegationGuards;
  /** Signs the lot that chooses the nodes for replicas, so that no other node can predict it. */
  readonly key: NodeKey;
  /** The operator of a node, or undefined when the node is not on a member list. */
  readonly operatorOf: (node: NodeId) => string | undefined;
}

interface DelegatorState extends DelegatorArgs {
  readonly losses: Losses;
  readonly peers: PeerSkills;
  readonly counts: Omit<DelegationCounts, 'checked'>;
  /** Calls under way here, each an object of this thread: no message of another node can name one. */
  readonly activeHere: Set<object>;
  /** By space of the key-value store. */
  readonly gates: Map<string, ActorRef>;
  firstCallMs?: number;
}

const ASK_MS = 600_000;
const HEARING_MS = 3_000;
const NO_SPACE = '';

/** Gives calls to other nodes. */
export const delegatorActor = defineActor({
  kind: 'delegator',
  initial: (args: DelegatorArgs, ctx: ActorContext): DelegatorState => ({
    ...args,
    // Calls in flight continue through a restart. They must still learn of lost nodes, and keep their gates.
    ...keptAcrossRestarts(ctx, () => ({
      losses: new Losses(),
      counts: { offered: 0, accepted: 0, refused: 0, completed: 0, lost: 0, failed: 0, doubted: 0 },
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
      const { peers, losses, counts, guards } = state;
      const here = async (): Promise<Execution> => {
        const active = {};
        state.activeHere.add(active);
        const pool = state.pool as RefOf<typeof skillPoolActor>;
        const answer = await ask(pool, 'invoke', invocation, { timeoutMs: ASK_MS });
        system.tell(self, 'endedHere', active);
        return executionOf(answer, invocation);
      };
      const nodes = nodesOf(state, invocation, system.node);
      if (nodes[0] === system.node) return ctx.replyLater(here());
      const kv = gateTo(
        state,
        keyValueSpace(invocation.tenant, invocation.skill.manifest.name),
        ctx,
      );
      const noKv = () => gateTo(state, NO_SPACE, ctx);
      const world = { system, kv, noKv, peers, losses, counts, here, guards };
      const give = (to: readonly NodeId[]) => delegate(invocation, to, trace, world);
      return ctx.replyLater(
        nodes.length > 0 ? give(nodes) : nodesSoon(state, invocation, system).then(give),
      );
    },

    /** What other nodes do for the run ends with the time that it gave them. */
    giveUp: (state, run: string, ctx) =>
      void ctx.tell(state.pool as RefOf<typeof skillPoolActor>, 'giveUp', run),

    endedHere: (state, active: object) => {
      state.activeHere.delete(active);
    },

    /** A skill that no package here has, from whoever holds it. */
    find: (state, wanted: string, ctx) => ctx.replyLater(state.peers.find(wanted)),

    /** Membership has given a node up: nobody waits for it any longer. */
    memberGone: (state, node: NodeId) => {
      state.peers.forget(node);
      state.guards.active()?.forget(node);
      state.losses.lost(node, 'as the members say it is dead, has left, or lives another life');
    },

    counts: ({ counts, guards }): DelegationCounts & { readonly wrong: readonly Distrust[] } => ({
      ...counts,
      ...(guards.active()?.status() ?? { checked: 0, wrong: [] }),
    }),
  },
  mailbox: { capacity: LIMITS.waitingCalls },
});

/** A node goes on with its runs before it has heard all the others. */
async function nodesSoon(
  state: DelegatorState,
  invocation: Invocation,
  { node, clock, timers }: ActorSystem,
) {
  let nodes: readonly NodeId[] = [];
  while (nodes.length === 0 && clock.monotonicMs() < (state.firstCallMs ?? 0) + HEARING_MS) {
    await sleep(timers, 100);
    nodes = nodesOf(state, invocation, node);
  }
  return nodes;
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
    isBusyHere: state.activeHere.size >= state.capacity,
    avoid: avoidThreads.filter((thread) => thread.includes('/')).map(nodeOf),
  });
  if (replica === undefined || nodes[0] === self) return nodes;
  const { key, operatorOf } = state;
  const [first = ''] = avoidThreads;
  const worker = first.includes('/') ? nodeOf(first) : self;
  const lot = Buffer.from(key.sign(Buffer.from(`skein lot 1\0${seed}`))).toString('base64');
  return nodesForReplica(nodes, { self, canRunHere, worker, replica, lot, operatorOf });
}

/** The space of one skill and tenant, for other nodes. It has one gate, so that they know it again; too many share one that denies. */
function gateTo(state: DelegatorState, space: string, { system }: ActorContext): ActorRef {
  const isFull = state.gates.size >= LIMITS.delegatedSkills;
  const known = state.gates.get(isFull && !state.gates.has(space) ? NO_SPACE : space);
  if (known) return known;
  const gate = treeOf(system).spawn('gates', kvGate, {
    kv: state.kv,
    space: isFull ? NO_SPACE : space,
  });
  state.gates.set(isFull ? NO_SPACE : space, gate);
  return gate;
}

const nodeOf = (place: string): NodeId => place.slice(0, place.indexOf('/')) as NodeId;
