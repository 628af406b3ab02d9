/**
 * Finds workers for this node's calls. Only a worker's success is ever used. If a worker fails a call
 * or lies, this node executes the call itself, so that no worker can choose a call's error.
 */
import {
  ATTEMPT_MS,
  type DelegationGuard,
  type Execution,
  failedExecution,
  type Invocation,
  type WorkerCall,
} from '../../actors/index.ts';
import { failure, LIMITS, type SkeinError } from '../../contracts/index.ts';
import { recordPause } from '../../kernel/index.ts';
import { CHOSE_EFFECTS, checkedWork, hasChosenEffects } from './execute-on-worker.ts';
import type { ConnectedWorker } from './protocol.ts';
import type { Applicant } from './scheduler.ts';
import { type Dispatch, type Setback, Slot, type SlotParts } from './slot.ts';

/** How a call on a worker has ended. `unplaced` means that it found none. */
export type Outcome = 'completed' | Setback['outcome'] | 'unplaced';

export interface DispatcherParts extends SlotParts {
  readonly guard: () => DelegationGuard;
  /** False if this node must decide about the call itself, as for a halt or an approval. */
  readonly mayLeave: (invocation: Invocation) => boolean;
  readonly count: (outcome: Outcome) => void;
}

/** After this many workers have given a call no result, the node executes it itself. */
const LOSSES_MAX = 3;
/** One tenant may fill only half of the queue. */
const CALLS_PER_TENANT_MAX = LIMITS.waitingCalls / 2;
/** How long a worker is skipped after the terms have excluded it. */
const REFUSED_MS = 10_000;

const isConclusive = ({ result, limitTouched }: Execution): boolean => result.ok && !limitTouched;

export class Dispatcher {
  readonly #parts: DispatcherParts;
  /** The calls that have not finished, and whether their runs still want them. */
  readonly #calls = new Map<Applicant, boolean>();
  readonly #openByTenant = new Map<string, number>();

  constructor(parts: DispatcherParts) {
    this.#parts = parts;
  }

  async execute(call: WorkerCall): Promise<Execution> {
    const { system } = this.#parts;
    const { skill, tenant, place, operators, task = '', timeLeftMs = ATTEMPT_MS } = call.invocation;
    // A replica for `verify` is only worth something if this node can trust it.
    if (call.invocation.tape || call.invocation.resumes) return call.here();
    const open = this.#openByTenant.get(tenant) ?? 0;
    if (open >= CALLS_PER_TENANT_MAX || this.#calls.size >= LIMITS.waitingCalls)
      return this.#unplaced(call, 'too many calls already wait for workers');
    const demand = {
      tenant,
      labels: place?.labels ?? {},
      skill: skill.contentHash,
      needsAgreement: operators !== undefined,
    };
    const nowMs = system.clock.monotonicMs();
    const [run = ''] = task.split('/');
    const untilMs = nowMs + timeLeftMs;
    const mayLeave = (): boolean => this.#parts.mayLeave(call.invocation);
    const applicant = { demand, run, sinceMs: nowMs, untilMs, hopefulAtMs: nowMs, mayLeave };
    this.#calls.set(applicant, true);
    this.#openByTenant.set(tenant, open + 1);
    try {
      return await this.#place({ ...call, demand }, applicant);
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

  /** `setbacks` counts the workers that have had the call, and gave no usable result. */
  async #place(call: Dispatch, applicant: Applicant, setbacks = 0): Promise<Execution> {
    const { system, scheduler, guard } = this.#parts;
    const { mayLeave } = applicant;
    const { invocation, demand } = call;
    const isWanted = (): boolean =>
      this.#calls.get(applicant) === true && system.clock.monotonicMs() < applicant.untilMs;
    let losses = setbacks;
    while (isWanted()) {
      const isLast =
        losses === LOSSES_MAX || (losses > 0 && scheduler.available(demand).length === 0);
      if (isLast || !mayLeave()) return call.here();
      const sinceMs = system.clock.wallMs();
      const worker = await scheduler.acquire(applicant);
      recordPause(call.trace, 'for a worker', sinceMs, system.clock.wallMs());
      if (!worker) break;
      const slot = await Slot.reserve(this.#parts, call, worker);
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
      const ended = await checkedWork(this.#parts, call, slot, job.value);
      this.#record(call, worker, ended);
      if (!('outcome' in ended)) return ended;
      losses++;
      applicant.hopefulAtMs = system.clock.monotonicMs();
      if (ended.outcome === 'lost') continue;
      const own = await this.#takeOver(call, worker, ended);
      if (!demand.needsAgreement || !isConclusive(own)) return own;
      // The other operators replay this node's execution, so one worker cannot prevent their agreement.
      const replay = { ...invocation, tape: own.tape };
      return this.#place({ ...call, invocation: replay, here: async () => own }, applicant, losses);
    }
    const isForHere = isWanted() && (losses > 0 || !mayLeave());
    return isForHere ? call.here() : this.#unplaced(call, scheduler.explain(demand));
  }

  #unplaced({ invocation }: WorkerCall, reason: string): Execution {
    this.#parts.count('unplaced');
    const facts = { skill: invocation.skill.manifest.name, reason };
    return failedExecution(failure('DELEGATION_FAILED', facts), invocation, '');
  }

  #record(call: Dispatch, worker: ConnectedWorker, ended: Execution | Setback): void {
    const { system, scheduler, count } = this.#parts;
    count('outcome' in ended ? ended.outcome : 'completed');
    if (!('outcome' in ended)) return scheduler.suspensionsOf(call.demand).succeeded(worker);
    // A failure may be the skill's own, which is known only after this node has tried.
    if (ended.outcome === 'failed') return;
    scheduler.demote(worker, call.demand);
    const facts = { worker: worker.node, operator: worker.operator, task: call.invocation.task };
    system.log.warn('a worker gave no usable result', { ...facts, ...ended });
  }

  /** Executes a call here after a worker's failure or lie. The worker is excused if it goes badly here too. */
  async #takeOver(call: Dispatch, worker: ConnectedWorker, setback: Setback): Promise<Execution> {
    const { system, scheduler } = this.#parts;
    const execution = await call.here();
    const isOfSkill = setback === CHOSE_EFFECTS && hasChosenEffects(execution, call.invocation);
    if (isOfSkill || !isConclusive(execution)) return execution;
    const { outcome, reason } = setback;
    scheduler.demote(worker, call.demand);
    scheduler.suspensionsOf(call.demand).failed(worker, reason);
    if (outcome === 'failed') {
      const facts = { worker: worker.node, operator: worker.operator, reason };
      system.log.warn('a worker failed a call that succeeds on this node', facts);
    }
    return execution;
  }
}
