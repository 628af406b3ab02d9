/**
 * Steps with tools (the agent loop). The step's skill requests tool calls, the run executes them,
 * and the skill is called again with the results, until it requests none. The sequence of calls is
 * derived from the outputs of earlier calls, so resuming or inspecting a run reconstructs the same
 * sequence.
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
} from '../../../contracts/index.ts';
import { resolveReferences, type Scope } from '../../plan/references.ts';

/**
 * One tool-call round: the skill's output, and the results of the tool calls that it requested, in
 * order.
 */
interface Turn {
  readonly said: Json;
  readonly gave: readonly Json[];
}
interface Use {
  readonly kind: 'use';
  readonly tool: string;
  readonly input: Json;
}
/** A call either asks the step's skill what to do next, or invokes one of its tools. */
type Call = { readonly kind: 'ask'; readonly turns: readonly Turn[] } | Use;

type Skills = ReadonlyMap<string, SkillPackage>;
type Tool = Exclude<NonNullable<Step['tools']>[number], string>;

const TURNS = 20;

/** Returns the tools of a step in their long form. */
export const toolsOf = ({ tools = [] }: Pick<Step, 'tools'>): readonly Tool[] =>
  tools.map((tool) => (typeof tool === 'string' ? { skill: tool } : tool));

/** Returns every skill that a step may call, as the plan names them, starting with its own. */
export const skillsOf = (step: Pick<Step, 'skill' | 'tools'>): readonly string[] => [
  step.skill,
  ...toolsOf(step).map(({ skill }) => skill),
];

const nameOf = ({ name, skill }: Tool, skills: Skills): string =>
  name ?? skills.get(skill)?.manifest.name ?? skill;

/** Returns a name that two of the step's tools share, if there is one. */
export function ambiguousTool(step: Pick<Step, 'tools'>, skills: Skills): string | undefined {
  const names = toolsOf(step).map((tool) => nameOf(tool, skills));
  return names.find((name, at) => names.indexOf(name) < at);
}

interface ObjectSchema {
  readonly properties?: Readonly<Record<string, Json>>;
  readonly required?: readonly string[];
}

/** Describes a tool to the step's skill, without the input fields that the plan fixes. */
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

/** Derives the calls of a step with tools from the outputs so far. */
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

/**
 * Returns the number of calls known so far for a step without items. `gave` holds their outputs.
 */
export const callsSoFar = ({ tools }: Step, gave: readonly Json[]): number =>
  tools ? callsIn(gave).length : 1;

interface Known {
  readonly scope: Scope;
  /** The outputs of the step's earlier calls. */
  readonly gave: readonly Json[];
  readonly skills: Skills;
}

/**
 * Returns the skill of a call, as the plan names it, and its input. Fails with
 * REFERENCE_UNRESOLVED, or with SKILL_NOT_FOUND for a tool that the step does not have.
 */
export function targetOfCall(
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
    // The input that the plan fixes overrides what the skill requested.
    const input = tool?.input ? { ...Object(call.input), ...Object(value) } : call.input;
    return success({ skill: tool?.skill ?? '', input });
  }
  const { turns: all } = call;
  const { inputBytes = LIMITS.skillInputBytes } = skills.get(step.skill)?.manifest.resources ?? {};
  const turns = truncateToFit(all, inputBytes / 2);
  const turnsLeft = (step.turns ?? TURNS) - turns.length - 1;
  const tools = toolsOf(step).map((each) => describe(each, skills));
  const input = { ...Object(value), tools, turns, turnsLeft } as Json;
  return success({ skill: step.skill, input });
}

/** The maximum length kept of a result that does not fit. */
const HEAD_CHARACTERS = 20_000;

/**
 * Keeps the newest results whole and truncates older ones to fit `bytes`. The result must not
 * change between versions, because replay recomputes it.
 */
function truncateToFit(turns: readonly Turn[], bytes: number): readonly Turn[] {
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

/**
 * Checks the tool calls that a skill has just requested. Returns TURNS_EXCEEDED or
 * SKILL_OUTPUT_INVALID if the step cannot continue.
 */
export function errorOfToolRound(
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

/**
 * These sandbox and capability errors need an operator, so they fail the step instead of being
 * reported to the skill.
 */
const NOT_REPORTED: ReadonlySet<string> = new Set([
  'APPROVAL_REQUIRED',
  'SANDBOX_UNAVAILABLE',
  'SANDBOX_UNSUPPORTED',
  'SANDBOX_LEVEL_UNREACHED',
]);
const REPORTED: ReadonlySet<string> = new Set([
  'FILE_UNREADABLE',
  'FORWARD_BARRED',
  'FORWARD_REFUSED',
  'FORWARD_FAILED',
  'INPUT_INVALID',
  'SKILL_NOT_FOUND',
  'SIGNAL_MISSED',
]);

/**
 * Returns the report that stands in for the output of a failed tool call, or of a call in a
 * `mayFail` step. Undefined if the failure fails the step.
 */
export function failureReportOf(
  { tools, mayFail, skill }: Step,
  index: number,
  gave: readonly Json[],
  { code, message }: SkeinError,
): { readonly skill: string; readonly value: Json; readonly hasFailed: true } | undefined {
  const call = tools && callsIn(gave)[index];
  const isOfCall = ['sandbox', 'capability'].includes(ERROR_TABLE[code].category);
  const isReported = REPORTED.has(code) || (isOfCall && !NOT_REPORTED.has(code));
  const name =
    call?.kind === 'use'
      ? escapeLoneSurrogates(call.tool.slice(0, 100))
      : mayFail
        ? skill
        : undefined;
  return name === undefined || !isReported
    ? undefined
    : { skill: name, value: { error: { code, message } }, hasFailed: true };
}
