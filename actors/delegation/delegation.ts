/**
 * Delegates one call. It is offered to one node after another, sent to the first that accepts, and
 * sent to the next if that node is lost. The task name stays the same throughout, so that external
 * systems can deduplicate its side effects.
 */

import { type Span, SpanStatusCode, trace } from '@opentelemetry/api';
import { isTransfer, receiveText, sendText } from '../../cluster/index.ts';
import {
  ERROR_TABLE,
  failure,
  isInDoubt,
  isOutage,
  LIMITS,
  type NodeId,
  outageBeforeEffect,
  type Result,
  type SkeinError,
  type StepPlace,
  skeinError,
  success,
  type TraceContext,
  within,
} from '../../contracts/index.ts';
import {
  type ActorRef,
  type ActorSystem,
  type AskResult,
  answered,
  parentContext,
  traceOf,
  unknown,
} from '../../kernel/index.ts';
import { treeOf } from '../../supervisor/index.ts';
import { announce } from '../effects/at-most-once.ts';
import { type Execution, failedExecution, hashOf, type Invocation } from '../execution.ts';
import { isOnce } from '../side-effects.ts';
import type { DelegationGuards, GuardedJob, Verifiers } from './accounts-hook.ts';
import { budgetProxy } from './budget-proxy.ts';
import { delegateOf } from './delegate-ref.ts';
import type { NodeLossWatcher } from './node-loss-watcher.ts';
import { OutputRelay } from './output-relay.ts';
import type { PeerSkills } from './peer-skills.ts';
import {
  DRAINING,
  readExecution,
  skillNameOf,
  type Task,
  taskMessage,
  whyUnsendable,
} from './task.ts';

/** Counts the calls that were delegated to other nodes. */
export interface DelegationCounts {
  offered: number;
  accepted: number;
  refused: number;
  /** Calls that returned a result, whether success or failure. */
  completed: number;
  /** Tasks whose node was lost or stopped responding. */
  lost: number;
  /** Tasks that no node executed. */
  failed: number;
  /** Tasks that may have been executed, and so could not be retried. */
  unknown: number;
  /** Results of other nodes that were spot-checked, and results that were rejected. */
  checked: number;
  doubted: number;
}

export interface DelegationContext {
  readonly system: ActorSystem;
  readonly kv: ActorRef;
  /** Returns a store that denies every request. */
  readonly noKv: () => ActorRef;
  readonly peers: PeerSkills;
  readonly losses: NodeLossWatcher;
  readonly counts: Omit<DelegationCounts, 'checked'>;
  /** Executes the call on this node. */
  readonly here: () => Promise<Execution>;
  readonly guards: DelegationGuards;
  readonly whyNotAllowed?: WhyNotAllowed | undefined;
}

/** Returns why this node's policy does not let another node execute a call, if it does not. */
export type WhyNotAllowed = (node: NodeId, invocation: Invocation) => Promise<string | undefined>;

const OFFER_MS = 2_000;
/**
 * Added to a call's limits to allow for the remote pool's own grace period, network hops and
 * queueing.
 */
const GRACE_MS = 100_000;
/**
 * If a verifier takes longer than this beyond the CPU limit, this node re-executes the call itself.
 */
const VOTE_GRACE_MS = 5_000;
/** Only this node's own ledger and spot checks can produce these errors. */
const LOCAL_ONLY_CODES = ['ANSWER_DOUBTED', 'ANSWER_REVOKED', 'FUNDS_SHORT'];
const NODES_MAX = 8;

export async function delegate(
  invocation: Invocation,
  nodes: readonly NodeId[],
  parent: TraceContext | undefined,
  context: DelegationContext,
): Promise<Execution> {
  const { system } = context;
  const { purse } = invocation;
  if (!purse) return tryNodes(taskOf(invocation, context.kv), invocation, nodes, parent, context);
  const gate = treeOf(system).spawn('gates', budgetProxy, purse);
  const task = { ...taskOf(invocation, context.kv), purse: gate };
  try {
    return await tryNodes(task, invocation, nodes, parent, context);
  } finally {
    system.tell(gate, 'close', undefined);
  }
}

