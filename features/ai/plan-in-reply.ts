/** Finds the plan in a model's reply, which may also have reasoning, prose and code blocks. */
import { failure, type Plan, type Result } from '../../contracts/index.ts';
import { readPlan } from '../../runs/index.ts';

const FENCE = '```';
/** A deeply indented fence belongs to a string in the plan, and does not end the block. */
const BLOCK = String.raw`${FENCE}\w*[ \t]*\r?\n(?<body>[\s\S]*?)(?:^ {0,3}|(?<=\S))${FENCE}[ \t]*$`;
const FENCED = new RegExp(BLOCK, 'gm');
const TAG = '(?:think|thinking|thought|reasoning)';
/** Some chat templates put the opening tag into the prompt, so a closing tag may stand alone. */
const REASONING = String.raw`[<[](?<tag>${TAG})[>\]][\s\S]*?(?:[<[]/\k<tag>[>\]]|(?![\s\S]))|[<[]/${TAG}[>\]]`;
const FENCED_OR_REASONING = new RegExp(`${BLOCK}|${REASONING}`, 'gim');
const PLAN_KEY = /^\s*(?:plan|steps):|"(?:plan|steps)"\s*:/m;

/** Fails with PLAN_INVALID if the plan is invalid, or if the reply has several different plans. */
export function planInReply(reply: string): Result<Plan> {
  const answer = afterReasoning(reply);
  const whole = readPlan(answer);
  const blocks = [...answer.matchAll(FENCED)].map(({ groups }) => groups?.body ?? '');
  if (whole.ok || blocks.length === 0) return whole;
  const parts = [...blocks, answer.replace(FENCED, '')].map((part) => part.trimEnd());
  const plans = [...new Set(parts.filter((part) => PLAN_KEY.test(part)))];
  if (plans.length > 1)
    return failure('PLAN_INVALID', {
      found: `${plans.length} different plans`,
      expected: 'exactly one',
    });
  return readPlan(`${plans[0] ?? parts[0]}\n`);
}

/** Returns what follows the last reasoning block. A tag inside a plan is data. */
function afterReasoning(reply: string): string {
  let answer = reply;
  for (const { 0: text, index, groups } of reply.matchAll(FENCED_OR_REASONING)) {
    if (groups?.body !== undefined) continue;
    if (readPlan(answer).ok) break;
    answer = reply.slice(index + text.length);
  }
  return answer;
}
