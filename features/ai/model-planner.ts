/**
 * Asks a language model to write a plan. The plan is validated like any other, and the model gets
 * at most two chances to repair it. Nothing is executed, and grants in the plan are dropped,
 * because only users may write grants.
 */
import {
  failure,
  type Json,
  type Plan,
  type Result,
  type SkillPackage,
  success,
} from '../../contracts/index.ts';
import type { Goal } from '../../runs/index.ts';
import { analysePlan } from '../../runs/index.ts';
import { planInReply } from './plan-in-reply.ts';

/** Sends messages to a model and returns the text of its reply. */
export type AskModel = (
  messages: readonly { readonly role: 'system' | 'user' | 'assistant'; readonly content: string }[],
) => Promise<Result<string>>;

const REPAIRS = 2;

const SYSTEM_PROMPT = `You write plans for a workflow engine. Answer with one YAML document and nothing else:

plan: a short name
input: { url: https://example.com }   # defaults of what the plan is given
steps:
  - id: page                          # letters, digits, - and _
    skill: http_call                  # one of the skills below, by its name
    input: { url: "\${input.url}" }     # has to fit the schema of the skill
  - id: short
    skill: summarize
    when: size(steps.page.body) > 1000  # optional, in the Common Expression Language
    input: { text: "\${steps.page.body}" }
output: \${steps.short.summary}

\${steps.ID} is what a step gave, \${input} what the plan is given. A step waits for those that it refers to; others run at the same time.
forEach: { items: "\${steps.ID}" } runs a step once for each item, as \${item}. Files that the person names are in \${input.files}: with
forEach: { items: "\${input.files}", encoding: base64 } and input: \${item} a step of file_parse reads each. Use no skill that is not in the list.`;

/** Fails as `ask` does, or with the last attempt's validation error, such as PLAN_INVALID. */
export async function planByModel(
  { goal, input }: Goal,
  skills: readonly SkillPackage[],
  ask: AskModel,
): Promise<Result<Plan>> {
  const list = skills.map(({ manifest: { name, description, input: takes, output: gives } }) =>
    JSON.stringify({ name, description, input: takes, output: gives }),
  );
  const given =
    input === undefined ? '' : `\nThe plan is given this input: ${JSON.stringify(input)}`;
  const messages: Parameters<AskModel>[0][number][] = [
    { role: 'system', content: `${SYSTEM_PROMPT}\n\nSkills:\n${list.join('\n')}` },
    { role: 'user', content: `${goal}${given}` },
  ];
  for (let repairs = 0; ; repairs++) {
    const reply = await ask(messages);
    if (!reply.ok) return reply;
    const plan = checked(reply.value, input, skills);
    if (plan.ok || repairs === REPAIRS) return plan;
    const feedback = `That plan is refused: ${plan.error.message}. Write the whole plan again.`;
    messages.push({ role: 'assistant', content: reply.value }, { role: 'user', content: feedback });
  }
}

function checked(
  text: string,
  input: Json | undefined,
  skills: readonly SkillPackage[],
): Result<Plan> {
  const read = planInReply(text);
  if (!read.ok) return read;
  const { grants: _, ...plan } = read.value;
  const known = new Map(skills.map((skill) => [skill.manifest.name, skill]));
  for (const [at, { skill }] of plan.steps.entries())
    if (!known.has(skill)) {
      const wrong = { found: skill, expected: `one of ${[...known.keys()].join(', ')}` };
      return failure('PLAN_INVALID', { pointer: `/steps/${at}/skill`, ...wrong });
    }
  // The caller that runs the plan supplies the rest of its input.
  return analysePlan(plan, input, known) ?? success(plan);
}
