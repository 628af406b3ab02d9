/** One slot of a worker, from its reservation to the reply to the order that it was taken for. */
import { SpanStatusCode } from '@opentelemetry/api';
import {
  CPU_ALLOWANCE_FACTOR,
  type Invocation,
  type SignedTask,
  skillNameOf,
  startDelegationSpan,
  type WorkerCall,
} from '../../actors/index.ts';
import type { NodeId } from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import type { HubAccess } from './hub.ts';
import { type ConnectedWorker, NEEDS_PACKAGE, type Order, replyBytesOf } from './protocol.ts';
import { type Reply, readReply } from './reply.ts';
import type { Demand, Scheduler } from './scheduler.ts';
import type { Delivery } from './worker-link.ts';

export interface SlotParts {
  readonly system: ActorSystem;
  readonly scheduler: Scheduler;
  readonly hubOf: (member: NodeId) => HubAccess;
}

/** One call with what it requires of a worker. */
export interface Dispatch extends WorkerCall {
  readonly demand: Demand;
}

/** Why a worker gave no usable result. */
export interface Setback {
  readonly outcome: 'failed' | 'lost' | 'doubted';
  readonly reason: string;
}

/** Allows a worker to start a sandbox host, and to send a megabyte over a slow connection. */
const GRACE_MS = 20_000;
/** The slowest connection for which a large order is given time. */
const BYTES_PER_MS = 100;
/** A worker that has just disconnected is still on the roster, and its hub refuses at once. */
const UNREACHABLE_MS = 100;

export class Slot {
  readonly worker: ConnectedWorker;
  readonly #parts: SlotParts;
  readonly #call: Dispatch;
  readonly #ticket: string;

  /** Takes a slot of a worker that the scheduler has assigned. Releases the worker if it has none. */
  static async reserve(
    parts: SlotParts,
    call: Dispatch,
    worker: ConnectedWorker,
  ): Promise<Slot | undefined> {
    const { scheduler, hubOf } = parts;
    const ticket = await hubOf(worker.hub).reserve(worker.node);
    if (ticket !== undefined) return new Slot(parts, call, worker, ticket);
    scheduler.suspensionsOf(call.demand).suspend(worker, UNREACHABLE_MS, 'it had no free slot');
    scheduler.release(worker);
    return undefined;
  }

  private constructor(parts: SlotParts, call: Dispatch, worker: ConnectedWorker, ticket: string) {
    this.#parts = parts;
    this.#call = call;
    this.worker = worker;
    this.#ticket = ticket;
  }

  release(): void {
    const { scheduler, hubOf } = this.#parts;
    hubOf(this.worker.hub).release(this.#ticket);
    scheduler.release(this.worker);
  }

  /** Sends a task to the worker, and releases the slot. */
  async order(task: SignedTask): Promise<Reply | Setback> {
    const { system, scheduler } = this.#parts;
    const { invocation, trace, demand } = this.#call;
    const { worker } = this;
    const named = { task: invocation.task ?? invocation.seed, skill: task.skill };
    const span = trace && startDelegationSpan(named, worker.node, trace, system);
    span?.setAttribute('skein.worker', worker.node);
    const delivery = await this.#deliver({ ...task, keeper: system.node });
    // The worker is suspended first, or the next call in the queue would get it.
    if ('lost' in delivery && delivery.isOfWorker)
      scheduler.suspensionsOf(demand).failed(worker, delivery.lost);
    this.release();
    const reply =
      'lost' in delivery ? delivery.lost : readReply(delivery.text, worker.node, invocation);
    if (typeof reply === 'string') span?.setStatus({ code: SpanStatusCode.ERROR, message: reply });
    span?.end(system.clock.wallMs());
    if (typeof reply !== 'string') return reply;
    return { outcome: 'lost' in delivery ? 'lost' : 'failed', reason: reply };
  }

  /** Sends the order again with the skill's package, if the worker asks for it. */
  async #deliver(order: Order): Promise<Delivery> {
    const { skill, resources } = this.#call.invocation;
    const text = JSON.stringify(order);
    const workMs = resources.cpuMs * CPU_ALLOWANCE_FACTOR + resources.wallMs;
    const timeoutMs = workMs + GRACE_MS + text.length / BYTES_PER_MS;
    const limits = { replyBytes: replyBytesOf(resources), timeoutMs };
    const delivery = await this.#parts.hubOf(this.worker.hub).order(this.#ticket, text, limits);
    if (order.package || !('text' in delivery) || delivery.text !== NEEDS_PACKAGE) return delivery;
    return this.#deliver({ ...order, package: { manifest: skill.manifest, source: skill.source } });
  }
}

/** Lists the fields one by one, so that a worker never receives one that is added to `Invocation`. */
export function taskOf(
  { skill, input, grants, resources, seed, startWallMs, attempt, sortsKeys }: Invocation,
  { job, tape }: Pick<SignedTask, 'job'> & Pick<Invocation, 'tape'>,
): SignedTask {
  const request = {
    input,
    grants,
    resources,
    seed,
    startWallMs,
    attempt,
    ...(tape && { tape }),
    ...(sortsKeys && { sortsKeys }),
  };
  return { skill: skillNameOf(skill), request, ...(job && { job }) };
}
