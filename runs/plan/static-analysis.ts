/**
 * Finds errors in a plan before it starts rather than halfway through: references to fields that a
 * step never outputs, and inputs that a skill never accepts. It reports only errors that are
 * certain. It uses only the simple parts of schemas, because the node must not evaluate an author's
 * regular expressions.
 */

import {
  type Failure,
  failure,
  type Json,
  nearest,
  type Plan,
  preview,
  type SkillPackage,
  type Step,
} from '../../contracts/index.ts';
import { toolsOf } from '../engine/plans/plan-agent-loop.ts';
import { readsFiles } from '../engine/plans/step-items.ts';
import { undoName } from '../engine/run/compensation.ts';
import { comparisonsOf, referencesOf } from './conditions.ts';
import { referencesIn, stepOf } from './references.ts';

/**
 * What is known of a value before the run: a template (a literal if it has no scope), or a schema.
 */
type Known =
  | { readonly value: unknown; readonly scope?: Scope | undefined }
  | { readonly schema: unknown; readonly of: string }
  | undefined;

type Skills = ReadonlyMap<string, Pick<SkillPackage, 'manifest'>>;

interface Scope {
  readonly item?: Known;
  /** The step that is being compensated. A reference to it means one of its calls. */
  readonly own?: string;
  /** The input is partial: the calling skill supplies the rest. */
  readonly isPart?: boolean;
}

interface PlainSchema {
  readonly type?: unknown;
  readonly enum?: unknown;
  readonly properties?: Readonly<Record<string, unknown>>;
  readonly required?: unknown;
  readonly additionalProperties?: unknown;
  readonly patternProperties?: unknown;
  readonly items?: unknown;
  readonly prefixItems?: unknown;
  readonly maxItems?: number;
  readonly minimum?: number;
  readonly maximum?: number;
}

/** The total number of values analysed. Errors beyond that only show at run time. */
const VALUES_MAX = 100_000;
const ITEMS_MAX = 100;
const NAMES_SHOWN = 5;
const WHOLE = /^\$\{([^}]*)\}$/;
const PART = /\.([A-Za-z_$][\w$-]*)|\[(\d+)\]|\["([^"\\]*)"\]/g;
const TEXT = { schema: { type: 'string' }, of: 'a string' };
/** The schema of a file chunk. */
const CHUNK = { properties: { file: {}, name: {}, chunk: {}, bytes: {}, text: {} } };
const WHOLE_FILE = { properties: { file: {}, name: {}, bytes: {}, data: {}, dataCompression: {} } };

/** A reference can never have a value. */
class MissingValue extends Error {}
/** A skill can never accept an input. */
class InputMismatch extends Error {
  readonly details: { readonly pointer: string; readonly found: string; readonly expected: string };
  constructor(pointer: string, found: string, expected: string) {
    super(found);
    this.details = { pointer: pointer || '/', found, expected };
  }
}

/**
 * Returns the failure that a step of the plan is certain to have: REFERENCE_UNRESOLVED,
 * INPUT_INVALID or CONDITION_FAILED. `skills` is keyed by the names in the plan, and a skill that
 * it lacks is not checked.
 */
export function analysePlan(
  plan: Plan,
  /** Undefined if the input is not known yet. */
  input: Json | undefined,
  skills: Skills,
): Failure | undefined {
  const analysis = new PlanAnalysis(plan, input, skills);
  for (const step of plan.steps) {
    const { id, when, forEach, undo } = step;
    const conditionReferences = when === undefined ? [] : referencesOf(when);
    const problem =
      analysis.checkReferences(id, conditionReferences, {}) ??
      analysis.checkComparisons(id, when) ??
      analysis.checkReferences(id, readIn(forEach?.items), {}) ??
      analysis.checkInput(id, step, {}) ??
      toolsOf(step).reduce<Failure | undefined>(
        (found, tool) =>
          found ??
          analysis.checkInput(id, { id, ...tool, input: tool.input ?? {} }, { isPart: true }),
        undefined,
      ) ??
      (undo &&
        analysis.checkInput(
          undoName(id),
          { ...step, skill: undo.skill, input: undo.input },
          { own: id },
        ));
    if (problem) return problem;
  }
  return analysis.checkReferences('output', readIn(plan.output), {});
}

