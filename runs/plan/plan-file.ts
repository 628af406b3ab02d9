/**
 * Reads a plan and validates what its schema cannot express: that referenced steps exist, that
 * there are no cycles, and that references are well formed.
 */

import { resolve } from 'node:path';
import {
  type Checked,
  checker,
  type Failure,
  failure,
  type Json,
  keepNewest,
  LIMITS,
  type Mismatch,
  nearest,
  type Plan,
  preview,
  type Result,
  type Step,
  success,
} from '../../contracts/index.ts';
import { PlanSchema, readDocument, StepSchema } from '../../contracts/schemas.ts';
import { readBounded } from '../../host/index.ts';
import { toolsOf } from '../engine/plans/plan-agent-loop.ts';
import { readsFiles } from '../engine/plans/step-items.ts';
import { conditionProblem, referencesOf } from './conditions.ts';
import { stepsBlockedByCycle } from './plan-graph.ts';
import { referenceProblem, referencesIn, stepOf } from './references.ts';
import { verifyMismatch } from './verify-settings.ts';

const checkWhole = checker(PlanSchema);
const checkStep = checker(StepSchema);

interface Problem {
  readonly pointer: string;
  readonly found: string;
  readonly expected: string;
}

/** Returns whether a path names a TypeScript or JavaScript file. */
export const isModule = (file: string): boolean => /\.[cm]?[jt]s$/.test(file);

/**
 * Rejects a plan module, because a node runs no user code outside the sandbox. Its plan must be
 * generated first. Fails with PLAN_INVALID.
 */