async function tryNodes(
  task: Task,
  invocation: Invocation,
  nodes: readonly NodeId[],
  parent: TraceContext | undefined,
  context: DelegationContext,
): Promise<Execution> {
  const { system, counts, peers, guards } = context;
  const why: string[] = [];
  let lost: SkeinError | undefined;
  let isAnyUnreachable = false;
  const unsendable = whyUnsendable(task);
  if (unsendable !== undefined) {
    if (nodes.includes(system.node)) return context.here();
    return failedExecution(
      failure('DELEGATION_FAILED', { skill: task.skill.name, reason: unsendable }),
      invocation,
      '',
    );
  }
  let asked = 0;
  for (const node of nodes) {
    if (node === system.node) return context.here();
    if (++asked > NODES_MAX) continue;
    const skill = await peers.heldAs(node, task.skill);
    if (!skill) {
      isAnyUnreachable ||= !peers.hasAnswered(node);
      why.push(peers.whyNotHeld(node, task.skill));
      continue;
    }
    const forbidden = await context.whyNotAllowed?.(node, invocation);
    if (forbidden !== undefined) {
      why.push(`${node} was skipped: ${forbidden}`);
      continue;
    }
    // A call that has already drawn one wrong result may draw another, so the next is always
    // checked.
    const closely = lost?.code === 'ANSWER_DOUBTED' ? { confidence: 1 } : {};
    const call = { ...invocation, ...closely };
    const guard = call.confidence ? guards.load() : guards.active();
    const job = guard ? await guard.open(node, call) : success(undefined);
    if (!job.ok) {
      // Any other error, such as a lack of funds, applies to every node.
      if (job.error.code !== 'DELEGATION_REFUSED')
        return nodes.includes(system.node) ? context.here() : failedExecution(job, invocation, '');
      asked--;
      why.push(
        `${node} was skipped: ${(job.error as SkeinError<'DELEGATION_REFUSED'>).details.reason}`,
      );
      continue;
    }
    const delegated = { task: { ...task, skill }, invocation, job: job.value, parent };
    const relay = OutputRelay.of(system);
    const answer = await relay.during(node, invocation, delegateTo(node, delegated, context));
    if (answer.kind === 'answered') return answer.value;
    if (answer.kind === 'refused') {
      counts.refused++;
      const { code, message } = answer.error;
      isAnyUnreachable ||=
        isOutage(answer.error) || isInDoubt(answer.error) || message.includes(DRAINING);
      // The message of DELEGATION_REFUSED already names the node.
      why.push(code === 'DELEGATION_REFUSED' ? message : `${node}: ${message}`);
      continue;
    }
    lost = answer.error;
    why.push(`${node}: ${answer.error.message}`);
    // A replica only replays an effect log.
    if (answer.kind === 'unknown' && isOnce(invocation.skill) && !invocation.tape) {
      counts.unknown++;
      const facts = { skill: task.skill.name, node, reason: answer.error.message };
      return failedExecution(failure('DELEGATION_UNKNOWN', facts), invocation, node);
    }
    relay.restart(invocation);
  }
  counts.failed++;
  const reason =
    why.length > 0 ? why.slice(0, NODES_MAX).join('; ') : noEligibleNode(invocation.place);
  // That the call may have been executed matters more than why other nodes rejected it.
  if (lost) return failedExecution({ ok: false, error: lost }, invocation, '');
  const failed = isAnyUnreachable
    ? outageBeforeEffect(reason)
    : failure('DELEGATION_FAILED', { skill: task.skill.name, reason });
  return failedExecution(failed, invocation, '');
}

function taskOf(invocation: Invocation, kv: ActorRef): Task {
  const {
    skill,
    tenant,
    avoidThreads: _,
    place: __,
    kv: ___,
    reach: ____,
    checkpointTo: _checkpointTo,
    outputTo: _outputTo,
    purse: _____,
    replica: _replica,
    workflow: _workflow,
    confidence: _confidence,
    operators: _operators,
    // A spot check would blame the other node for a result that depends on module variables.
    mayReuseContext: _mayReuseContext,
    guards,
    ...rest
  } = invocation;
  // A replay calls no model.
  const request = guards && !invocation.tape ? { ...rest, guards } : rest;
  const { task = invocation.seed } = invocation;
  return { task, skill: skillNameOf(skill), tenant, request, kv };
}

