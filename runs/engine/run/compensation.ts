/**
 * Compensation (the saga pattern). Before a failed or cancelled run finishes, its completed steps
 * that have `undo` are compensated in the reverse of their start order. The compensation is itself
 * a plan, derived from the event history, so it resumes after a restart.
 */
import {
  type Json,
  type Plan,
  type Retry,
  type Step,
  skeinError,
} from '../../../contracts/index.ts';
import type { RunFailure } from '../../history/events.ts';
import type { CallRecord, RunRecord } from '../../history/run-record.ts';
import { resolveReferences } from '../../plan/references.ts';
import { itemsOf, readsFiles } from '../plans/step-items.ts';
import type { PastValues, RunDefinition } from './run-args.ts';

/** Returns the ID of the step that compensates `step`. It cannot clash with a step of the plan. */
export const undoName = (step: string): string => `undo:${step}`;
/** Returns whether a step is a compensation step. */
export const isUndo = (step: string): boolean => step.startsWith(undoName(''));

/** Compensation is retried by default, so that it is not left half done. */
const RETRY: Retry = { attempts: 5, minMs: 500, maxMs: 30_000 };
/** The kill switch stops all skills, so a halted run is not compensated. */
const STOPPED = 'HALTED';

type Done = Pick<RunRecord, 'failed' | 'undoing' | 'steps'>;

const isDone = ({ state }: CallRecord): boolean => state === 'done';
/** The call failed after it may have caused a side effect, so its effect is unknown. */
const hasUnknownEffect = ({ state, hasReached }: CallRecord): boolean =>
  state === 'failed' && hasReached !== false;
/** The call may have caused a side effect, and re-executing it will reveal the result. */
const isOpen = ({ state, hasReached, forwarded }: CallRecord): boolean =>
  (state === 'running' || state === 'retrying' || (state === 'waiting' && Boolean(forwarded))) &&
  hasReached !== false;

const stepsWith = (
  { steps }: Pick<Plan, 'steps'>,
  record: Pick<Done, 'steps'>,
  is: (call: CallRecord) => boolean,
): readonly Step[] =>
  steps.filter(
    ({ id, undo }) =>
      undo &&
      [...(record.steps.get(id)?.called.values() ?? [])].some(
        (call) => is(call) || (undo.always === true && hasUnknownEffect(call)),
      ),
  );

/**
 * Returns whether a compensating run must first finish its open calls to learn what to compensate.
 * In that phase its plan still has the original steps. Afterwards it has only compensations, and may be empty.
 */
export const isResolvingOpenCalls = (
  { steps }: Pick<Plan, 'steps'>,
  { undoing }: Pick<Done, 'undoing'>,
): boolean => undoing !== undefined && steps.some(({ id }) => !isUndo(id));

/**
 * Returns the run's failure if the run cannot finish yet because there is something to compensate.
 */
export function pendingCompensation(
  plan: Pick<Plan, 'steps'>,
  record: Done,
): RunFailure | undefined {
  const { failed, undoing } = record;
  if (undoing) return isResolvingOpenCalls(plan, record) ? undoing : undefined;
  if (!failed || failed.error.code === STOPPED) return undefined;
  const isLeft = stepsWith(plan, record, (call) => isDone(call) || isOpen(call)).length > 0;
  return isLeft ? failed : undefined;
}

/** Returns whether a cancellation arrives during compensation, where it is ignored. */
export const isCancelDuringUndo = (
  { undoing }: Pick<Done, 'undoing'>,
  failed: RunFailure | undefined,
): boolean =>
  undoing !== undefined && failed?.step === undefined && failed?.error.code === 'RUN_CANCELLED';

/** Returns the failure that a finished run reports. */
export function finalFailure({
  failed,
  undoing,
}: Pick<Done, 'failed' | 'undoing'>): RunFailure | undefined {
  if (!undoing || !failed) return failed ?? undoing;
  const step = failed.step?.slice(undoName('').length) ?? '';
  const reason = failed.error.message;
  return {
    ...failed,
    error: skeinError('UNDO_FAILED', { step, reason, why: undoing.error.message }),
  };
}

