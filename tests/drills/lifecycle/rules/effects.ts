/** Each step of a workflow takes effect exactly once. */
import { type History, nameOf } from '../history.ts';
import { stepsOf } from '../scenario.ts';

const IDEMPOTENT = ['record', 'ship'];
const MAY_MAKE_NO_CALL = ['sleep', 'abort', 'timeout', 'patch'];

export function* noEffectRepeats({ calls }: History) {
  const effects = calls.filter(({ hasEffect }) => hasEffect);
  for (const [path, same] of Map.groupBy(effects, (call) => call.path)) {
    const [{ tool }] = same;
    const keys = new Set(same.map(({ idempotencyKey }) => idempotencyKey));
    const count = IDEMPOTENT.includes(tool) ? keys.size : same.length;
    if (count > 1) yield `${tool} at ${path} took effect ${count} times`;
  }
}

export function* noStepIsSkipped(history: History) {
  for (const report of history.runs.filter(({ run }) => run.state === 'succeeded')) {
    for (const [path, { kind }] of stepsOf(report.input)) {
      const isDone =
        kind === 'child'
          ? history.latest(path)?.run.state === 'succeeded'
          : MAY_MAKE_NO_CALL.includes(kind) ||
            history.calls.some((call) => call.path === path && call.hasEffect);
      if (!isDone) yield `${nameOf(report)} succeeded without its ${kind} at ${path}`;
    }
  }
}