function noEligibleNode({ labels = {}, elsewhere = false }: StepPlace = {}): string {
  const wanted = Object.entries(labels).map(([name, value]) => `${name}=${value}`);
  const others = elsewhere ? 'no other available node' : 'no available node';
  return wanted.length > 0
    ? `${others} has the labels ${wanted.join(', ')}`
    : 'no other node is available';
}

/** Offers a task to a node. Returns an error if the node does not accept it. */
async function offer(
  { task, skill, tenant }: Task,
  node: NodeId,
  parent: TraceContext | undefined,
  { system, counts, losses }: DelegationContext,
): Promise<SkeinError | undefined> {
  counts.offered++;
  const asked = system.ask(
    delegateOf(system, node),
    'offer',
    { task, skill, tenant },
    {
      timeoutMs: OFFER_MS,
      ...(parent ? { trace: parent } : {}),
    },
  );
  const answer = await losses.unlessLost(node, asked);
  if (answer.kind !== 'answered') return answer.error;
  const judged = answer.value as Result<null> | null;
  if (judged?.ok) return undefined;
  const { reason } = Object(judged?.error?.details);
  const reported = typeof reason === 'string' ? reason.slice(0, 300) : 'the reply is malformed';
  return skeinError('DELEGATION_REFUSED', { node, reason: reported });
}

interface Delegation {
  readonly task: Task;
  readonly invocation: Invocation;
  readonly job: GuardedJob | undefined;
  readonly parent: TraceContext | undefined;
}

/**
 * Delegates a call to one node and returns the result if it is accepted. `refused` means that
 * nothing started. The job is closed in every case.
 */
async function delegateTo(
  node: NodeId,
  delegation: Delegation,
  context: DelegationContext,
): Promise<AskResult<Execution> | { readonly kind: 'refused'; readonly error: SkeinError }> {
  const { counts, system } = context;
  const { invocation, job, parent } = delegation;
  const task = job ? { ...delegation.task, job: job.termsFor('work') } : delegation.task;
  const facts = { peer: node, skill: task.skill.name, task: task.task };
  const unpaid = async <const T>({ code }: SkeinError, answer: T): Promise<T> => {
    await job?.release(Object.hasOwn(ERROR_TABLE, code) ? code : 'it has failed');
    return answer;
  };
  const refusal = await offer(task, node, parent, context);
  if (refusal) return unpaid(refusal, { kind: 'refused', error: refusal });
  counts.accepted++;
  // The side effects on the other node cannot be observed, so they are announced now.
  const announced = await announce(invocation.reach, system);
  if (!announced.ok)
    return unpaid(announced.error, answered(failedExecution(announced, invocation, '')));
  const answer = await perform(task, node, parent, context);
  if (answer.kind !== 'answered') {
    counts.lost++;
    const { message: reason } = answer.error;
    system.log.warn('node lost during a delegated call', { ...facts, reason });
    return unpaid(answer.error, answer);
  }
  const { execution: reported, claim } = answer.value;
  const execution = checkedExecution(reported, node, invocation);
  const { result } = execution;
  // The node's reservation expired, or it has started draining since it accepted.
  if (!result.ok && result.error.code === 'DELEGATION_REFUSED')
    return unpaid(result.error, { kind: 'refused', error: result.error });
  if (!result.ok || !job) {
    counts.completed++;
    return result.ok ? answered(execution) : unpaid(result.error, answered(execution));
  }
  const work = job.verify(node, task, execution, claim);
  const taken = work
    ? await job.judge(work, verifiersOf(job, delegation, context))
    : failure('ANSWER_DOUBTED', { node, skill: task.skill.name, found: 'unsigned' });
  counts[taken.ok ? 'completed' : 'doubted']++;
  if (taken.ok) return answered({ ...execution, ...taken.value });
  const { message: reason } = taken.error;
  system.log.error('result of a delegated call rejected', { ...facts, reason });
  return work ? unknown(taken.error) : unpaid(taken.error, unknown(taken.error));
}

