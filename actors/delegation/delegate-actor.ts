/**
 * Executes calls for other nodes. It accepts or rejects each offer, then runs the task with this
 * node's own copy of the skill and under this node's own policy. A task that arrives twice is
 * executed once, unless a fault or an approval has interrupted it.
 */

import { createHash } from 'node:crypto';
import { isTransfer, receiveText, sendText } from '../../cluster/index.ts';
import {
  type Failure,
  failure,
  isOutageBeforeEffect,
  LIMITS,
  mayBeProcessed,
  type NodeId,
  type ResourceLimits,
  type Result,
  type SkillPackage,
  success,
  type TraceContext,
} from '../../contracts/index.ts';
import {
  type ActorContext,
  type ActorRef,
  type ActorSystem,
  type Detached,
  defineActor,
  keptAcrossRestarts,
  type RefOf,
} from '../../kernel/index.ts';
import { type Execution, executionOf, failedExecution, isHeldInTime } from '../execution.ts';
import { contractOf } from '../resource-contract.ts';
import { isOnce } from '../side-effects.ts';
import type { skillPoolActor } from '../skill/skill-pool-actor.ts';
import type { DelegationGuards } from './accounts-hook.ts';
import { OutputRelay } from './output-relay.ts';
import { ResultCache } from './result-cache.ts';
import {
  checkOffer,
  DRAINING,
  delegateAddress,
  type Offer,
  readTask,
  type SkillCard,
  type SkillName,
  skillKey,
  skillNameOf,
  type Task,
  type TaskMessage,
} from './task.ts';
import type { WorkerDelegations } from './workers-hook.ts';

/** The skills that a node has installed. */
export interface HeldSkills {
  readonly list: () => readonly SkillPackage[];
  readonly find: (wanted: string) => Result<SkillPackage>;
}

/** The dependencies of the delegate actor. */
export interface DelegateArgs {
  readonly pool: ActorRef;
  readonly skills: HeldSkills;
  readonly guards: DelegationGuards;
  readonly workers?: WorkerDelegations | undefined;
  /** Serves the requests of `actors/affinity/protocol.ts`. */
  readonly executor?:
    | {
        readonly answer: (
          from: NodeId | undefined,
          request: unknown,
          trace: TraceContext | undefined,
        ) => Promise<unknown>;
      }
    | undefined;
  /** This node's resource limits for the calls of other nodes. */
  readonly policy: ResourceLimits | undefined;
  /** Returns false while the node is draining. */
  readonly takesWork: () => boolean;
  /**
   * The maximum number of concurrent tasks for other nodes. Further offers are rejected. Default:
   * `LIMITS.delegatedTasks`.
   */
  readonly tasksMax?: number;
  /** Called with the number of active tasks whenever one starts or ends. */
  readonly onActive: (active: number) => void;
}

interface DelegateState extends DelegateArgs {
  /** Accepted tasks that have not arrived yet, with the time at which each reservation expires. */
  readonly reserved: Map<string, number>;
  readonly answers: ResultCache;
  readonly active: Set<Active>;
  accepted: number;
  refused: number;
}

/**
 * A token for one task, from its arrival until its result has been read. It is compared by identity,
 * so no message from another node can refer to it.
 */
interface Active {
  /** The size of the request and the result that the task holds in memory. */
  bytes: number;
}

/** A `perform` message that is being handled. It outlives the turn, so it copies what it needs from the context. */
interface Arrival {
  readonly system: ActorSystem;
  readonly caller: NodeId | undefined;
  readonly ask: Detached['ask'];
  readonly isReserved: boolean;
  readonly active: Active;
}

const RESERVED_MS = 5_000;
const ASK_MS = 600_000;

