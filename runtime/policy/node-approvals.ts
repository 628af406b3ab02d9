/** Lists, shows and votes on the approval requests of a node. */

import type { Journal } from '../../contracts/index.ts';
import type { ActorSystem, RefOf } from '../../kernel/index.ts';
import type { RunIndex } from '../../runs/index.ts';
import {
  type NodeApprovals,
  readRun,
  recordOf,
  restoreApprovals,
  runOf,
} from '../../runs/index.ts';
import type { approvalActor } from '../../sandbox/index.ts';

const ASK_MS = 10_000;
const LIST_MAX = 1_000;

export function approvalsOf(system: ActorSystem, ref: RefOf<typeof approvalActor>): NodeApprovals {
  const timeoutMs = ASK_MS;
  return {
    list: async (limit = 100, tenant) => {
      const most = Math.min(Math.max(1, Math.trunc(limit) || 1), LIST_MAX);
      const answer = await system.ask(ref, 'list', { most, tenant }, { timeoutMs });
      return answer.kind === 'answered' ? answer.value : { ok: false, error: answer.error };
    },
    show: async (approval) => {
      const answer = await system.ask(ref, 'show', approval, { timeoutMs });
      return answer.kind === 'answered' ? answer.value : { ok: false, error: answer.error };
    },
    vote: async (vote) => {
      const answer = await system.ask(ref, 'vote', vote, { timeoutMs });
      return answer.kind === 'answered' ? answer.value : { ok: false, error: answer.error };
    },
  };
}

/**
 * Catches up after a start. Other nodes may have resumed this node's runs and used approvals that
 * are still open here; the replicated event histories record that.
 */
export async function reconcileApprovals({
  system,
  approvals,
  index,
  journal,
}: {
  readonly system: ActorSystem;
  readonly approvals: RefOf<typeof approvalActor>;
  readonly index: Pick<RunIndex, 'find'>;
  readonly journal: Journal;
}): Promise<void> {
  const known = await approvalsOf(system, approvals).list(LIST_MAX);
  for (const { state, ...facts } of known.ok ? known.value : []) {
    if (state !== 'waiting' && state !== 'approved') continue;
    const run = await index.find(runOf(facts));
    const events = run.ok && run.value ? await readRun(journal, run.value.runId) : undefined;
    const record = events?.ok ? recordOf(events.value) : undefined;
    if (record) await restoreApprovals(record.approvals, { approvals, journal, system });
  }
}
