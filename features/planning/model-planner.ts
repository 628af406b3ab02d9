/** Asks a language model for a plan or for code, and gives it at most two chances to repair it. */
import { type Planner, type Proposal, type Result, success } from '../../contracts/index.ts';
import { promptFor } from './model-prompt.ts';
import { codeInReply, planInReply } from './model-reply.ts';

const REPAIRS = 2;

/** Fails as the model does, or with the last attempt's validation error, such as PLAN_INVALID. */
export const modelPlanner: Planner = {
  plan: async (request, { askModel, validate }) => {
    const { writes = 'plan' } = request;
    const messages = [...promptFor(request)];
    for (let repairs = 0; ; repairs++) {
      const reply = await askModel(messages);
      if (!reply.ok) return reply;
      const draft = proposalIn(reply.value, writes);
      const checked = draft.ok ? await validate(draft.value) : draft;
      if (checked.ok || repairs === REPAIRS) return checked;
      const feedback = `That ${writes} is refused: ${checked.error.message}. Write the whole ${writes} again.`;
      messages.push(
        { role: 'assistant', content: reply.value },
        { role: 'user', content: feedback },
      );
    }
  },
};

function proposalIn(reply: string, kind: Proposal['kind']): Result<Proposal> {
  if (kind === 'code') {
    const source = codeInReply(reply);
    return source.ok ? success({ kind, source: source.value }) : source;
  }
  const plan = planInReply(reply);
  return plan.ok ? success({ kind, plan: plan.value }) : plan;
}