/** Executes the calls that other nodes delegate to this one. */
export const delegateActor = defineActor({
  kind: 'delegate',
  // The state is what this node has promised to others. Without it a repeated task would run twice, and a drain would end early.
  initial: (args: DelegateArgs, ctx: ActorContext) =>
    keptAcrossRestarts<DelegateState>(ctx, () => ({
      ...args,
      reserved: new Map(),
      answers: new ResultCache(),
      active: new Set(),
      accepted: 0,
      refused: 0,
    })),
  receive: {
    skills: (state): readonly SkillName[] =>
      state.skills.list().slice(0, LIMITS.delegatedSkills).map(skillNameOf),

    find: (state, wanted: string): Result<SkillCard> => {
      const found = state.skills.find(String(wanted).slice(0, 200));
      if (!found.ok) return found;
      const { manifest, contentHash } = found.value;
      return success({ manifest, contentHash });
    },

    offer: (state, offered: unknown, ctx): Result<null> => {
      const answer = judgeOffer(state, offered, ctx);
      if (answer.ok) state.accepted++;
      else state.refused++;
      return answer;
    },

    perform: (state, received: unknown, ctx) => {
      const { system, askedFrom: caller } = ctx;
      const isReserved = state.reserved.delete(Object(received).task);
      const active: Active = { bytes: 0 };
      state.onActive(state.active.add(active).size);
      const { ask } = ctx.detached();
      const served = serve(state, received, { system, caller, ask, isReserved, active });
      // A draining node must stay until the caller has read the result.
      const ended = served.then(({ closed }) => closed).catch(() => undefined);
      ctx.pipeToSelf(ended, 'ended', () => active);
      return ctx.replyLater(served.then(({ reply }) => reply));
    },

    card: ({ guards }, day: unknown, ctx): unknown => guards.load().cardFor(ctx.askedFrom, day),

    /** The sender has caught another node returning a wrong result. */
    warn: ({ guards }, node: unknown, { askedFrom }) => {
      if (askedFrom) guards.load().warned(askedFrom, node);
    },

    /** The sender wants to reach the workers that are connected to this node. */
    workers: ({ workers }, request: unknown, ctx): unknown =>
      workers && ctx.askedFrom
        ? ctx.replyLater(workers.load().answer(ctx.askedFrom, request))
        : null,

    /** The sender owns a run or an actor whose tenant executes on this node. */
    execute: ({ executor }, request: unknown, ctx): unknown =>
      executor ? ctx.replyLater(executor.answer(ctx.askedFrom, request, ctx.trace)) : null,

    ended: (state, task: Active) => {
      if (state.active.delete(task)) state.onActive(state.active.size);
    },

    /** Takes the live output of a call that this node has delegated. */
    output: (_state, message: unknown, { system, askedFrom }) =>
      OutputRelay.of(system).receive(askedFrom, message),

    counts: ({ active, accepted, refused }) => ({ active: active.size, accepted, refused }),
  },
});

const refuse = (node: NodeId, reason: string) => failure('DELEGATION_REFUSED', { node, reason });

function judgeOffer(state: DelegateState, offered: unknown, ctx: ActorContext): Result<null> {
  const { node, clock } = ctx.system;
  const checked = checkOffer(offered);
  if (!checked.ok) return refuse(node, `${checked.mismatch.pointer}: ${checked.mismatch.found}`);
  if (!state.takesWork()) return refuse(node, DRAINING);
  const offer = checked.value as Offer;
  const held = heldOf(state, offer.skill);
  if (!held)
    return refuse(node, `the node does not have ${offer.skill.name}@${offer.skill.version}`);
  const nowMs = clock.monotonicMs();
  for (const [task, untilMs] of state.reserved) {
    if (untilMs > nowMs) break;
    state.reserved.delete(task);
  }
  if (state.active.size + state.reserved.size >= (state.tasksMax ?? LIMITS.delegatedTasks))
    return refuse(node, `the node is at capacity, with ${state.active.size} delegated tasks`);
  if (heldBytes(state) >= LIMITS.delegatedBytes) return refuse(node, OUT_OF_MEMORY);
  const tooMuch = ctx.askedFrom && state.guards.active()?.refusalTo(ctx.askedFrom);
  if (tooMuch) return refuse(node, tooMuch);
  state.reserved.delete(offer.task);
  state.reserved.set(offer.task, nowMs + RESERVED_MS);
  return success(null);
}

const OUT_OF_MEMORY = `the node's delegated tasks would hold more than ${LIMITS.delegatedBytes} bytes`;

const heldBytes = ({ active }: DelegateState): number =>
  [...active].reduce((sum, { bytes }) => sum + bytes, 0);

/** The reply to a task, and when the caller has read all of it. */
interface Served {
  readonly reply: unknown;
  readonly closed?: Promise<void>;
}

/** @throws if the task is malformed. */
async function serve(state: DelegateState, received: unknown, arrival: Arrival): Promise<Served> {
  const { system, caller, active } = arrival;
  const message = Object(received) as TaskMessage;
  const request = await requestOf(state, message, arrival);
  if (!request.ok) {
    state.refused++;
    const execution = JSON.stringify(failedExecution(request, NOT_STARTED, ''));
    return { reply: message.job ? { execution, claim: null } : execution };
  }
  const task = readTask({ ...message, request: request.value });
  if (typeof task === 'string') throw new Error(task);
  const execution = await perform(state, task, arrival);
  if (!caller) return { reply: execution };
  const claim = task.job && state.guards.load().sign(caller, task, JSON.parse(execution));
  active.bytes += Buffer.byteLength(execution);
  const { carried, closed } = sendText(system, caller, execution);
  return { reply: task.job ? { execution: carried, claim } : carried, closed };
}

/** Stands in for the seed and start time of a request that was never read. */
const NOT_STARTED = { seed: 'unread', startWallMs: 0 };

/** Returns the text of a request, which is pulled from the caller if it is long. Fails with DELEGATION_REFUSED. */
async function requestOf(
  state: DelegateState,
  { request }: TaskMessage,
  { system, caller, isReserved, active }: Arrival,
): Promise<Result<unknown>> {
  if (!isTransfer(request, caller)) return success(request);
  if (!isReserved) return refuse(system.node, 'the task has no reservation');
  if (heldBytes(state) + request.bytes > LIMITS.delegatedBytes)
    return refuse(system.node, OUT_OF_MEMORY);
  active.bytes += request.bytes;
  const text = await receiveText(system, request);
  return text.ok ? text : refuse(system.node, `the input did not arrive: ${text.error.message}`);
}