const readIn = (template: unknown): readonly string[] =>
  [...referencesIn(template, '')].map(({ reference }) => reference);

class PlanAnalysis {
  readonly #steps: ReadonlyMap<string, Step>;
  readonly #input: Json | undefined;
  readonly #skills: Skills;
  #left = VALUES_MAX;

  constructor({ steps }: Plan, input: Json | undefined, skills: Skills) {
    this.#steps = new Map(steps.map((step) => [step.id, step]));
    this.#input = input;
    this.#skills = skills;
  }

  /** Fails if one of the references can never have a value. */
  checkReferences(step: string, references: readonly string[], scope: Scope): Failure | undefined {
    for (const reference of references) {
      try {
        this.#follow(reference, scope);
      } catch (thrown) {
        if (!(thrown instanceof MissingValue)) throw thrown;
        return failure('REFERENCE_UNRESOLVED', { step, reference, reason: thrown.message });
      }
    }
    return undefined;
  }

  /**
   * Fails if a condition compares values of different types, because it would never hold or would
   * fail.
   */
  checkComparisons(step: string, when?: string): Failure | undefined {
    for (const { reference, type } of when === undefined ? [] : comparisonsOf(when)) {
      const known = this.#resolved(this.#follow(reference, {}));
      const found = (known && typeOf(known))?.replace('integer', 'number');
      if (found === undefined || found === type || found === 'null') continue;
      const reason = `${reference} is of type ${found}, and is compared with a ${type}`;
      return failure('CONDITION_FAILED', { step, when: when ?? '', reason });
    }
    return undefined;
  }

  /** Checks the input that a step passes to its skill, for each of its items. */
  checkInput(id: string, step: Step, scope: Scope): Failure | undefined {
    const { skill, input = {}, forEach, mayFail } = step;
    const manifest = this.#skills.get(skill)?.manifest;
    const references = readIn(input);
    for (const item of forEach ? this.#itemsOf(forEach) : [undefined]) {
      const own = { ...scope, item };
      const checkReferences = this.checkReferences(id, references, own);
      if (checkReferences) return checkReferences;
      try {
        const wanted = scope.isPart
          ? { ...(Object(manifest?.input) as object), required: [] }
          : manifest?.input;
        // With `mayFail`, an invalid item fails only its own call.
        const isExempt = mayFail && scope.own === undefined && item && 'value' in item;
        if (manifest) this.#fit({ value: input, scope: isExempt ? scope : own }, wanted, '');
      } catch (thrown) {
        if (!(thrown instanceof InputMismatch)) throw thrown;
        const isAlone = this.#steps.size === 1 && scope.own === undefined;
        const where = isAlone ? '' : `, in step ${id}`;
        const of = `${manifest?.name}${where}`;
        return failure('INPUT_INVALID', { of, ...thrown.details });
      }
    }
    return undefined;
  }

  #itemsOf({ items, chunkBytes, encoding }: NonNullable<Step['forEach']>): readonly Known[] {
    const file = encoding ? WHOLE_FILE : chunkBytes === undefined ? undefined : CHUNK;
    if (file) return [{ schema: { ...file, additionalProperties: false }, of: 'a file chunk' }];
    const list = this.#resolved({ value: items, scope: {} });
    if (!list) return [undefined];
    if ('schema' in list) return [this.#at(list, '0')];
    if (!Array.isArray(list.value)) return [undefined];
    return list.value.slice(0, ITEMS_MAX).map((value) => ({ value, scope: list.scope }));
  }

