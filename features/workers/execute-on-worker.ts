/** Has a worker execute a call, and has the accounts check and pay for its result. */
import {
  answerMsOf,
  type Execution,
  type GuardedJob,
  type Invocation,
  type Verifiers,
} from '../../actors/index.ts';
import { hasSortedKeys, type NodeId, within } from '../../contracts/index.ts';
import { SLOT_WAIT_MS } from './hub.ts';
import type { ConnectedWorker } from './protocol.ts';
import { type Dispatch, type Setback, Slot, type SlotParts, taskOf } from './slot.ts';

/** The worker has not failed, but no other operator can confirm what it has put in the effect log. */
export const CHOSE_EFFECTS: Setback = {
  outcome: 'failed',
  reason: 'the worker has supplied times or random values',
};

/** Whether an execution depends on more than the call, so that its executor could have steered it. */
export function hasChosenEffects({ tape }: Execution, { input, sortsKeys }: Invocation): boolean {
  const keepsOrder = !sortsKeys && !hasSortedKeys(input);
  return tape.effects.length > 0 || keepsOrder !== (tape.keepsOrder ?? false);
}

/** Releases the slot and closes the job in every case. A call that is neither checked nor paid has no job. */
export async function checkedWork(
  parts: SlotParts,
  call: Dispatch,
  slot: Slot,
  job: GuardedJob | undefined,
): Promise<Execution | Setback> {
  const { invocation } = call;
  const task = taskOf(invocation, { job: job?.termsFor('work'), tape: invocation.tape });
  const slow = parts.system.timers.after(answerMsOf(invocation.resources), () =>
    parts.scheduler.demote(slot.worker, call.demand),
  );
  const reply = await slot.order(task);
  slow.cancel();
  if ('outcome' in reply) {
    await job?.release(reply.outcome === 'lost' ? 'the worker was lost' : 'the call has failed');
    return reply;
  }
  const { execution, claim } = reply;
  if (!job) return execution;
  if (invocation.operators && !invocation.tape && hasChosenEffects(execution, invocation)) {
    await job.release(CHOSE_EFFECTS.reason);
    return CHOSE_EFFECTS;
  }
  const work = job.verify(slot.worker.node, task, execution, claim);
  if (!work) {
    await job.release('the result was not signed');
    return { outcome: 'doubted', reason: 'the worker did not sign its result' };
  }
  const judged = await job.judge(work, verifiersOf(parts, call, job));
  return judged.ok
    ? { ...execution, tape: work.question.tape, ...judged.value }
    : { outcome: 'doubted', reason: judged.error.message };
}

/** The verifiers are workers that could have been given the call itself. A vote goes ahead of queued calls. */
function verifiersOf(parts: SlotParts, call: Dispatch, job: GuardedJob): Verifiers {
  const { system, scheduler } = parts;
  const { invocation, demand } = call;
  const answerMs = answerMsOf(invocation.resources);
  // A spot check skips a busy verifier. A call that needs agreement waits for it to finish a call.
  const reservationsMax = demand.needsAgreement ? Math.ceil(answerMs / SLOT_WAIT_MS) : 1;
  let able: readonly ConnectedWorker[] = [];
  const candidates = (): readonly NodeId[] => {
    able = scheduler.available(demand);
    return able.map(({ node }) => node);
  };
  const slotOf = async (worker: ConnectedWorker): Promise<Slot | undefined> => {
    for (let tries = 0; tries < reservationsMax; tries++) {
      scheduler.take(worker);
      const slot = await Slot.reserve(parts, call, worker);
      if (slot) return slot;
    }
    return undefined;
  };
  const ask: Verifiers['ask'] = async (node, { tape }) => {
    const worker = able.find((each) => each.node === node);
    if (!worker) return undefined;
    const slot = await slotOf(worker);
    const task = taskOf(invocation, { job: job.termsFor('vote'), tape });
    const reply = slot ? await within(system.timers, answerMs, slot.order(task)) : 'late';
    const isUsable = reply !== 'late' && !('outcome' in reply);
    const vote = isUsable ? job.verify(node, task, reply.execution, reply.claim) : undefined;
    if (!vote) scheduler.demote(worker, demand);
    return vote;
  };
  return { ask, candidates, holdsSkill: async () => true, trace: call.trace };
}