function perform(state: DelegateState, task: Task, arrival: Arrival): Promise<string> {
  const { system, caller, isReserved } = arrival;
  const failed = (why: Failure) =>
    Promise.resolve(answerOf(failedExecution(why, task.request, ''), task));
  // A task may use only the store and budget of the requesting node, which applies its own rules to
  // them. It must not reach this node's or a third node's.
  if (task.kv.node !== caller || (task.purse && task.purse.node !== caller))
    return failed(refuse(system.node, 'the task names a store or budget of another node'));
  const key = keyOf(task);
  const known = task.request.tape ? undefined : state.answers.get(key);
  // Every signature requires an offer, because offers are what is rate-limited.
  if (known && (isReserved || !task.job)) return known;
  const began = begin(state, task, arrival, () => state.answers.delete(key));
  if (!began.ok) {
    state.refused++;
    return failed(began);
  }
  if (!task.request.tape) state.answers.set(key, began.value);
  return began.value;
}

function begin(
  state: DelegateState,
  task: Task,
  arrival: Arrival,
  onInterrupted: () => void,
): Result<Promise<string>> {
  const { node } = arrival.system;
  if (!arrival.isReserved) return refuse(node, 'the task has no reservation');
  if (!state.takesWork()) return refuse(node, DRAINING);
  const skill = heldOf(state, task.skill);
  if (!skill) return refuse(node, 'the node no longer has the skill');
  const { request, tenant, kv, purse } = task;
  const ceilings = [...(state.policy ? [state.policy] : []), limitsOf(request)];
  const contract = contractOf(skill.manifest, { grants: request.grants, ceilings });
  if (!contract.ok) return contract;
  const spends = purse ? { purse: { run: purse, call: task.task } } : {};
  const relay = arrival.system.refAt(delegateAddress(kv.node));
  const attempt = { step: task.task, call: 0, attempt: request.attempt };
  const emits = relay.ok && !request.tape && { outputTo: { run: relay.value, ...attempt } };
  const call = { ...request, ...contract.value, ...spends, ...emits };
  const invocation = { ...call, skill, tenant, kv, isDelegated: true } as const;
  const pool = state.pool as RefOf<typeof skillPoolActor>;
  const answer = arrival.ask(pool, 'invoke', invocation, { timeoutMs: ASK_MS });
  const reply = answer.then((result) => {
    const execution = executionOf(result, invocation);
    if (isInterrupted(execution, skill)) onInterrupted();
    return answerOf(execution, task);
  });
  return success(reply);
}

/**
 * Returns whether the caller may resume a call. It does so with the same request, which a cached
 * result would answer with the same error forever.
 */
function isInterrupted(execution: Execution, skill: SkillPackage): boolean {
  const { result } = execution;
  if (result.ok) return false;
  if (isHeldInTime(execution) || isOutageBeforeEffect(result.error)) return true;
  return !isOnce(skill) && mayBeProcessed(result.error);
}

/**
 * Serializes an execution. One that is too large to transfer would look like a lost call, so an
 * error is sent instead.
 */
function answerOf(execution: Execution, { request, skill }: Task): string {
  const answer = JSON.stringify(forAnyVersion(execution));
  const sizeBytes = Buffer.byteLength(answer);
  if (sizeBytes <= LIMITS.transferBytes) return answer;
  const reason = `the output and effect log take ${sizeBytes} bytes, and the limit between nodes is ${LIMITS.transferBytes}`;
  const failed = failure('DELEGATION_FAILED', { skill: skill.name, reason });
  const { usage, thread } = execution;
  return JSON.stringify({ ...failedExecution(failed, request, thread), usage });
}

/** Older nodes reject an error code that they do not know. THREAD_LOST makes every version retry in the same way. */
function forAnyVersion(execution: Execution): Execution {
  const { result } = execution;
  if (result.ok || result.error.code !== 'ACTOR_RESTARTED') return execution;
  const lost = failure('THREAD_LOST', { thread: 'main', reason: result.error.message });
  return { ...execution, result: lost };
}

/** Turns the requested resources into limits, so that a request can never raise this node's own. */
const limitsOf = ({ resources }: Task['request']): ResourceLimits => ({
  name: 'the requesting node',
  resources,
});

const heldOf = ({ skills }: DelegateState, wanted: SkillName): SkillPackage | undefined => {
  const found = skills.find(`${wanted.name}@${wanted.version}`);
  return found.ok && skillKey(skillNameOf(found.value)) === skillKey(wanted)
    ? found.value
    : undefined;
};

/**
 * The cache key covers the whole request, so that no node gets the result of another node's task of
 * the same name.
 */
const keyOf = ({ task, tenant, skill, request, kv }: Task): string =>
  createHash('sha256')
    .update(
      JSON.stringify([
        task,
        tenant,
        skillKey(skill),
        kv.address,
        { ...request, timeLeftMs: undefined },
      ]),
    )
    .digest('hex');
