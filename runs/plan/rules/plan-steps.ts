/** Builds the steps of a sequential plan, and the default input that holds the values of its goal. */
import type { Json, SkillManifest, Step } from '../../../contracts/index.ts';
import { dependenciesOf } from '../plan-graph.ts';
import type { Candidate } from './candidates.ts';
import { valuesOf } from './clause-values.ts';
import type { Clause } from './clauses.ts';
import { fitsWhole, pathOf, pathsInto } from './connect-steps.ts';
import { type Field, fieldsOf, isScalar } from './fields.ts';

export interface Instruction {
  readonly clause: Clause;
  readonly candidate: Candidate;
}

export interface PlannedSteps {
  readonly steps: Step[];
  readonly input: Json | undefined;
  /** The words and values of the goal that no step covers. */
  readonly unused: readonly string[];
}

/**
 * Values go into the plan's input and not into its steps, so that a caller can replace them, and so
 * that `${…}` in a quoted text stays text. `agent` is given to the skills that use agent memory.
 */
export function planSteps(
  instructions: readonly Instruction[],
  given: Json | undefined,
  agent: string | undefined,
): PlannedSteps {
  const isObject = typeof given === 'object' && given !== null && !Array.isArray(given);
  const input = new PlanInput(isObject ? given : {});
  const unused: string[] = [];
  const templates = instructions.map(({ clause, candidate }, at) => {
    const { skill } = candidate;
    const fields = fieldsOf(skill.input);
    const usesMemory = skill.capabilities?.memory && fields.some(({ name }) => name === 'agent');
    const fixed = new Map(usesMemory && agent !== undefined ? [['agent', agent]] : []);
    const taken = new Set([...fixed.keys(), ...(at === 0 ? input.givenNames : [])]);
    const read = valuesOf(clause, candidate, taken);
    unused.push(...read.unused);
    const values = new Map([...fixed, ...read.values]);
    return templateOf({ at, fields, skill, values }, instructions[at - 1]?.candidate.skill, input);
  });
  const steps = instructions.map(({ candidate: { skill } }, at): Step => {
    const step = { id: stepId(at), skill: `${skill.name}@${skill.version}`, input: templates[at] };
    if (at > 0) return after(stepId(at - 1), step);
    // The caller may pass any field of the first skill, unless the input also serves later steps.
    const isShared = input.servesLaterSteps && fieldsOf(skill.input).length > 0;
    const hasOwnValue = given === undefined && typeof step.input === 'string';
    return isShared || hasOwnValue ? step : { ...step, input: '${input}' };
  });
  if (given === undefined || isObject) return { steps, input: input.defaults() ?? given, unused };
  // An input that is not an object has no place for the values of the goal.
  const dropped = Object.values(input.defaults() ?? {}).map(String);
  return { steps, input: given, unused: [...unused, ...dropped] };
}

/** A step that uses no output of the previous one would otherwise run at the same time. */
const after = (previous: string, step: Step): Step =>
  dependenciesOf(step).includes(previous) ? step : { ...step, needs: [previous] };

const stepId = (at: number): string => `step${at + 1}`;

interface StepDraft {
  readonly at: number;
  readonly skill: SkillManifest;
  readonly fields: readonly Field[];
  readonly values: ReadonlyMap<string, Json>;
}

/** A field comes from the clause, or else from the previous step, or else from the plan's input. */
function templateOf(
  { at, skill, fields, values }: StepDraft,
  previous: SkillManifest | undefined,
  input: PlanInput,
): unknown {
  const [single] = isScalar(skill.input) ? values : [];
  if (single) return `\${${input.add(...single, at)}}`;
  const before = `steps.${stepId(at - 1)}`;
  if (previous && values.size === 0 && fitsWhole(previous.output, skill.input))
    return `\${${before}}`;
  const open = fields.filter(({ name }) => !values.has(name));
  const paths = previous && pathsInto(open, previous.output);
  const referenceFor = ({ name, isRequired }: Field): string | undefined => {
    const [value, path] = [values.get(name), paths?.get(name)];
    if (value !== undefined) return input.add(name, value, at);
    if (path !== undefined) return `${before}${path}`;
    return isRequired || input.givenNames.includes(name) ? input.read(name, at) : undefined;
  };
  return Object.fromEntries(
    fields.flatMap((field) => {
      const reference = referenceFor(field);
      return reference === undefined ? [] : [[field.name, `\${${reference}}`]];
    }),
  );
}

/** The input of a plan that is being built. Its methods return references. */
class PlanInput {
  readonly givenNames: readonly string[];
  servesLaterSteps = false;
  readonly #values: Map<string, Json>;
  readonly #read = new Set<string>();

  constructor(given: object) {
    this.#values = new Map(Object.entries(given));
    this.givenNames = Object.keys(given);
  }

  read(name: string, step: number): string {
    this.servesLaterSteps ||= step > 0;
    this.#read.add(name);
    return `input${pathOf(name)}`;
  }

  /** Adds a default under the name of its field, which gets a number if it has another meaning already. */
  add(field: string, value: Json, step: number): string {
    const isFree = (name: string): boolean =>
      this.#values.has(name) ? this.#values.get(name) === value : !this.#read.has(name);
    let name = field;
    for (let number = 2; !isFree(name); number++) name = `${field}${number}`;
    this.#values.set(name, value);
    return this.read(name, step);
  }

  defaults(): Readonly<Record<string, Json>> | undefined {
    return this.#values.size === 0 ? undefined : Object.fromEntries(this.#values);
  }
}
