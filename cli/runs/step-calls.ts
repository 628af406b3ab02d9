/**
 * `skein runs show ID --step STEP`: prints the input and output of each call of a step. For a step
 * with tools, this is the conversation, round by round.
 */

import { stringify } from 'yaml';
import { failure, type Json, printable } from '../../contracts/index.ts';
import { calleeOf, type RecordedCall } from '../../runs/index.ts';
import {
  bold,
  dim,
  type GlobalOptions,
  printHint,
  printJson,
  printLine,
  red,
  reportError,
} from '../shared/output.ts';
import { printTable } from '../shared/table.ts';
import { recordingOn, stepsOf } from './replay.ts';

export async function callsCommand(
  id: string,
  step: string,
  { data, json }: GlobalOptions,
): Promise<number> {
  const recording = await recordingOn(data, id);
  if (!recording.ok) return reportError(recording.error, json);
  const { calls, waited = [], plan, runId } = recording.value;
  const steps = stepsOf(recording.value);
  if (!steps.includes(step)) {
    const wrong = { argument: '--step', found: step, expected: `one of ${steps.join(', ')}` };
    return reportError(failure('ARGUMENT_INVALID', wrong).error, json);
  }
  const made = [...calls, ...waited]
    .filter((call) => call.step === step)
    .toSorted((a, b) => a.call - b.call || a.attempt - b.attempt)
    .map((call) => ({ ...call, skill: calleeOf(recording.value, call) ?? null }));
  if (json) {
    printJson(made);
    return 0;
  }
  if (made.length === 0) printLine(`No call of step ${step} has finished yet.`);
  const { tools = [] } = plan.steps.find((each) => each.id === step) ?? {};
  const fixed = tools.flatMap((tool) =>
    typeof tool === 'string' ? [] : Object.keys(tool.input ?? {}),
  );
  for (const call of made) show(call, call.skill, fixed);
  const last = made.at(-1)?.call;
  if (tools.length > 0 && last !== undefined)
    printHint(
      dim(
        `\nTo restart from the last call (add --yes to allow repeated side effects):\n  skein fork ${runId} --from ${step}/${last}`,
      ),
    );
  return 0;
}

const DETAIL = { indent: 5, gap: 1, widths: [6] };

function show(
  { call, attempt, input, result }: Pick<RecordedCall, 'call' | 'attempt' | 'input' | 'result'>,
  skill: string | null,
  fixed: readonly string[],
): void {
  const again = attempt > 1 ? dim(`, attempt ${attempt}`) : '';
  printTable([[String(call), `${bold(skill ?? '(no skill called)')}${again}`]], {
    right: [0],
    widths: [3],
  });
  const shownInput = input.ok ? newInput(input.value, call > 0 ? fixed : []) : undefined;
  if (shownInput !== undefined) block('input', shownInput);
  if (result.ok) block('output', essentialOutput(result.value));
  else
    printTable([[dim('error'), red(printable(`${result.error.code}: ${result.error.message}`))]], {
      ...DETAIL,
      fit: 'wrap',
    });
}

/**
 * Strips the input of what is already known: earlier rounds, and tool inputs that the plan fixes.
 */
function newInput(input: Json, fixed: readonly string[]): Json | undefined {
  if (typeof input !== 'object' || input === null || Array.isArray(input)) return input;
  const { turns, tools, turnsLeft, ...given } = input as Readonly<Record<string, Json>>;
  if (turnsLeft !== undefined) return Array.isArray(turns) && turns.length > 0 ? undefined : given;
  return Object.fromEntries(Object.entries(input).filter(([name]) => !fixed.includes(name)));
}

/** Reduces a model's response to its text, value and tool calls. */
function essentialOutput(output: Json): Json {
  const { text, value, calls, usage } = Object(output) as Readonly<Record<string, Json>>;
  if (typeof text !== 'string' || usage === undefined) return output;
  const toolCalls: Readonly<Record<string, Json>> = Array.isArray(calls)
    ? { calls: calls.map(toolCallIn) }
    : {};
  const all: Readonly<Record<string, Json>> = { ...(text ? { text } : {}), ...toolCalls };
  return value === undefined ? all : value;
}
const toolCallIn = (call: Json): Json => {
  const { tool, input } = Object(call) as { readonly tool: string; readonly input: Json };
  return { [tool]: input };
};

const LINES_MAX = 40;

/** Prints a value as YAML, which keeps multi-line text readable. */
function block(name: string, value: Json): void {
  const text = typeof value === 'string' ? value : stringify(value, { lineWidth: 0 }).trimEnd();
  const lines = text
    // Long unbroken strings are usually encoded files.
    .replace(/\S{300,}/g, (word) => `${word.slice(0, 50)}… (${word.length} characters)`)
    .split('\n')
    .flatMap((line) => printable(line).match(/.{1,67}(?: |$)|.{1,67}/g) ?? ['']);
  const shown = lines.slice(0, LINES_MAX);
  const rows = shown.map((line, at) => [at === 0 ? dim(name) : '', line]);
  const more = lines.length - shown.length;
  if (more > 0) rows.push(['', dim(`… ${more} more lines; use --json to see all`)]);
  printTable(rows, DETAIL);
}
