/**
 * Executes this node's calls on workers. Only a worker's success is ever used, and it may be
 * spot-checked. If a worker fails a call or lies, this node executes the call itself, so that no
 * worker can make a run fail.
 */
import { SpanStatusCode } from '@opentelemetry/api';
import {
  ATTEMPT_MS,
  CPU_ALLOWANCE_FACTOR,
  type DelegationGuard,
  type Execution,
  failedExecution,
  type GuardedJob,
  type Invocation,
  type SignedResult,
  type SignedTask,
  skillNameOf,
  startDelegationSpan,
  type Verifiers,
  type WorkerCall,
} from '../../actors/index.ts';
import { failure, LIMITS, type NodeId, type SkeinError } from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import type { HubAccess } from './hub.ts';
import { type ConnectedWorker, NEEDS_PACKAGE, type Order, replyBytesOf } from './protocol.ts';
import { type Reply, readReply } from './reply.ts';
import type { Applicant, Demand, Scheduler } from './scheduler.ts';

/** How a call on a worker has ended. `unplaced` means that it found none. */
export type Outcome = 'completed' | 'failed' | 'lost' | 'doubted' | 'unplaced';

export interface DispatcherParts {
  readonly system: ActorSystem;
  readonly scheduler: Scheduler;
  readonly hubOf: (member: NodeId) => HubAccess;
  readonly guard: () => DelegationGuard;
  /** False if this node must decide about the call itself, as for a halt or an approval. */
  readonly mayLeave: (invocation: Invocation) => boolean;
  /** The confidence of a call whose step sets none. */
  readonly confidence: number | undefined;
  readonly count: (outcome: Outcome) => void;
}

/** One call with what it requires of a worker. */
interface Dispatch extends WorkerCall {
  readonly demand: Demand;
}

/** A worker's slot, which is held until `release`. */
interface Slot {
  readonly worker: ConnectedWorker;
  readonly ticket: string;
  readonly release: () => void;
}

/** Why a worker gave no usable result. */
interface Setback {
  readonly outcome: 'failed' | 'lost' | 'doubted';
  readonly reason: string;
}

/** After this many workers were lost during a call, the node executes it itself. */
const LOSSES_MAX = 3;
/** One tenant may fill only half of the queue. */
const CALLS_PER_TENANT_MAX = LIMITS.waitingCalls / 2;
/** Allows a worker to start a sandbox host, and a slow line to carry a megabyte each way. */
const GRACE_MS = 20_000;
/** The slowest line for which a large input is given time. */
const BYTES_PER_MS = 100;
/** How long a worker is skipped after the terms have excluded it, or its hub had no slot for it. */
const REFUSED_MS = 10_000;
const UNREACHABLE_MS = 100;

export class Dispatcher {
  readonly #parts: DispatcherParts;
  /** The calls that have not finished, and whether their runs still want them. */
  readonly #calls = new Map<Applicant, boolean>();
  readonly #openByTenant = new Map<string, number>();

  constructor(parts: DispatcherParts) {
    this.#parts = parts;
  }