function verifiersOf(
  job: GuardedJob,
  { task: given, parent }: Delegation,
  context: DelegationContext,
): Verifiers {
  const { system, peers } = context;
  const { skill, tenant } = given;
  const ask: Verifiers['ask'] = async (node, { tape, resources }) => {
    // The verifier replays from the effect log, so it gets neither stored data nor a budget.
    const task: Task = {
      task: job.id,
      skill,
      tenant,
      kv: context.noKv(),
      job: job.termsFor('vote'),
      request: { ...given.request, tape },
    };
    const isTooLarge = Buffer.byteLength(JSON.stringify(task.request)) > LIMITS.transferBytes;
    if (isTooLarge || (await offer(task, node, parent, context))) return undefined;
    const asked = perform(task, node, parent, context);
    const answer = await within(system.timers, resources.cpuMs + VOTE_GRACE_MS, asked);
    if (answer === 'late' || answer.kind !== 'answered') return undefined;
    const { execution: reported, claim } = answer.value;
    const execution = checkedExecution(reported, node, job.invocation);
    return execution.result.ok ? job.verify(node, task, execution, claim) : undefined;
  };
  return { ask, holdsSkill: (node) => peers.holds(node, skill), trace: parent };
}

/** What a node has returned for a task, before it is validated. */
interface Reply {
  readonly execution: unknown;
  readonly claim?: unknown;
}

async function perform(
  task: Task,
  node: NodeId,
  parent: TraceContext | undefined,
  { system, losses }: DelegationContext,
): Promise<AskResult<Reply>> {
  const span = parent ? startDelegationSpan(task, node, parent, system) : undefined;
  const { cpuMs, wallMs } = task.request.resources;
  const timeoutMs = cpuMs + wallMs + GRACE_MS;
  const under = span ? traceOf(span) : parent;
  const message = taskMessage(task);
  const request = sendText(system, node, message.request);
  const asked = system.ask(
    delegateOf(system, node),
    'perform',
    { ...message, request: request.carried },
    { timeoutMs, ...(under ? { trace: under } : {}) },
  );
  const replied = asked.then(async (answer): Promise<AskResult<Reply>> => {
    if (answer.kind !== 'answered') return answer;
    const reply: Reply = task.job ? Object(answer.value) : { execution: answer.value };
    if (!isTransfer(reply.execution, node)) return answered(reply);
    const text = await receiveText(system, reply.execution);
    // The call has run, so a result that cannot be read is as uncertain as a lost node.
    return text.ok ? answered({ execution: text.value, claim: reply.claim }) : unknown(text.error);
  });
  const answer = await losses.unlessLost(node, replied);
  request.close();
  if (answer.kind !== 'answered')
    span?.setStatus({ code: SpanStatusCode.ERROR, message: answer.error.message });
  span?.end(system.clock.wallMs());
  return answer;
}

/** Starts the span that covers a call's time on another node. */
export const startDelegationSpan = (
  { task, skill }: Pick<Task, 'task' | 'skill'>,
  node: NodeId,
  parent: TraceContext,
  { clock }: ActorSystem,
): Span =>
  trace
    .getTracer('skein')
    .startSpan(
      `delegate ${skill.name} to ${node}`,
      { startTime: clock.wallMs(), attributes: { 'skein.task': task, 'skein.node': node } },
      parentContext(parent),
    );

/**
 * Validates an execution from another node: its shape, its output hash, and its seed and start
 * time. A node that could choose the seed could choose the outcome, and a replay of its effect log
 * would agree.
 */
export function checkedExecution(answer: unknown, node: NodeId, invocation: Invocation): Execution {
  const refuse = (reason: string) =>
    failedExecution(
      failure('DELEGATION_FAILED', { skill: invocation.skill.manifest.name, reason }),
      invocation,
      node,
    );
  const execution = readExecution(answer);
  if (typeof execution === 'string')
    return refuse(`${node} returned a malformed execution (${execution})`);
  const { result, outputHash } = execution;
  if (result.ok && outputHash !== hashOf(result.value))
    return refuse(`${node} returned an output that does not match its hash`);
  if (!result.ok && LOCAL_ONLY_CODES.includes(result.error.code))
    return refuse(
      `${node} returned ${result.error.code}, which only the requesting node may report`,
    );
  // A node that rejects a task may not have read its seed.
  if (!result.ok && result.error.code === 'DELEGATION_REFUSED')
    return failedExecution(result, invocation, node);
  const { seed, startWallMs } = invocation.tape ?? invocation;
  if (
    execution.tape.seed !== seed ||
    Math.floor(execution.tape.startWallMs) !== Math.floor(startWallMs)
  )
    return refuse(
      `${node} returned an execution with a different seed or start time than requested`,
    );
  return { ...execution, thread: `${node}/${execution.thread}` };
}