  /** @throws MissingValue */
  #follow(reference: string, scope: Scope): Known {
    if (--this.#left < 0) return undefined;
    const id = stepOf(reference);
    const names = [...reference.matchAll(PART)].map(
      ([, ...found]) => found.find((part) => part !== undefined) ?? '',
    );
    if (id !== undefined) return this.#down(this.#outputOf(id, scope), names.slice(1));
    if (reference.startsWith('input') && this.#input !== undefined)
      return this.#down({ value: this.#input }, names);
    if (reference.startsWith('item')) return this.#down(scope.item, names);
    return undefined;
  }

  #down(from: Known, names: readonly string[]): Known {
    let known = from;
    for (const name of names) known = this.#at(known, name);
    return known;
  }

  #outputOf(id: string, { own }: Scope): Known {
    const step = this.#steps.get(id);
    const manifest = step && this.#skills.get(step.skill)?.manifest;
    // The output of a call that may fail can also be an error report.
    if (!manifest || step.mayFail) return undefined;
    const { forEach, input, when } = step;
    if (forEach && id !== own) {
      if (readsFiles(step) || when !== undefined) return undefined;
      const list = this.#resolved({ value: forEach.items, scope: {} });
      const isKnown = list && 'value' in list && Array.isArray(list.value);
      const length = isKnown ? { maxItems: (list.value as unknown[]).length } : {};
      return { schema: { type: 'array', items: manifest.output, ...length }, of: `step ${id}` };
    }
    const { value, ops } = Object(input) as { readonly value?: unknown; readonly ops?: unknown };
    const { schema } = Object(input) as { readonly schema?: unknown };
    if (manifest.name === 'ask_model' && typeof schema === 'object' && !forEach) {
      const gives = manifest.output as PlainSchema;
      const output = { ...gives, properties: { ...gives.properties, value: schema } };
      return { schema: output, of: `step ${id}` };
    }
    const isAsGiven = manifest.name === 'json_transform' && Array.isArray(ops) && ops.length === 0;
    return isAsGiven && !forEach
      ? { value, scope: {} }
      : { schema: manifest.output, of: `step ${id}` };
  }

  /** Follows a template that is a single reference to its target. */
  #resolved(known: Known): Known {
    let found = known;
    while (found && 'value' in found && found.scope && typeof found.value === 'string') {
      const [, reference] = WHOLE.exec(found.value) ?? [];
      if (reference === undefined) return found.value.includes('${') ? TEXT : found;
      found = this.#follow(reference, found.scope);
    }
    return found;
  }

  /** @throws MissingValue */
  #at(from: Known, name: string): Known {
    const known = this.#resolved(from);
    if (!known) return undefined;
    if ('schema' in known) return inSchema(known, name);
    const { value, scope } = known;
    if (value === null) throw new MissingValue(`${name} cannot be read from null`);
    if (typeof value !== 'object')
      throw new MissingValue(`there is no ${name} in ${preview(value)}`);
    if (!Object.hasOwn(value, name))
      throw new MissingValue(`there is ${noSuch(name, Object.keys(value))}`);
    return { value: (value as Readonly<Record<string, unknown>>)[name], scope };
  }

  /** @throws InputMismatch */
  #fit(given: Known, wanted: unknown, pointer: string): void {
    const known = this.#resolved(given);
    if (!known || typeof wanted !== 'object' || wanted === null || --this.#left < 0) return;
    const { type, enum: words, properties = {}, required, items, ...rest } = wanted as PlainSchema;
    const types = (Array.isArray(type) ? type : type === undefined ? [] : [type]) as string[];
    const found = typeOf(known);
    const isSure = 'value' in known;
    if (found && types.length > 0 && !types.some((each) => matchesType(found, each, isSure)))
      throw new InputMismatch(pointer, describe(known), types.join(' or '));
    if ('value' in known && Array.isArray(words) && typeof known.value !== 'object')
      if (!words.includes(known.value))
        throw new InputMismatch(
          pointer,
          describe(known),
          `one of ${JSON.stringify(words).slice(0, 200)}`,
        );
    if ('value' in known) fitBounds(known.value, wanted, pointer);
    if (found === 'array' && !rest.prefixItems) {
      const parts = 'value' in known ? (known.value as readonly unknown[]).slice(0, ITEMS_MAX) : [];
      for (const at of parts.keys()) this.#fit(this.#at(known, `${at}`), items, `${pointer}/${at}`);
    }
    const names = found === 'object' ? namesIn(known) : undefined;
    if (!names) return;
    const missing = Array.isArray(required) && required.find((name) => !names.includes(name));
    const isClosed = rest.additionalProperties === false && !rest.patternProperties;
    const unknown = names.find((name) => !Object.hasOwn(properties, name));
    if (isClosed && unknown !== undefined && 'value' in known) {
      const near = nearest(unknown, Object.keys(properties));
      const all = Object.keys(properties).join(', ');
      const expected = near ?? (all === '' ? 'no more fields' : `one of ${all}`);
      throw new InputMismatch(`${pointer}/${unknown}`, `unknown field ${unknown}`, expected);
    }
    if (missing) throw new InputMismatch(pointer, `no ${missing}`, `the field ${missing}`);
    for (const name of names)
      if (Object.hasOwn(properties, name))
        this.#fit(this.#at(known, name), properties[name], `${pointer}/${name}`);
  }
}

