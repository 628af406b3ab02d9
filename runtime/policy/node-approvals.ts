/** Lists, shows and votes on the approval requests of a node. */

import type { ActorSystem, RefOf } from '../../kernel/index.ts';
import type { NodeApprovals } from '../../runs/index.ts';
import type { approvalActor } from '../../sandbox/index.ts';

const ASK_MS = 10_000;
const LIST_MAX = 1_000;

export function approvalsOf(system: ActorSystem, ref: RefOf<typeof approvalActor>): NodeApprovals {
  const timeoutMs = ASK_MS;
  return {
    list: async (limit, tenant) => {
      const most =
        limit === undefined ? limit : Math.min(Math.max(1, Math.trunc(limit) || 1), LIST_MAX);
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
