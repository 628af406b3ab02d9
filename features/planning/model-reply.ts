/** Finds the plan or the code in a model's reply, which may also have reasoning, prose and code blocks. */
import {
  afterReasoning,
  codeBlocksIn,
  failure,
  type Plan,
  type Result,
  success,
  withoutCodeBlocks,
} from '../../contracts/index.ts';
import { readPlan } from '../../runs/index.ts';

const PLAN_KEY = /^\s*(?:plan|steps):|"(?:plan|steps)"\s*:/m;

/** Fails with PLAN_INVALID if the plan is invalid, or if the reply has several different plans. */
export function planInReply(reply: string): Result<Plan> {
  const answer = afterReasoning(reply, (text) => readPlan(text).ok);
  const whole = readPlan(answer);
  const blocks = codeBlocksIn(answer);
  if (whole.ok || blocks.length === 0) return whole;
  const parts = [...blocks, withoutCodeBlocks(answer)].map((part) => part.trimEnd());
  const plans = [...new Set(parts.filter((part) => PLAN_KEY.test(part)))];
  if (plans.length > 1)
    return failure('PLAN_INVALID', {
      found: `${plans.length} different plans`,
      expected: 'exactly one',
    });
  return readPlan(`${plans[0] ?? parts[0]}\n`);
}

/** Fails with PLAN_INVALID unless the reply has one code block. Prose can be valid JavaScript. */
export function codeInReply(reply: string): Result<string> {
  const blocks = new Set(codeBlocksIn(afterReasoning(reply)));
  const [source] = blocks;
  return source !== undefined && blocks.size === 1
    ? success(source.trimEnd())
    : failure('PLAN_INVALID', { found: `${blocks.size} code blocks`, expected: 'exactly one' });
}