/**
 * Returns the definition with which a compensating run continues: a derived plan, with the data
 * that it needs as its input.
 */
export function compensationOf<Run extends Pick<RunDefinition, 'plan' | 'input'>>(
  definition: Run,
  past: { readonly record: Pick<RunRecord, 'steps'>; readonly values: PastValues },
): Run {
  const { record, values } = past;
  const { plan, input } = definition;
  const open = stepsWith(plan, record, isOpen).filter(({ id }) =>
    [...(record.steps.get(id)?.called.values() ?? [])].some(isOpen),
  );
  if (open.length > 0) {
    const isKnown = ({ id }: Step): boolean => record.steps.get(id)?.state === 'succeeded';
    // The conditions of these steps have already been evaluated.
    const again = plan.steps.flatMap(({ when: _, ...step }) =>
      open.some(({ id }) => id === step.id) || isKnown(step) ? [step] : [],
    );
    return { ...definition, plan: { ...plan, steps: again } };
  }
  const given: Record<string, readonly Json[]> = {};
  const steps: Step[] = [];
  const outputs = outputsOf(plan, past);
  // The record lists steps in start order.
  for (const id of [...record.steps.keys()].reverse()) {
    const step = plan.steps.find((each) => each.id === id);
    if (!step?.undo) continue;
    const scope = { input, steps: outputs };
    const items = readsFiles(step) ? undefined : itemsOf({ ...step, when: undefined }, scope);
    const inputs: Json[] = [];
    let missing: string | undefined;
    const done = values.get(id) ?? new Map<number, Json>();
    const unsure = [...(record.steps.get(id)?.called ?? [])].flatMap(([call, made]) =>
      step.undo?.always && hasUnknownEffect(made) ? [[call, null] as const] : [],
    );
    for (const [call, output] of [...done, ...unsure]) {
      const own = { ...outputs, [id]: output };
      const item = items?.ok ? items.value?.[call] : undefined;
      const found = resolveReferences(step.undo.input ?? {}, {
        ...scope,
        steps: own,
        item,
        index: call,
      });
      if (found.ok) inputs.push(found.value);
      else missing ??= found.reference;
    }
    if (inputs.length === 0 && missing === undefined) continue;
    given[id] = inputs;
    const before = steps.at(-1);
    steps.push({
      id: undoName(id),
      skill: step.undo.skill,
      retry: step.undo.retry ?? RETRY,
      ...(before ? { needs: [before.id] } : {}),
      // The step fails on the missing reference instead of calling its skill with incomplete input.
      ...(missing === undefined
        ? { forEach: { items: `\${input["${id}"]}` }, input: '${item}' }
        : { input: `\${${missing}}` }),
    });
  }
  const { plan: title, budget, grants, labels } = plan;
  return { ...definition, input: given, plan: { plan: title, budget, grants, labels, steps } };
}

/** Returns the output of each step, as the plan's references see it. */
export function outputsOf(
  { steps }: Pick<Plan, 'steps'>,
  { record, values }: { readonly record: Pick<RunRecord, 'steps'>; readonly values: PastValues },
): Readonly<Record<string, Json>> {
  const outputs = steps.map((step) => {
    const { calls = 0 } = record.steps.get(step.id) ?? {};
    return [step.id, outputOfStep(step, calls, values.get(step.id))] as const;
  });
  return Object.fromEntries(outputs);
}

/** Builds a step's output from the values of its calls. */
export function outputOfStep(
  { forEach }: Step,
  calls: number,
  values: ReadonlyMap<number, Json> = new Map(),
): Json {
  if (forEach) return Array.from({ length: calls }, (_, at) => values.get(at) ?? null);
  // The output of a step with tools is the value of its last call.
  return values.get(Math.max(0, ...values.keys())) ?? null;
}
