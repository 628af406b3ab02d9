/**
 * Steps with tools: their skill says what is to be done, the run does it, and the skill is asked again with what came of it, until it wants nothing more. Which
 * calls there are follows from what the calls before gave, so that whoever goes on with the run, or looks at it, comes to the same.
 */
import {
  ERROR_TABLE,
  escapeLoneSurrogates,
  failure,
  type Json,
  LIMITS,
  type Result,
  type SkeinError,
  type SkillPackage,
  type Step,
  skeinError,
  success,
} from '../../contracts/index.ts';
import { resolveReferences, type Scope } from '../plan/references.ts';

/** What the skill of a step has said, and what came of it, in the same order. */
interface Turn {
  readonly said: Json;
  readonly gave: readonly Json[];
}
interface Use {
  readonly kind: 'use';
  readonly tool: string;
  readonly input: Json;
}
/** The skill of the step is asked what comes next, or uses one of its tools. */
type Call = { readonly kind: 'ask'; readonly turns: readonly Turn[] } | Use;

type Skills = ReadonlyMap<string, SkillPackage>;
type Tool = Exclude<NonNullable<Step['tools']>[number], string>;

const TURNS = 20;

/** The tools of a step, each with all that its plan says of it. */
export const toolsOf = ({ tools = [] }: Pick<Step, 'tools'>): readonly Tool[] =>
  tools.map((tool) => (typeof tool === 'string' ? { skill: tool } : tool));

/** All that a step may call, as its plan names them: its own skill first. */
export const skillsOf = (step: Pick<Step, 'skill' | 'tools'>): readonly string[] => [
  step.skill,
  ...toolsOf(step).map(({ skill }) => skill),
];

const nameOf = ({ name, skill }: Tool, skills: Skills): string =>
  name ?? skills.get(skill)?.manifest.name ?? skill;

/** The name of two tools that nobody can tell apart. */
export function ambiguousTool(step: Pick<Step, 'tools'>, skills: Skills): string | undefined {
  const names = toolsOf(step).map((tool) => nameOf(tool, skills));
  return names.find((name, at) => names.indexOf(name) < at);
}

interface ObjectSchema {
  readonly properties?: Readonly<Record<string, Json>>;
  readonly required?: readonly string[];
}

/** What is told of a tool to whom it is given: nothing of what the plan has settled. */
function describe(tool: Tool, skills: Skills): Json {
  const manifest = skills.get(tool.skill)?.manifest;
  const { properties = {}, required = [], ...rest } = Object(manifest?.input) as ObjectSchema;
  const isOpen = (name: string): boolean => !Object.hasOwn(Object(tool.input), name);
  const open = Object.entries(properties).filter(([name]) => isOpen(name));
  const input = { ...rest, type: 'object', properties: Object.fromEntries(open) };
  return {
    name: nameOf(tool, skills),
    description: tool.description ?? manifest?.description ?? '',
    input: { ...input, required: required.filter(isOpen) },
  };
}

function usesIn(said: Json | undefined): readonly Use[] {
  const { calls } = Object(said) as { readonly calls?: unknown };
  return (Array.isArray(calls) ? calls : []).map((call) => {
    const { tool, input = {} } = Object(call) as { readonly tool?: unknown; readonly input?: Json };
    return { kind: 'use', tool: String(tool), input };
  });
}

/** The calls of a step with tools, as far as what they gave tells. */
function callsIn(gave: readonly (Json | undefined)[]): readonly Call[] {
  const calls: Call[] = [];
  let turns: readonly Turn[] = [];
  for (;;) {
    const said = gave[calls.length];
    calls.push({ kind: 'ask', turns });
    const uses = usesIn(said);
    const first = calls.length;
    calls.push(...uses);
    const isDone = uses.every((_, at) => gave[first + at] !== undefined);
    if (said === undefined || uses.length === 0 || !isDone) return calls;
    turns = [...turns, { said, gave: gave.slice(first, calls.length) as readonly Json[] }];
  }
}

/** How many calls a step without items has, as far as is known. `gave`: what they did. */
export const callsSoFar = ({ tools }: Step, gave: readonly Json[]): number =>
  tools ? callsIn(gave).length : 1;

interface Known {
  readonly scope: Scope;
  /** By its calls before. */
  readonly gave: readonly Json[];
  readonly skills: Skills;
}

