/** The messages with which the model planner asks for a plan or for code. */
import type { PlannerMessage, PlanningRequest } from '../../contracts/index.ts';
import {
  declarationsOf,
  describeSkill,
  isCallableSkill,
  searchTools,
  type ToolDescription,
} from '../../runs/code/index.ts';

const PLAN_INSTRUCTIONS = `You write plans for a workflow engine. Answer with one YAML document and nothing else:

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

const CODE_INSTRUCTIONS = `You write code for a workflow engine. Answer with one Markdown code block and nothing else.

The code is the body of an async function in TypeScript, and runs in a sandbox. Call skills with \`await tools.NAME(input)\`, read what the
code is given from the variable \`input\`, and \`return\` the result. Use loops, conditions and Promise.all as needed. The code cannot import
anything. Use no tool that is not named below.`;

const EXPERIENCE_INSTRUCTIONS =
  'Earlier runs of these skills. Where several skills can do the work, avoid one that often fails, and prefer one that costs less:';

/** The schemas of hundreds of skills would fill a model's context. */
const SKILLS_IN_FULL_MAX = 30;
const SUMMARY_CHARACTERS_MAX = 80;
const OTHER_SKILLS = 'You may also use these skills, whose schemas are left out:';

/** A planner needs the shape of the input, and a large one would use up the budget. */
const INPUT_CHARACTERS_MAX = 4_000;

/** Facts and input go into the user's message, because they are data from outside. */
export function promptFor(request: PlanningRequest): readonly PlannerMessage[] {
  const { goal, input, experience, memory, writes = 'plan' } = request;
  const usable = writes === 'code' ? request.skills.filter(isCallableSkill) : request.skills;
  const all = usable.map(describeSkill);
  const inFull = all.length > SKILLS_IN_FULL_MAX ? searchTools(all, goal, SKILLS_IN_FULL_MAX) : all;
  const system = [
    writes === 'code' ? codeInstructions(inFull) : planInstructions(inFull),
    ...section(OTHER_SKILLS, all.filter((skill) => !inFull.includes(skill)).map(summaryOf)),
    ...section(
      EXPERIENCE_INSTRUCTIONS,
      experience.map((each) => JSON.stringify(each)),
    ),
    ...(memory ? [`Skills that take an agent must be given ${JSON.stringify(memory.agent)}.`] : []),
  ];
  const user = [
    goal,
    ...(input === undefined ? [] : [`The ${writes} is given this input: ${shortened(input)}`]),
    ...section('Facts that the agent remembers:', memory?.facts ?? []),
  ];
  return [
    { role: 'system', content: system.join('\n\n') },
    { role: 'user', content: user.join('\n') },
  ];
}

function planInstructions(skills: readonly ToolDescription[]): string {
  const list = skills.map((skill) => JSON.stringify(skill));
  return `${PLAN_INSTRUCTIONS}\n\nSkills:\n${list.join('\n')}`;
}

const codeInstructions = (skills: readonly ToolDescription[]): string =>
  `${CODE_INSTRUCTIONS}\n\n${declarationsOf(skills)}`;

const summaryOf = ({ name, description }: ToolDescription): string =>
  `${name}: ${description.replace(/\s+/g, ' ').slice(0, SUMMARY_CHARACTERS_MAX).toWellFormed()}`;

const section = (heading: string, lines: readonly string[]): readonly string[] =>
  lines.length === 0 ? [] : [[heading, ...lines].join('\n')];

function shortened(input: unknown): string {
  const text = JSON.stringify(input);
  const more = text.length - INPUT_CHARACTERS_MAX;
  if (more <= 0) return text;
  return `${text.slice(0, INPUT_CHARACTERS_MAX).toWellFormed()}… (${more} more characters)`;
}