export async function rejectPlanModule(file: string, folder: string): Promise<Failure | undefined> {
  if (!isModule(file)) return undefined;
  const text = await readBounded(resolve(folder, file), LIMITS.skillSourceBytes);
  // Any other module may be a workflow, and loading it reports what is wrong with it.
  if (!text.ok || !/['"]skein\/plan['"]/.test(text.value)) return undefined;
  const yaml = file.replace(/\.\w+$/, '.yaml');
  const expected = `a plan file; generate one with: skein plan ${file} > ${yaml}`;
  return failure('PLAN_INVALID', { found: `the module ${file}`, expected });
}

/** Clients send the same text for every run, so a valid one is parsed only once. */
const parsed = new Map<string, Plan>();
const PARSED_MAX = 64;
const PARSED_TEXT_LENGTH_MAX = 32_768;

/** Parses and validates a plan in YAML or JSON. An error includes the line number. */
export function readPlan(text: string, file?: string): Result<Plan> {
  const known = parsed.get(text);
  if (known) return success(structuredClone(known));
  const place = file === undefined ? {} : { file };
  if (Buffer.byteLength(text) > LIMITS.planBytes) {
    const found = `${Buffer.byteLength(text)} bytes`;
    return failure('PLAN_INVALID', {
      ...place,
      found,
      expected: `at most ${LIMITS.planBytes} bytes`,
    });
  }
  const document = readDocument(text, (value) => {
    const checked = checkSchema(value);
    if (!checked.ok) return checked;
    const mismatch = problemOf(checked.value);
    return mismatch ? { ok: false, mismatch } : checked;
  });
  if (!document.ok) return failure('PLAN_INVALID', { ...place, ...document.error });
  if (text.length <= PARSED_TEXT_LENGTH_MAX)
    keepNewest(parsed, text, structuredClone(document.value), PARSED_MAX);
  return success(document.value);
}

/** Validates a plan that is given as a value. */
export function checkPlan(value: unknown): Result<Plan> {
  if (isLongerThan(LIMITS.planBytes, value)) {
    const expected = `at most ${LIMITS.planBytes} bytes; pass files and large values as input`;
    return failure('PLAN_INVALID', { pointer: '/', found: 'a plan that is too large', expected });
  }
  const checked = checkSchema(value);
  if (!checked.ok) return failure('PLAN_INVALID', checked.mismatch);
  const problem = problemOf(checked.value);
  return problem ? failure('PLAN_INVALID', problem) : success(checked.value);
}

/**
 * Validates one step at a time, because collecting every error of a long plan is slow and only the
 * first is reported.
 */
function checkSchema(value: unknown): Checked<Plan> {
  const { steps } = Object(value) as { readonly steps?: unknown };
  if (!Array.isArray(steps)) return checkWhole(value);
  const tooMany = (list: unknown, pointer: string): Mismatch | undefined =>
    Array.isArray(list) && list.length > LIMITS.planSteps
      ? { pointer, found: `${list.length} steps`, expected: `at most ${LIMITS.planSteps}` }
      : undefined;
  const wrong = tooMany(steps, '/steps');
  if (wrong) return { ok: false, mismatch: wrong };
  for (const [at, step] of steps.entries()) {
    const pointer = `/steps/${at}`;
    const mismatch = tooMany(Object(step).needs, `${pointer}/needs`);
    if (mismatch) return { ok: false, mismatch };
    const checked = checkStep(step);
    if (checked.ok) continue;
    const inner = checked.mismatch.pointer;
    return {
      ok: false,
      mismatch: { ...checked.mismatch, pointer: inner === '/' ? pointer : `${pointer}${inner}` },
    };
  }
  const rest = checkWhole({ ...(value as object), steps: steps.slice(0, 1) });
  return rest.ok ? { ok: true, value: value as Plan } : rest;
}

/**
 * Returns whether a value's JSON is certainly longer than `bytes`. Stops reading it at the limit.
 */
function isLongerThan(bytes: number, value: unknown): boolean {
  const left = [value];
  let seen = 0;
  while (left.length > 0 && seen <= bytes) {
    const next = left.pop();
    seen += typeof next === 'string' ? next.length + 2 : 1;
    if (typeof next !== 'object' || next === null) continue;
    if (Array.isArray(next)) seen += next.length;
    else for (const key of Object.keys(next)) seen += key.length + 4;
    if (seen <= bytes) for (const part of Object.values(next)) left.push(part);
  }
  return seen > bytes;
}

function problemOf(plan: Plan): Problem | undefined {
  const known = { ids: new Set(plan.steps.map((step) => step.id)), references: 0 };
  const seen = new Set<string>();
  for (const [index, step] of plan.steps.entries()) {
    const pointer = `/steps/${index}`;
    if (seen.has(step.id)) {
      const found = `a second step ${step.id}`;
      return { pointer: `${pointer}/id`, found, expected: 'a unique id' };
    }
    seen.add(step.id);
    const problem = stepProblem(step, pointer, known);
    if (problem) return problem;
  }
  return referencesProblem(plan.output, '/output', known, false) ?? cycleProblem(plan);
}

interface Known {
  readonly ids: ReadonlySet<string>;
  /** The number of references and `needs` entries seen so far. */
  references: number;
}

function stepProblem(step: Step, pointer: string, known: Known): Problem | undefined {
  for (const [at, need] of (step.needs ?? []).entries()) {
    const tooMany = countReference(known, `${pointer}/needs/${at}`);
    if (tooMany) return tooMany;
    if (known.ids.has(need)) continue;
    const others = new Set([...known.ids].filter((id) => id !== step.id));
    return unknownStep(need, `${pointer}/needs/${at}`, others);
  }
  const unverifiable = verifyMismatch(step);
  if (unverifiable) return { ...unverifiable, pointer: `${pointer}${unverifiable.pointer}` };
  const misplaced = OF_ONE_SKILL.find((name) => step.tools && step[name] !== undefined);
  if (misplaced !== undefined) {
    const expected = `no ${misplaced} in a step with tools`;
    return { pointer: `${pointer}/${misplaced}`, found: misplaced, expected };
  }
  const file = toolsOf(step).findIndex(({ skill }) => /\.(ya?ml|json|[cm]?[jt]s)$/.test(skill));
  if (file >= 0) {
    const found = `the file ${toolsOf(step)[file]?.skill.slice(0, 100)}`;
    return {
      pointer: `${pointer}/tools/${file}`,
      found,
      expected: 'the name or folder of a skill',
    };
  }
  if (step.turns !== undefined && !step.tools)
    return {
      pointer: `${pointer}/turns`,
      found: 'turns',
      expected: '`turns` only in a step with `tools`',
    };
  const hasItem = step.forEach !== undefined;
  // A file may have changed by the time of compensation, so `undo` cannot refer to its chunks.
  const isOfValues = hasItem && !readsFiles(step);
  if (step.forEach?.encoding && step.forEach.chunkBytes !== undefined) {
    const expected = 'only one of them, because an encoded file is read whole';
    return {
      pointer: `${pointer}/forEach/chunkBytes`,
      found: 'both chunkBytes and encoding',
      expected,
    };
  }
  return (
    whenProblem(step.when, `${pointer}/when`, known) ??
    referencesProblem(step.forEach?.items, `${pointer}/forEach/items`, known, false) ??
    referencesProblem(step.input, `${pointer}/input`, known, hasItem) ??
    referencesProblem(step.tools, `${pointer}/tools`, known, false) ??
    referencesProblem(step.undo?.input, `${pointer}/undo/input`, known, isOfValues)
  );
}

/** These fields require all calls of a step to use the same skill. */
const OF_ONE_SKILL = ['forEach', 'verify', 'undo'] as const;

function whenProblem(when: string | undefined, pointer: string, known: Known): Problem | undefined {
  if (when === undefined) return undefined;
  const problem = conditionProblem(when);
  if (problem) return { pointer, ...problem };
  const references = referencesOf(when).map((reference) => `\${${reference}}`);
  return referencesProblem(references.join(), pointer, known, false);
}

function referencesProblem(
  template: unknown,
  at: string,
  known: Known,
  hasItem: boolean,
): Problem | undefined {
  const { ids } = known;
  for (const { reference, pointer } of referencesIn(template, at)) {
    const tooMany = countReference(known, pointer);
    if (tooMany) return tooMany;
    const malformed = referenceProblem(reference);
    if (malformed) return { pointer, found: `\${${reference.slice(0, 100)}}`, expected: malformed };
    const id = stepOf(reference);
    if (id !== undefined && !ids.has(id)) return unknownStep(id, pointer, ids);
    if (!hasItem && /^(item|index)\b/.test(reference)) {
      return {
        pointer,
        found: `\${${reference}}`,
        expected: 'item and index only in the input of a forEach step',
      };
    }
  }
  return undefined;
}

function countReference(known: Known, pointer: string): Problem | undefined {
  if (++known.references <= LIMITS.planReferences) return undefined;
  const expected = `at most ${LIMITS.planReferences} references and needs in a plan`;
  return { pointer, found: 'too many references', expected };
}

/** Merges the caller's input over the plan's default input. */
export const mergeInput = (fromPlan: unknown, given: Json | undefined): Json => {
  if (given === undefined) return (fromPlan ?? {}) as Json;
  return isRecord(fromPlan) && isRecord(given) ? { ...fromPlan, ...given } : given;
};

const NAME = /^input(?:\.([\w$-]+)|\["([^"\\]*)"\])?/;

/** Returns the input fields that a plan reads, or undefined if it uses the whole input. */
function namesRead(plan: Plan): ReadonlySet<string> | undefined {
  const templates = [
    plan.output,
    ...plan.steps.flatMap(({ input: own, tools, forEach, undo }) => [
      own,
      tools,
      forEach?.items,
      undo?.input,
    ]),
  ];
  const read = new Set<string | undefined>();
  const conditionReferences = plan.steps.flatMap(({ when }) =>
    when === undefined ? [] : referencesOf(when),
  );
  const referred = templates.flatMap((template) => [...referencesIn(template, '')]);
  for (const reference of [...referred.map((each) => each.reference), ...conditionReferences]) {
    const [found, ...names] = NAME.exec(reference) ?? [];
    if (found !== undefined) read.add(names.find((name) => name !== undefined));
  }
  return read.has(undefined) ? undefined : (read as Set<string>);
}

/** Returns the part of an input that a plan accepts. */
export function acceptedInput(plan: Plan, input: Json): Json {
  const read = namesRead(plan);
  if (!read || !isRecord(input)) return input;
  const known = new Set([...read, ...Object.keys(Object(plan.input))]);
  return Object.fromEntries(Object.entries(input).filter(([name]) => known.has(name)));
}

/**
 * Finds a given field that no step reads, or a field that a step reads and that is missing. Usually
 * one is a misspelling of the other.
 */
export function inputProblem(
  plan: Plan,
  input: Json,
  given: Json | undefined,
): Mismatch | undefined {
  const read = namesRead(plan);
  if (!read || !isRecord(input)) return undefined;
  const known = new Set([...read, ...Object.keys(Object(plan.input))]);
  const unread = isRecord(given) ? Object.keys(given).find((name) => !known.has(name)) : undefined;
  const expected = (name: string, names: Iterable<string>): string =>
    nearest(name, names) ?? oneOf([...names]);
  if (unread !== undefined) {
    const found = `the name ${unread.slice(0, 100)}, which the plan does not read`;
    return { pointer: `/${unread.slice(0, 100)}`, found, expected: expected(unread, known) };
  }
  const missing = [...read].find((name) => !Object.hasOwn(input, name));
  if (missing === undefined) return undefined;
  const found = `no ${missing.slice(0, 100)}, which the plan reads`;
  return { pointer: '/', found, expected: 'a value for it in `input:` of the plan, or in --input' };
}

/** Input names that the plan does not read are a warning, provided that it gets every name that it does read. */
export function missingInputProblem(plan: Plan, given: Json | undefined): Mismatch | undefined {
  const input = mergeInput(plan.input, given);
  return inputProblem(plan, input, undefined) && inputProblem(plan, input, given);
}

/** A sentence about the input names that the plan does not read; undefined when it reads them all. */
export function unreadInputWarning(plan: Plan, given: Json | undefined): string | undefined {
  const read = namesRead(plan);
  if (!read || !isRecord(given)) return undefined;
  const known = new Set([...read, ...Object.keys(Object(plan.input))]);
  const unread = Object.keys(given).filter((name) => !known.has(name));
  if (unread.length === 0) return undefined;
  const shown = unread.slice(0, IDS_SHOWN).map((name) => {
    const near = nearest(name, known);
    return `${preview(name)}${near === undefined ? '' : ` (did you mean ${near}?)`}`;
  });
  const more = unread.length > IDS_SHOWN ? ` and ${unread.length - IDS_SHOWN} more` : '';
  return `Plan ${plan.plan} does not read the input ${shown.join(', ')}${more}.`;
}

const oneOf = (names: readonly string[]): string =>
  names.length === 0
    ? 'no fields, because the plan reads no input'
    : `one of ${names.slice(0, IDS_SHOWN).join(', ')}`;

const isRecord = (value: unknown): value is Readonly<Record<string, Json>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

const IDS_SHOWN = 10;

function unknownStep(id: string, pointer: string, ids: ReadonlySet<string>): Problem {
  const near = nearest(id, ids);
  const some = [...ids].slice(0, IDS_SHOWN).join(', ');
  const expected = near ? `the id of a step; did you mean ${near}?` : `one of ${some}`;
  return { pointer, found: `step ${id.slice(0, 100)}`, expected };
}

function cycleProblem({ steps }: Plan): Problem | undefined {
  const cycle = stepsBlockedByCycle(steps);
  if (cycle.length === 0) return undefined;
  const index = steps.findIndex((step) => step.id === cycle[0]);
  return {
    pointer: `/steps/${index}`,
    found: `a cycle: ${cycle.slice(0, IDS_SHOWN).join(' > ')}`,
    expected: 'steps without circular dependencies',
  };
}
