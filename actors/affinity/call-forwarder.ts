/**
 * Sends a call that only computes to another node. It has no effects, so the owner may abandon it at
 * any time and execute it again, there or elsewhere.
 */
import { sendText } from '../../cluster/index.ts';
import {
  type NodeId,
  type SkillPackage,
  type TraceContext,
  within,
} from '../../contracts/index.ts';
import { delegateOf } from '../delegation/delegate-ref.ts';
import type { Execution, Invocation } from '../execution.ts';
import type { SkillPoolArgs } from '../skill/pool-state.ts';
import { subjectOf } from '../skill/pool-state.ts';
import type { ExecutorParts } from './call-executor.ts';
import type { ExecutorDirectory } from './executor-directory.ts';
import {
  CALL_BYTES_MAX,
  type CallReply,
  checkOutcome,
  checkReply,
  type ExecutorRequest,
  type ForwardedCall,
  isPortable,
  packageKeyOf,
  readCarried,
} from './protocol.ts';

export interface ForwarderParts
  extends Pick<ExecutorParts, 'system' | 'terms'>,
    Pick<SkillPoolArgs, 'refusal' | 'halted'> {}

export interface ForwardOptions {
  /** How long the call may be queued on the other node. */
  readonly startWithinMs: number;
  /** How long the owner waits for a node that still answers its probes. */
  readonly timeoutMs: number;
  readonly trace?: TraceContext | undefined;
}

/** The node of a call that takes this long is probed, so that a frozen one delays it by seconds. */
const PATIENCE_MS = 1_000;

export class CallForwarder {
  readonly #parts: ForwarderParts;
  readonly #directory: ExecutorDirectory;

  constructor(parts: ForwarderParts, directory: ExecutorDirectory) {
    this.#parts = parts;
    this.#directory = directory;
  }

  /** Resolves to undefined if the node has not executed the call, or its answer has not arrived. */
  async forward(
    node: NodeId,
    invocation: Invocation,
    options: ForwardOptions,
  ): Promise<Execution | undefined> {
    const { system } = this.#parts;
    const isUsable = this.#directory.nodes.includes(node);
    if (!isUsable || !isPortable(invocation) || this.#isBarred(invocation)) return undefined;
    const executed = this.#execute(node, invocation, options);
    const untilMs = system.clock.monotonicMs() + options.timeoutMs;
    let execution = await within(system.timers, PATIENCE_MS, executed);
    while (execution === 'late') {
      const isAlive = await Promise.race([executed.then(() => true), this.#directory.probe(node)]);
      if (!isAlive || system.clock.monotonicMs() >= untilMs) return undefined;
      execution = await within(system.timers, PATIENCE_MS, executed);
    }
    // A halt order for this node alone does not reach the other one.
    return this.#isBarred(invocation) ? undefined : execution;
  }

  /** Reports that a client waits for the queued call of a lane. */
  expedite(node: NodeId, call: Required<Pick<Invocation, 'skill' | 'tenant' | 'lane'>>): void {
    const { system } = this.#parts;
    const { tenant, lane } = call;
    const request: ExecutorRequest = {
      kind: 'expedite',
      skill: packageKeyOf(call.skill),
      tenant,
      lane,
    };
    void system.ask(delegateOf(system, node), 'execute', request);
  }

  /** Returns whether this node's own pool would refuse the call. */
  #isBarred({ skill, tenant, packages = [skill] }: Invocation): boolean {
    const { refusal, halted } = this.#parts;
    return packages.some((each) => refusal?.(each) ?? halted?.(subjectOf(each, tenant)));
  }

  async #execute(
    node: NodeId,
    invocation: Invocation,
    options: ForwardOptions,
  ): Promise<Execution | undefined> {
    const { skill, packages = [], onStart: _, startByMs: __, ...request } = invocation;
    const code: readonly SkillPackage[] = [skill, ...packages];
    const call = { request, keys: code.map(packageKeyOf), startWithinMs: options.startWithinMs };
    let reply = await this.#send(node, call, options);
    if (reply.kind === 'lacks-code') reply = await this.#send(node, { ...call, code }, options);
    if (reply.kind === 'unavailable') this.#directory.suspend(node);
    if (reply.kind !== 'executed') return undefined;
    const outcome = await readCarried(this.#parts.system, node, reply.outcome, checkOutcome);
    const { seed, startWallMs } = request;
    return outcome && { ...outcome, tape: { seed, startWallMs, effects: [] }, thread: node };
  }

  async #send(
    node: NodeId,
    call: ForwardedCall,
    { timeoutMs, trace }: ForwardOptions,
  ): Promise<CallReply> {
    const { system } = this.#parts;
    const [terms, json] = [await this.#parts.terms(), JSON.stringify(call)];
    if (terms === undefined || Buffer.byteLength(json) > CALL_BYTES_MAX) return { kind: 'refused' };
    const text = sendText(system, node, json);
    const request: ExecutorRequest = { kind: 'call', terms, call: text.carried };
    const options = { timeoutMs, ...(trace && { trace }) };
    const answer = await system.ask(delegateOf(system, node), 'execute', request, options);
    text.close();
    const reply = answer.kind === 'answered' ? checkReply(answer.value) : undefined;
    if (reply?.ok) return reply.value;
    // The probes judge a node that is slow. A slow call says nothing about its other calls.
    const isSlow = answer.kind === 'unknown' && answer.error.code === 'ASK_TIMEOUT';
    return { kind: isSlow ? 'refused' : 'unavailable' };
  }
}
