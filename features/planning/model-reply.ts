/** Finds the plan or the code in a model's reply, which may also have reasoning, prose and code blocks. */
import { failure, type Plan, type Result, success } from '../../contracts/index.ts';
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
  const answer = afterReasoning(reply, (text) => readPlan(text).ok);
  const whole = readPlan(answer);
  const blocks = blocksIn(answer);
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

/** Fails with PLAN_INVALID unless the reply has one code block. Prose can be valid JavaScript. */
export function codeInReply(reply: string): Result<string> {
  const blocks = new Set(blocksIn(afterReasoning(reply, () => false)));
  const [source] = blocks;
  return source !== undefined && blocks.size === 1
    ? success(source.trimEnd())
    : failure('PLAN_INVALID', { found: `${blocks.size} code blocks`, expected: 'exactly one' });
}

const blocksIn = (text: string): readonly string[] =>
  [...text.matchAll(FENCED)].map(({ groups }) => groups?.body ?? '');

/** Returns what follows the last reasoning block. A tag inside a code block or a whole answer is data. */
function afterReasoning(reply: string, isWhole: (answer: string) => boolean): string {
  let answer = reply;
  for (const { 0: text, index, groups } of reply.matchAll(FENCED_OR_REASONING)) {
    if (groups?.body !== undefined) continue;
    if (isWhole(answer)) break;
    answer = reply.slice(index + text.length);
  }
  return answer;
}
