/** Has a worker execute a call, and has the accounts check and pay for its result. */
import type { Execution, GuardedJob, Verifiers } from '../../actors/index.ts';
import { type NodeId, within } from '../../contracts/index.ts';
import type { ConnectedWorker } from './protocol.ts';
import { type Dispatch, type Setback, Slot, type SlotParts, taskOf } from './slot.ts';

/** If a verifier takes longer than this beyond the CPU limit, this node re-executes the call itself. */
const VOTE_GRACE_MS = 5_000;

/** Releases the slot and closes the job in every case. A call that is neither checked nor paid has no job. */
export async function checkedWork(
  parts: SlotParts,
  call: Dispatch,
  slot: Slot,
  job: GuardedJob | undefined,
): Promise<Execution | Setback> {
  const task = taskOf(call.invocation, { job: job?.termsFor('work') });
  const reply = await slot.order(task);
  if ('outcome' in reply) {
    await job?.release(reply.outcome === 'lost' ? 'the worker was lost' : 'the call has failed');
    return reply;
  }
  const { execution, claim } = reply;
  if (!job) return execution;
  const work = job.verify(slot.worker.node, task, execution, claim);
  if (!work) {
    await job.release('the result was not signed');
    return { outcome: 'doubted', reason: 'the worker did not sign its result' };
  }
  const judged = await job.judge(work, verifiersOf(parts, call, job));
  return judged.ok
    ? { ...execution, ...judged.value }
    : { outcome: 'doubted', reason: judged.error.message };
}

/** The verifiers are workers that could have been given the call itself. A vote goes ahead of queued calls. */
function verifiersOf(parts: SlotParts, call: Dispatch, job: GuardedJob): Verifiers {
  const { system, scheduler } = parts;
  let able: readonly ConnectedWorker[] = [];
  const candidates = (): readonly NodeId[] => {
    able = scheduler.available(call.demand);
    return able.map(({ node }) => node);
  };
  const ask: Verifiers['ask'] = async (node, { tape, resources }) => {
    const worker = able.find((each) => each.node === node);
    if (!worker) return undefined;
    scheduler.take(worker);
    const slot = await Slot.reserve(parts, call, worker);
    if (!slot) return undefined;
    const task = taskOf(call.invocation, { job: job.termsFor('vote'), tape });
    const reply = await within(system.timers, resources.cpuMs + VOTE_GRACE_MS, slot.order(task));
    if (reply === 'late' || 'outcome' in reply) return undefined;
    return job.verify(node, task, reply.execution, reply.claim);
  };
  return { ask, candidates, holdsSkill: async () => true, trace: call.trace };
}
