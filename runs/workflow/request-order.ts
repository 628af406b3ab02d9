/** Makes a workflow's requests for one run, and its changes of labels, take effect in the order of the code. */
import { canonicalJson, type Json } from '../../contracts/index.ts';
import type { RunRecord } from '../history/run-record.ts';
import type { Command } from './guest-output.ts';

interface Place {
  /** The commands of one queue execute one at a time. */
  readonly queue: string | undefined;
  /** The step of the child that the command addresses. */
  readonly child: string | undefined;
}

/** Returns a field of a value that has not been validated. */
export const fieldOf = (value: Json | undefined, name: string): Json | undefined =>
  typeof value === 'object' && value !== null ? (value as Record<string, Json>)[name] : undefined;

/** Returns the step of the child that a request addresses, if it addresses one. */
export function childStepOf(request: Json, { workflow }: RunRecord): string | undefined {
  const wanted = fieldOf(fieldOf(request, 'run'), 'child');
  if (wanted === undefined) return undefined;
  for (const [step, { seq, via }] of workflow?.commands ?? [])
    if (seq === wanted) return via === 'workflow' ? step : undefined;
  return undefined;
}

function queueOf({ kind, target, input }: Command): string | undefined {
  if (kind === 'labels') return kind;
  if (target === 'runs.publish') return canonicalJson({ event: fieldOf(input, 'name') ?? null });
  const key = fieldOf(fieldOf(input, 'options'), 'key');
  const address =
    key === undefined
      ? fieldOf(input, 'run')
      : { workflow: fieldOf(input, 'workflow') ?? null, key };
  return address === undefined ? undefined : canonicalJson(address);
}

export class RequestOrder {
  readonly #record: RunRecord;
  readonly #places = new WeakMap<Command, Place>();
  /** The step that has started last in each queue. */
  readonly #latest = new Map<string, string>();

  constructor(record: RunRecord) {
    this.#record = record;
  }

  /** Returns whether a step may start now. If so, it holds its queue until it ends. */
  admit(step: string, command: Command): boolean {
    if (command.kind !== 'runs' && command.kind !== 'labels') return true;
    const { queue, child } = this.#placeOf(command);
    if (queue === undefined) return true;
    const { steps } = this.#record;
    if (steps.get(this.#latest.get(queue) ?? '')?.state === 'running') return false;
    const starting = steps.get(child ?? '');
    if (starting?.state === 'running' && !starting.called.get(0)?.hasReached) return false;
    this.#latest.set(queue, step);
    return true;
  }

  #placeOf(command: Command): Place {
    const place = this.#places.get(command) ?? {
      queue: queueOf(command),
      child: childStepOf(command.input, this.#record),
    };
    this.#places.set(command, place);
    return place;
  }
}