/** Which skill a call is made to, as the plan names it, and with what. Failures: REFERENCE_UNRESOLVED; SKILL_NOT_FOUND for a tool that the step has not. */
export function givenTo(
  step: Step,
  index: number,
  { scope, gave, skills }: Known,
): Result<{ readonly skill: string; readonly input: Json }> {
  const call = step.tools && callsIn(gave)[index];
  const tool = call?.kind === 'use' ? toolNamed(call.tool, step, skills) : undefined;
  if (call?.kind === 'use' && !tool)
    return failure('SKILL_NOT_FOUND', { skill: escapeLoneSurrogates(call.tool.slice(0, 100)) });
  const found = resolveReferences((tool ?? step).input ?? {}, scope);
  if (!found.ok) {
    const { reference, reason } = found;
    return failure('REFERENCE_UNRESOLVED', { step: step.id, reference, reason });
  }
  const { value } = found;
  if (!call) return success({ skill: step.skill, input: value });
  if (call.kind === 'use') {
    // What the plan has settled nobody else decides about.
    const input = tool?.input ? { ...Object(call.input), ...Object(value) } : call.input;
    return success({ skill: tool?.skill ?? '', input });
  }
  const { turns: all } = call;
  const { inputBytes = LIMITS.skillInputBytes } = skills.get(step.skill)?.manifest.resources ?? {};
  const turns = fitted(all, inputBytes / 2);
  const turnsLeft = (step.turns ?? TURNS) - turns.length - 1;
  const tools = toolsOf(step).map((each) => describe(each, skills));
  const input = { ...Object(value), tools, turns, turnsLeft } as Json;
  return success({ skill: step.skill, input });
}

/** Of a result for which there is no room. */
const HEAD_CHARACTERS = 20_000;

/** The newest results whole, as far as there is room. Twice the same gives the same again. */
function fitted(turns: readonly Turn[], bytes: number): readonly Turn[] {
  let left = bytes;
  const take = (value: Json): Json => {
    const text = JSON.stringify(value);
    const size = Buffer.byteLength(text);
    if (size <= left) {
      left -= size;
      return value;
    }
    const head = text.slice(0, Math.min(HEAD_CHARACTERS, left / 4));
    left -= Buffer.byteLength(head);
    return `${head}\n(the rest of ${size} bytes is left out: there is no room for it)`;
  };
  return turns
    .toReversed()
    .map(({ said, gave }) => ({ said, gave: gave.toReversed().map(take).toReversed() }))
    .toReversed();
}

const toolNamed = (name: string, step: Step, skills: Skills): Tool | undefined =>
  toolsOf(step).find((each) => nameOf(each, skills) === name);

/** Why a step cannot go on as its skill has just said. Failures: TURNS_EXCEEDED, SKILL_OUTPUT_INVALID. */
export function faultOfTurn(
  { id: step, skill, tools, turns: most = TURNS }: Step,
  index: number,
  gave: readonly Json[],
): SkeinError | undefined {
  const call = tools && callsIn(gave)[index];
  const uses = call?.kind === 'ask' ? usesIn(gave[index]).length : 0;
  if (call?.kind !== 'ask' || uses === 0) return undefined;
  if (call.turns.length + 1 >= most) return skeinError('TURNS_EXCEEDED', { step, turns: most });
  if (uses <= LIMITS.callsOfTurn) return undefined;
  const wrong = { found: `${uses} calls`, expected: `at most ${LIMITS.callsOfTurn} at once` };
  return skeinError('SKILL_OUTPUT_INVALID', { skill, pointer: '/calls', ...wrong });
}

/** Of the sandbox and of what skills ask for; but there somebody has to see to the node, or to decide. */
const NOT_TOLD: ReadonlySet<string> = new Set([
  'APPROVAL_REQUIRED',
  'SANDBOX_UNAVAILABLE',
  'SANDBOX_UNSUPPORTED',
  'SANDBOX_LEVEL_UNREACHED',
]);
const TOLD: ReadonlySet<string> = new Set([
  'FILE_UNREADABLE',
  'FORWARD_BARRED',
  'FORWARD_REFUSED',
  'FORWARD_FAILED',
  'INPUT_INVALID',
  'SKILL_NOT_FOUND',
  'SIGNAL_MISSED',
]);

/** What is said of a failed call, and of which skill, to whoever uses a tool, or where the plan says that it may fail; undefined: the step has failed. */
export function toldOf(
  { tools, mayFail, skill }: Step,
  index: number,
  gave: readonly Json[],
  { code, message }: SkeinError,
): { readonly skill: string; readonly value: Json; readonly hasFailed: true } | undefined {
  const call = tools && callsIn(gave)[index];
  const isOfCall = ['sandbox', 'capability'].includes(ERROR_TABLE[code].category);
  const isTold = TOLD.has(code) || (isOfCall && !NOT_TOLD.has(code));
  const name =
    call?.kind === 'use'
      ? escapeLoneSurrogates(call.tool.slice(0, 100))
      : mayFail
        ? skill
        : undefined;
  return name === undefined || !isTold
    ? undefined
    : { skill: name, value: { error: { code, message } }, hasFailed: true };
}