  async execute(call: WorkerCall): Promise<Execution> {
    const { system, confidence } = this.#parts;
    const { skill, tenant, place, task = '', timeLeftMs = ATTEMPT_MS } = call.invocation;
    // A replica for `verify` is only worth something if this node can trust it.
    if (call.invocation.tape || call.invocation.resumes) return call.here();
    const open = this.#openByTenant.get(tenant) ?? 0;
    if (open >= CALLS_PER_TENANT_MAX || this.#calls.size >= LIMITS.waitingCalls)
      return this.#unplaced(call, 'too many calls already wait for workers');
    const demand = { tenant, labels: place?.labels ?? {}, skill: skill.contentHash };
    const nowMs = system.clock.monotonicMs();
    const [run = ''] = task.split('/');
    const untilMs = nowMs + timeLeftMs;
    const mayLeave = (): boolean => this.#parts.mayLeave(call.invocation);
    const applicant = { demand, run, sinceMs: nowMs, untilMs, hopefulAtMs: nowMs, mayLeave };
    const invocation = { confidence, ...call.invocation };
    this.#calls.set(applicant, true);
    this.#openByTenant.set(tenant, open + 1);
    try {
      return await this.#place({ ...call, invocation, demand }, applicant);
    } finally {
      this.#calls.delete(applicant);
      this.#openByTenant.set(tenant, (this.#openByTenant.get(tenant) ?? 1) - 1);
    }
  }

  /** Ends the calls of a run, or of all runs, that no worker has started. */
  giveUp(run?: string): void {
    const isOver = (applicant: Applicant): boolean => run === undefined || applicant.run === run;
    for (const applicant of this.#calls.keys())
      if (isOver(applicant)) this.#calls.set(applicant, false);
    this.#parts.scheduler.drop(isOver);
  }

  async #place(call: Dispatch, applicant: Applicant): Promise<Execution> {
    const { system, scheduler, guard } = this.#parts;
    const { mayLeave } = applicant;
    const { invocation, demand } = call;
    const isWanted = (): boolean =>
      this.#calls.get(applicant) === true && system.clock.monotonicMs() < applicant.untilMs;
    let losses = 0;
    while (isWanted()) {
      const isLast =
        losses === LOSSES_MAX || (losses > 0 && scheduler.available(demand).length === 0);
      if (isLast || !mayLeave()) return call.here();
      const worker = await scheduler.acquire(applicant);
      if (!worker) break;
      const slot = await this.#reserve(worker, demand);
      if (!slot) {
        applicant.hopefulAtMs = system.clock.monotonicMs();
        continue;
      }
      // A halt may have begun while the call was waiting.
      if (!isWanted() || !mayLeave()) {
        slot.release();
        continue;
      }
      const job = await guard().open(worker.node, invocation);
      if (!job.ok) {
        const isOfWorker = job.error.code === 'DELEGATION_REFUSED';
        const { reason } = (job.error as SkeinError<'DELEGATION_REFUSED'>).details;
        if (isOfWorker) scheduler.suspensionsOf(demand).suspend(worker, REFUSED_MS, reason);
        slot.release();
        if (isOfWorker) continue;
        return failedExecution(job, invocation, '');
      }
      const ended = await this.#work(call, slot, job.value);
      if (!('outcome' in ended)) return ended;
      if (ended.outcome !== 'lost') return this.#takeOver(call, worker, ended);
      losses++;
      applicant.hopefulAtMs = system.clock.monotonicMs();
    }
    const isForHere = isWanted() && (losses > 0 || !mayLeave());
    return isForHere ? call.here() : this.#unplaced(call, scheduler.explain(demand));
  }

  #unplaced({ invocation }: WorkerCall, reason: string): Execution {
    this.#parts.count('unplaced');
    const facts = { skill: invocation.skill.manifest.name, reason };
    return failedExecution(failure('DELEGATION_FAILED', facts), invocation, '');
  }

