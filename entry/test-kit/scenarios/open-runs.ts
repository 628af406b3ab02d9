/** Judges the runs that have not finished when a scenario's load has. */
import type { OpenRun } from './stage.ts';

/** A run that wakes within this time is waited for. */
const WAKES_MS = 120_000;
/** These waits can last for days in a healthy application. */
const LASTING: ReadonlySet<string> = new Set(['signal', 'approval', 'child', 'time']);

/** Returns whether the run does nothing until it gets a signal, or until much later. */
export const isAtRest = ({ state, waitsFor }: OpenRun, nowMs: number): boolean =>
  state === 'waiting' &&
  waitsFor.every(
    ({ kind, until }) =>
      LASTING.has(kind) && (until === null || Date.parse(until) > nowMs + WAKES_MS),
  );

/** Describes a run that needs an operator or a deploy to continue. */
export function whyStuck({ id, state, code, waitsFor }: OpenRun): string | undefined {
  if (state === 'paused') return `${id} is paused${code ? ` with ${code}` : ''}`;
  const wait = waitsFor.find(({ kind }) => !LASTING.has(kind));
  return wait && `${id} still waits for the ${wait.kind} ${wait.name}`;
}
