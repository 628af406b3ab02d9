/** Asks a language model for a better version of a skill's code. */
import { existsSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import {
  addUsage,
  afterReasoning,
  codeBlocksIn,
  failure,
  NO_USAGE,
  type Plan,
  type Result,
  reasonOf,
  type SkillManifest,
  type SkillPackage,
  success,
  type Usage,
  valueIn,
} from '../../contracts/index.ts';
import { makeFolder } from '../../host/index.ts';
import { loadSkillPackage } from '../../skills/index.ts';
import type { EvolutionHost, Version } from './host.ts';
import type { Mark } from './scorer.ts';

export interface ModelOptions {
  /** A model name from the node's configuration. */
  readonly model: string;
  /** The version number of every proposal. At most one of them is registered. */
  readonly version: string;
  /** The folder that receives a skill folder for each proposal. */
  readonly out: string;
}

/** What the model is told. */
export interface Brief {
  readonly parent: SkillPackage;
  /** The parent's results on the examples that the model may see. */
  readonly marks: readonly Mark[];
  /** What was wrong with the previous proposal. */
  readonly feedback: string | undefined;
}

const SYSTEM_PROMPT = `You fix a skill: one JavaScript or TypeScript module whose default export is a function (input, ctx) that returns JSON. It runs in a sandbox and can import nothing.
Fix the cause of the wrong results and keep the right ones. The module is also tested on examples that you cannot see, so special cases for these inputs will not pass.
Answer with the whole module in one fenced code block.`;
/** A model has to repeat the whole module in its answer. */
const CODE_CHARACTERS_MAX = 60_000;
const ANSWER_TOKENS = 16_000;
const SHOWN = { wrong: 20, correct: 5, characters: 2_000 };

const codeOf = ({ source }: SkillPackage): string =>
  source.replace(/^\/\/# sourceMappingURL=.*\n?/m, '');

export class ModelProposer {
  readonly #host: EvolutionHost;
  readonly #options: ModelOptions;
  usage: Usage = NO_USAGE;

  constructor(host: EvolutionHost, options: ModelOptions) {
    this.#host = host;
    this.#options = options;
  }

  /**
   * Returns the proposal, or what is wrong with the answer. It has its parent's manifest, so a model
   * cannot change capabilities, limits or schemas.
   * @throws SkeinException if the model cannot be asked, or the proposal cannot be saved
   */
  async propose(brief: Brief): Promise<Version | string> {
    const reply = await this.#ask(promptOf(brief));
    const blocks = codeBlocksIn(afterReasoning(reply));
    const code = blocks.findLast((block) => /\bexport\b/.test(block));
    if (code === undefined) return 'the answer has no complete code block with a module';
    const { entry: _, ...kept } = brief.parent.manifest;
    const manifest = { ...kept, version: this.#options.version };
    const built = await buildAlone(manifest, code);
    if (!built.ok) return built.error.message;
    const name = `${manifest.version}-${built.value.contentHash.slice(0, 8)}`;
    const folder = resolve(this.#options.out, name);
    if (!existsSync(folder)) valueIn(await writeSkill(folder, manifest, code));
    return { skill: built.value, target: folder };
  }

  /** The call is a run, so the policy decides it and its cost is recorded. */
  async #ask(prompt: string): Promise<string> {
    const { model } = this.#options;
    const plan: Plan = {
      plan: `propose with ${model}`,
      grants: { llm: { models: [model] } },
      steps: [{ id: 'ask', skill: 'ask_model', input: '${input}', retry: { attempts: 3 } }],
    };
    const messages = [
      { role: 'system', content: SYSTEM_PROMPT },
      { role: 'user', content: prompt },
    ];
    const outcome = await this.#host.execute(plan, { model, messages, maxTokens: ANSWER_TOKENS });
    this.usage = addUsage(this.usage, outcome.usage);
    return String(Object(valueIn(outcome)).text);
  }
}

function promptOf({ parent, marks, feedback }: Brief): string {
  const { name, description, input, output } = parent.manifest;
  const code = codeOf(parent);
  if (code.length > CODE_CHARACTERS_MAX) {
    const found = `${name}, whose bundled code has ${code.length} characters`;
    const expected = `a skill with at most ${CODE_CHARACTERS_MAX}`;
    valueIn(failure('ARGUMENT_INVALID', { argument: '--model', found, expected }));
  }
  const section = (title: string, isCorrect: boolean, most: number): readonly string[] => {
    const lines = marks.filter((mark) => mark.isCorrect === isCorrect).slice(0, most);
    return lines.length === 0 ? [] : [`${title}:\n${lines.map(lineOf).join('\n')}`];
  };
  return [
    `The skill:\n${JSON.stringify({ name, description, input, output })}`,
    `Its code:\n\`\`\`js\n${code}\`\`\``,
    ...section('Wrong results', false, SHOWN.wrong),
    ...section('Right results', true, SHOWN.correct),
    ...(feedback === undefined ? [] : [`Your previous answer was not accepted: ${feedback}`]),
  ].join('\n\n');
}

export function lineOf({ example: { input, output, error }, result, reason }: Mark): string {
  const actual = result.error ? { threw: result.error.message } : { returned: result.output };
  const line = JSON.stringify({ input, expected: output, mustThrow: error, ...actual, reason });
  return line.length > SHOWN.characters ? `${line.slice(0, SHOWN.characters)}…` : line;
}

/** Outside the user's project, the code can import none of its files, and no error can quote one. */
async function buildAlone(manifest: SkillManifest, code: string): Promise<Result<SkillPackage>> {
  const folder = await mkdtemp(join(tmpdir(), 'skein-proposal-'));
  try {
    valueIn(await writeSkill(folder, manifest, code));
    return await loadSkillPackage(folder);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

async function writeSkill(
  folder: string,
  manifest: SkillManifest,
  code: string,
): Promise<Result<void>> {
  try {
    makeFolder(folder);
    await writeFile(join(folder, 'index.ts'), code);
    await writeFile(join(folder, 'skill.json'), `${JSON.stringify(manifest, null, 2)}\n`);
    return success(undefined);
  } catch (thrown) {
    return failure('FILE_UNWRITABLE', { file: folder, reason: reasonOf(thrown) });
  }
}