/** @throws InputMismatch */
function fitBounds(value: unknown, { minimum, maximum }: PlainSchema, pointer: string): void {
  if (typeof value !== 'number') return;
  if (minimum !== undefined && value < minimum)
    throw new InputMismatch(pointer, String(value), `>= ${minimum}`);
  if (maximum !== undefined && value > maximum)
    throw new InputMismatch(pointer, String(value), `<= ${maximum}`);
}

/**
 * Looks up a field in the simple parts of a schema. Anything else counts as unknown.
 * @throws MissingValue
 */
function inSchema({ schema, of }: Extract<Known, { schema: unknown }>, name: string): Known {
  const { type, properties = {}, items, maxItems, ...rest } = Object(schema) as PlainSchema;
  if (type === 'array') {
    if (name === 'length' || rest.prefixItems) return undefined;
    if (!/^\d+$/.test(name))
      throw new MissingValue(`${of} returns an array at that path; add an index, such as [0]`);
    if (maxItems !== undefined && Number(name) >= maxItems)
      throw new MissingValue(`${of} returns at most ${maxItems} items, and indexes start at 0`);
    return { schema: items, of };
  }
  if (Object.hasOwn(properties, name)) return { schema: properties[name], of };
  if (rest.additionalProperties === false && !rest.patternProperties)
    throw new MissingValue(`${of} returns ${noSuch(name, Object.keys(properties))}`);
  return undefined;
}

function noSuch(name: string, known: readonly string[]): string {
  const some = known.slice(0, NAMES_SHOWN).join(', ') || 'none';
  const near = nearest(name, known);
  const hint = near === undefined ? `available: ${some}` : `did you mean ${near}?`;
  return `no ${name.slice(0, 100)} (${hint})`;
}

/** Returns a value's JSON Schema type, or undefined if it is not known. */
function typeOf(known: NonNullable<Known>): string | undefined {
  if ('schema' in known) {
    const { type } = Object(known.schema) as PlainSchema;
    return typeof type === 'string' ? type : undefined;
  }
  const { value } = known;
  if (value === null) return 'null';
  if (Array.isArray(value)) return 'array';
  return Number.isInteger(value) ? 'integer' : typeof value;
}

/** A number whose value is not known yet may be an integer. */
const matchesType = (found: string, wanted: string, isSure: boolean): boolean =>
  found === wanted ||
  (found === 'integer' && wanted === 'number') ||
  (found === 'number' && wanted === 'integer' && !isSure);

/** Returns the fields of an object, or undefined if it may have any. */
function namesIn(known: NonNullable<Known>): readonly string[] | undefined {
  if ('value' in known) return Object.keys(Object(known.value));
  const { properties, additionalProperties, patternProperties } = Object(
    known.schema,
  ) as PlainSchema;
  const isClosed = additionalProperties === false && !patternProperties;
  return isClosed ? Object.keys(properties ?? {}) : undefined;
}

const describe = (known: NonNullable<Known>): string =>
  'value' in known ? preview(known.value) : `a value of type ${typeOf(known)} from ${known.of}`;
