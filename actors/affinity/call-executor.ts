/**
 * Executes the activations and turns that other nodes of the same operator forward to this one. They
 * pass this node's skill pool, and so its policy, kill switch and quarantine.
 */
import { isTransfer, sendText } from '../../cluster/index.ts';
import { LIMITS, type NodeId, type TenantId, type TraceContext } from '../../contracts/index.ts';
import type { ActorRef, ActorSystem, RefOf } from '../../kernel/index.ts';
import { ATTEMPT_MS, executionOf, type Invocation } from '../execution.ts';
import type { HostsStatus } from '../skill/pool-state.ts';
import type { skillPoolActor } from '../skill/skill-pool-actor.ts';
import { PackageCache } from './package-cache.ts';
import {
  CALL_BYTES_MAX,
  type CallOutcome,
  type CallReply,
  checkCall,
  checkRequest,
  type ExecutorReport,
  type ExecutorRequest,
  type ForwardedCall,
  isPortable,
  readCarried,
} from './protocol.ts';

/** What both ends of a forwarded call need from their node. */
export interface ExecutorParts {
  readonly system: ActorSystem;
  readonly pool: ActorRef;
  /**
   * Resolves to a digest of the node's release, sandbox and policy, or to undefined if it can execute nothing.
   * Calls travel only between nodes with the same terms.
   */
  readonly terms: () => Promise<string | undefined>;
  /** Returns false while the node starts, drains or is halted. */
  readonly takesWork: () => boolean;
  /** Returns whether a node has the same operator as this one. */
  readonly isOwn: (node: NodeId) => boolean;
}

/** The start of one host must not count as saturation, so a node needs this backlog for this long. */
const SATURATED = { calls: 8, queuedMs: 500 };

export const isSaturated = ({ queuedCalls, longestQueuedMs }: HostsStatus): boolean =>
  queuedCalls >= SATURATED.calls && longestQueuedMs >= SATURATED.queuedMs;

const REFUSED: CallReply = { kind: 'refused' };

/** Answers the message `execute` of a node's delegate actor. */
export class CallExecutor {
  /** The number of calls that this node's pool has answered for other nodes. */
  executed = 0;
  readonly #parts: ExecutorParts;
  readonly #pool: RefOf<typeof skillPoolActor>;
  readonly #packages = new PackageCache();
  /** The size of the calls in flight. */
  #heldBytes = 0;

  constructor(parts: ExecutorParts) {
    this.#parts = parts;
    this.#pool = parts.pool as RefOf<typeof skillPoolActor>;
  }

  /** Answers an `ExecutorRequest`. One that is malformed, or comes from another operator, gets null. */
  async answer(
    from: NodeId | undefined,
    received: unknown,
    trace: TraceContext | undefined,
  ): Promise<ExecutorReport | CallReply | null> {
    const checked = checkRequest(received);
    if (!checked.ok || from === undefined || !this.#parts.isOwn(from)) return null;
    const request = checked.value;
    switch (request.kind) {
      case 'report':
        return this.#report();
      case 'call':
        return this.#receive(from, request, trace);
      case 'expedite': {
        const { lane } = request;
        const [skill, tenant] = [this.#packages.get(request.skill), request.tenant as TenantId];
        if (skill) this.#parts.system.tell(this.#pool, 'expediteLane', { skill, tenant, lane });
        return null;
      }
    }
  }

  async #terms(): Promise<string | undefined> {
    return this.#parts.takesWork() ? this.#parts.terms() : undefined;
  }

  async #report(): Promise<ExecutorReport> {
    const counts = await this.#parts.system.ask(this.#pool, 'counts', undefined);
    if (counts.kind !== 'answered') return { terms: null, isSaturated: true };
    return { terms: (await this.#terms()) ?? null, isSaturated: isSaturated(counts.value.hosts) };
  }

  async #receive(
    from: NodeId,
    { terms, call: carried }: Extract<ExecutorRequest, { kind: 'call' }>,
    trace: TraceContext | undefined,
  ): Promise<CallReply> {
    if (terms !== (await this.#terms())) return { kind: 'unavailable' };
    const bytes = isTransfer(carried, from) ? carried.bytes : String(carried).length;
    if (this.#heldBytes + bytes > LIMITS.delegatedBytes) return REFUSED;
    this.#heldBytes += bytes;
    try {
      const call = await readCarried(this.#parts.system, from, carried, checkCall);
      return call ? await this.#execute(from, call, trace) : REFUSED;
    } finally {
      this.#heldBytes -= bytes;
    }
  }

  async #execute(
    from: NodeId,
    { request, keys, code = [], startWithinMs }: ForwardedCall,
    trace: TraceContext | undefined,
  ): Promise<CallReply> {
    const { system } = this.#parts;
    for (const each of code) this.#packages.add(each);
    const found = keys.flatMap((key) => this.#packages.get(key) ?? []);
    const [skill, ...packages] = found;
    if (!skill || found.length < keys.length) return { kind: 'lacks-code' };
    const invocation: Invocation = {
      ...request,
      skill,
      ...(packages.length > 0 && { packages }),
      startByMs: system.clock.monotonicMs() + startWithinMs,
    };
    if (!isPortable(invocation)) return REFUSED;
    const options = { timeoutMs: ATTEMPT_MS, ...(trace && { trace }) };
    const answer = await system.ask(this.#pool, 'invoke', invocation, options);
    const { result, usage, limitTouched } = executionOf(answer, invocation);
    this.executed++;
    const outcome = JSON.stringify({ result, usage, limitTouched } satisfies CallOutcome);
    if (Buffer.byteLength(outcome) > CALL_BYTES_MAX) return REFUSED;
    return { kind: 'executed', outcome: sendText(system, from, outcome).carried };
  }
}
