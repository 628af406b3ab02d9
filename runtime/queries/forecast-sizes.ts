/** Measures how much of a run's input reaches each step of its plan. */
import type { Json, Step } from '../../contracts/index.ts';
import { referencesIn, resolveReferences, stepOf } from '../../runs/index.ts';

/** Returns a size of at least 1. */
export type Measure = (value: Json | undefined) => number;

/** The length of a value's JSON. */
export const lengthOf: Measure = (value) => JSON.stringify(value ?? null).length;

/** The number of items in a value's arrays, at any depth. */
function itemCountOf(value: Json | undefined): number {
  let count = 0;
  const left = [value];
  while (left.length > 0) {
    const next = left.pop();
    if (typeof next !== 'object' || next === null) continue;
    if (Array.isArray(next)) count += next.length;
    for (const part of Object.values(next)) left.push(part);
  }
  return Math.max(1, count);
}

/** What an unknown number of calls may follow. */
export const MEASURES: readonly Measure[] = [lengthOf, itemCountOf];

/** The output of a step is taken to be as large as all that the step has read. */
export class InputSizes {
  readonly #steps: ReadonlyMap<string, Step>;
  readonly #input: Json;
  /** The size of each reference, by measure. */
  readonly #known = new Map(MEASURES.map((measure) => [measure, new Map<string, number>()]));

  constructor(steps: readonly Step[], input: Json) {
    this.#steps = new Map(steps.map((step) => [step.id, step]));
    this.#input = input;
  }

  /** The size of all that a step reads, with each value counted once. */
  ofStep({ input, forEach }: Step, measure: Measure): number {
    return Math.max(1, this.#ofTemplate([input, forEach?.items], measure));
  }

  /** The mean length of the input of a step's calls. The text of the plan is the same in every run. */
  ofCall({ input, forEach }: Step, calls: number): number {
    const ofItems = this.#ofTemplate(forEach?.items, lengthOf);
    return Math.max(1, this.#ofTemplate(input, lengthOf) + ofItems / calls);
  }

  #ofTemplate(template: unknown, measure: Measure): number {
    const known = this.#known.get(measure);
    let total = 0;
    for (const { reference } of referencesIn(template, '')) {
      const size = known?.get(reference) ?? this.#ofReference(reference, measure);
      known?.set(reference, size);
      total += size;
    }
    return total;
  }

  #ofReference(reference: string, measure: Measure): number {
    const source = this.#steps.get(stepOf(reference) ?? '');
    if (source) return this.ofStep(source, measure);
    const resolved = resolveReferences(`\${${reference}}`, { input: this.#input, steps: {} });
    return resolved.ok ? measure(resolved.value) : 0;
  }
}