  /** Takes a slot of a worker that the scheduler has assigned. Releases the worker if there is none. */
  async #reserve(worker: ConnectedWorker, demand: Demand): Promise<Slot | undefined> {
    const { scheduler, hubOf } = this.#parts;
    const hub = hubOf(worker.hub);
    const ticket = await hub.reserve(worker.node);
    if (ticket === undefined) {
      // A worker that has just disconnected is refused at once, and is still on the roster.
      scheduler.suspensionsOf(demand).suspend(worker, UNREACHABLE_MS, 'it had no free slot');
      scheduler.release(worker);
      return undefined;
    }
    const release = (): void => {
      hub.release(ticket);
      scheduler.release(worker);
    };
    return { worker, ticket, release };
  }

  /** Has the worker execute the call, and judges its result. The job is closed in every case. */
  async #work(call: Dispatch, slot: Slot, job?: GuardedJob): Promise<Execution | Setback> {
    const { system, scheduler, count } = this.#parts;
    const { worker } = slot;
    const task = taskOf(call.invocation, job && { job: job.termsFor('work') });
    const ended = await this.#judge(call, worker, task, await this.#order(call, slot, task), job);
    if (!('outcome' in ended)) {
      count('completed');
      scheduler.suspensionsOf(call.demand).succeeded(worker);
      return ended;
    }
    const { outcome, reason } = ended;
    count(outcome);
    if (outcome !== 'failed') {
      const facts = { worker: worker.node, operator: worker.operator, outcome, reason };
      system.log.warn('a worker gave no usable result', { ...facts, task: call.invocation.task });
    }
    return ended;
  }

  async #judge(
    call: Dispatch,
    worker: ConnectedWorker,
    task: SignedTask,
    reply: Reply | Setback,
    job: GuardedJob | undefined,
  ): Promise<Execution | Setback> {
    if ('outcome' in reply) {
      await job?.release(
        `the worker's call has ${reply.outcome === 'lost' ? 'no result' : 'failed'}`,
      );
      return reply;
    }
    const { execution, claim } = reply;
    if (!job) return execution;
    const work = job.verify(worker.node, task, execution, claim);
    if (!work) {
      await job.release('the result was not signed');
      return { outcome: 'doubted', reason: 'the worker did not sign its result' };
    }
    const judged = await job.judge(work, this.#verifiersOf(call, job));
    return judged.ok
      ? { ...execution, ...judged.value }
      : { outcome: 'doubted', reason: judged.error.message };
  }

  /** Executes a call here after a worker's failure or lie. The worker is excused if it goes badly here too. */
  async #takeOver(call: Dispatch, worker: ConnectedWorker, setback: Setback): Promise<Execution> {
    const { system, scheduler } = this.#parts;
    const execution = await call.here();
    if (!execution.result.ok || execution.limitTouched) return execution;
    const { outcome, reason } = setback;
    scheduler.suspensionsOf(call.demand).failed(worker, reason);
    if (outcome === 'failed') {
      const facts = { worker: worker.node, operator: worker.operator, reason };
      system.log.warn('a worker failed a call that succeeds on this node', facts);
    }
    return execution;
  }

  /** Sends a task to the slot's worker, and releases the slot. */
  async #order(call: Dispatch, slot: Slot, task: SignedTask): Promise<Reply | Setback> {
    const { system, scheduler, hubOf } = this.#parts;
    const { invocation, trace, demand } = call;
    const { skill, resources, seed } = invocation;
    const { worker, ticket } = slot;
    const named = { task: invocation.task ?? seed, skill: task.skill };
    const span = trace && startDelegationSpan(named, worker.node, trace, system);
    span?.setAttribute('skein.worker', worker.node);
    const send = (order: Order) => {
      const text = JSON.stringify(order);
      const workMs = resources.cpuMs * CPU_ALLOWANCE_FACTOR + resources.wallMs;
      const timeoutMs = workMs + GRACE_MS + text.length / BYTES_PER_MS;
      const limits = { replyBytes: replyBytesOf(resources), timeoutMs };
      return hubOf(worker.hub).order(ticket, text, limits);
    };
    const order = { ...task, keeper: system.node };
    let delivery = await send(order);
    if ('text' in delivery && delivery.text === NEEDS_PACKAGE)
      delivery = await send({
        ...order,
        package: { manifest: skill.manifest, source: skill.source },
      });
    // The worker is suspended first, or the next call in the queue would get it.
    if ('lost' in delivery && delivery.isOfWorker)
      scheduler.suspensionsOf(demand).failed(worker, delivery.lost);
    slot.release();
    const reply =
      'lost' in delivery ? delivery.lost : readReply(delivery.text, worker.node, invocation);
    if (typeof reply === 'string') span?.setStatus({ code: SpanStatusCode.ERROR, message: reply });
    span?.end(system.clock.wallMs());
    if (typeof reply !== 'string') return reply;
    return { outcome: 'lost' in delivery ? 'lost' : 'failed', reason: reply };
  }

  #verifiersOf(call: Dispatch, job: GuardedJob): Verifiers {
    const { scheduler } = this.#parts;
    let free: readonly ConnectedWorker[] = [];
    const ask: Verifiers['ask'] = async (node, { tape }): Promise<SignedResult | undefined> => {
      const worker = free.find((each) => each.node === node);
      if (!worker) return undefined;
      scheduler.take(worker);
      const slot = await this.#reserve(worker, call.demand);
      if (!slot) return undefined;
      const task = taskOf(call.invocation, { job: job.termsFor('vote'), tape });
      const reply = await this.#order(call, slot, task);
      return 'outcome' in reply ? undefined : job.verify(node, task, reply.execution, reply.claim);
    };
    const candidates = (): readonly NodeId[] => {
      free = scheduler.free(call.demand);
      return free.map(({ node }) => node);
    };
    return { ask, candidates, holdsSkill: async () => true, trace: call.trace };
  }
}

/** Lists the fields one by one, so that a worker never receives one that is added to `Invocation`. */
function taskOf(
  { skill, input, grants, resources, seed, startWallMs, attempt }: Invocation,
  { job, tape }: Pick<SignedTask, 'job'> & Pick<Invocation, 'tape'> = {},
): SignedTask {
  const request = { input, grants, resources, seed, startWallMs, attempt, ...(tape && { tape }) };
  return { skill: skillNameOf(skill), request, ...(job && { job }) };
}
