/** The dependency graph of a plan's steps. */
import type { Step } from '../../contracts/index.ts';
import { referencesOf } from './conditions.ts';
import { referencesIn, stepOf } from './references.ts';

/**
 * Returns the steps that must finish before `step`: those in its `needs` and those that it
 * references.
 */
export function dependenciesOf(step: Step): readonly string[] {
  const templates = [step.input, step.forEach?.items, step.tools];
  const references = templates.flatMap((template) => [...referencesIn(template, '')]);
  const conditionReferences = step.when === undefined ? [] : referencesOf(step.when);
  const referred = [...references.map(({ reference }) => reference), ...conditionReferences].map(
    stepOf,
  );
  return [...new Set([...(step.needs ?? []), ...referred.filter((id) => id !== undefined)])];
}

/**
 * Returns the steps that can never start: those in a cycle, and their dependents. Removes steps
 * whose needs are met until none is left.
 */
export function stepsBlockedByCycle(steps: readonly Step[]): readonly string[] {
  const needs = new Map(steps.map((step) => [step.id, new Set(dependenciesOf(step))]));
  const neededBy = new Map([...needs.keys()].map((id) => [id, [] as string[]]));
  for (const [id, of] of needs) for (const need of of) neededBy.get(need)?.push(id);
  const free = [...needs].flatMap(([id, of]) => (of.size === 0 ? [id] : []));
  for (let id = free.pop(); id !== undefined; id = free.pop()) {
    needs.delete(id);
    for (const next of neededBy.get(id) ?? []) {
      const of = needs.get(next);
      if (of?.delete(id) && of.size === 0) free.push(next);
    }
  }
  return [...needs.keys()];
}

/** Tracks the steps that have not started, and which of them are ready. */
export class WaitingSteps {
  readonly #waiting = new Map<string, { readonly step: Step; readonly needs: Set<string> }>();
  readonly #neededBy = new Map<string, string[]>();
  readonly #ready: Step[] = [];

  constructor(steps: readonly Step[]) {
    for (const step of steps) {
      const needs = new Set(dependenciesOf(step));
      this.#waiting.set(step.id, { step, needs });
      if (needs.size === 0) this.#ready.push(step);
      for (const need of needs)
        this.#neededBy.set(need, [...(this.#neededBy.get(need) ?? []), step.id]);
    }
  }

  get ids(): readonly string[] {
    return [...this.#waiting.keys()];
  }

  /** Removes and returns the next step whose dependencies are met. */
  take(): Step | undefined {
    let step = this.#ready.shift();
    while (step && !this.#waiting.delete(step.id)) step = this.#ready.shift();
    return step;
  }

  /** Marks a step as finished, which may make its dependents ready. */
  done(id: string): void {
    this.#waiting.delete(id);
    for (const next of this.#neededBy.get(id) ?? []) {
      const waiting = this.#waiting.get(next);
      if (waiting?.needs.delete(id) && waiting.needs.size === 0) this.#ready.push(waiting.step);
    }
  }
}
