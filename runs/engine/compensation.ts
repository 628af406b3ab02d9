/**
 * What a run that failed, or was cancelled, does before it is over: steps with `undo` that were done are taken back, the last to begin first. That is a plan
 * of its own, worked out from the record, so that another life of the run goes on with it.
 */
import { type Json, type Plan, type Retry, type Step, skeinError } from '../../contracts/index.ts';
import type { RunFailure } from '../history/events.ts';
import type { CallRecord, RunRecord } from '../history/run-record.ts';
import { resolveReferences } from '../plan/references.ts';
import type { PastValues, RunDefinition } from './run-args.ts';
import { itemsOf, readsFiles } from './step-items.ts';

/** Of the step that takes another back. No step of a plan is called like that. */
export const undoName = (step: string): string => `undo:${step}`;
/** Whether a step takes another back. */
export const isUndo = (step: string): boolean => step.startsWith(undoName(''));

/** Nobody wants it left half done. */
const RETRY: Retry = { attempts: 5, minMs: 500, maxMs: 30_000 };
/** Somebody has stopped all that skills do: nothing is taken back either. */
const STOPPED = 'HALTED';

type Done = Pick<RunRecord, 'failed' | 'undoing' | 'steps'>;

const isDone = ({ state }: CallRecord): boolean => state === 'done';
/** It has failed after it had reached outside: nobody knows what is left of it there. */
const isUnsure = ({ state, hasReached }: CallRecord): boolean =>
  state === 'failed' && hasReached !== false;
/** It may have done something outside, and will say so when it is made again. */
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
        (call) => is(call) || (undo.always === true && isUnsure(call)),
      ),
  );

/** Whether a run that takes back what it did has to learn first what that is: then its plan has the steps that are to be taken back. */
export const findsOut = (
  { steps }: Pick<Plan, 'steps'>,
  { undoing }: Pick<Done, 'undoing'>,
): boolean => undoing !== undefined && !steps.some(({ id }) => isUndo(id));

/** Why a run whose plan is done is not over: there is something to take back. */
export function toUndo(plan: Pick<Plan, 'steps'>, record: Done): RunFailure | undefined {
  const { failed, undoing } = record;
  if (undoing) return findsOut(plan, record) ? undoing : undefined;
  if (!failed || failed.error.code === STOPPED) return undefined;
  const isLeft = stepsWith(plan, record, (call) => isDone(call) || isOpen(call)).length > 0;
  return isLeft ? failed : undefined;
}

/** Somebody cancels it once more, while it takes back what it did. */
export const isVain = (
  { undoing }: Pick<Done, 'undoing'>,
  failed: RunFailure | undefined,
): boolean =>
  undoing !== undefined && failed?.step === undefined && failed?.error.code === 'RUN_CANCELLED';

/** Why a run that is over has failed. */
export function endOf({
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

/** What is left of a run that takes back what it did: another plan, with what it needs to know as its input. */
export function undoOf<Run extends Pick<RunDefinition, 'plan' | 'input'>>(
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
    // Whatever decided about them has decided.
    const again = plan.steps.flatMap(({ when: _, ...step }) =>
      open.some(({ id }) => id === step.id) || isKnown(step) ? [step] : [],
    );
    return { ...definition, plan: { ...plan, steps: again } };
  }
  const given: Record<string, readonly Json[]> = {};
  const steps: Step[] = [];
  const outputs = outputsOf(plan, past);
  // In the order in which they began.
  for (const id of [...record.steps.keys()].reverse()) {
    const step = plan.steps.find((each) => each.id === id);
    if (!step?.undo) continue;
    const scope = { input, steps: outputs };
    const items = readsFiles(step) ? undefined : itemsOf({ ...step, when: undefined }, scope);
    const inputs: Json[] = [];
    let missing: string | undefined;
    const done = values.get(id) ?? new Map<number, Json>();
    const unsure = [...(record.steps.get(id)?.called ?? [])].flatMap(([call, made]) =>
      step.undo?.always && isUnsure(made) ? [[call, null] as const] : [],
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
      // It fails of what it lacks, and its skill is not called with less.
      ...(missing === undefined
        ? { forEach: { items: `\${input["${id}"]}` }, input: '${item}' }
        : { input: `\${${missing}}` }),
    });
  }
  const { plan: title, budget, grants, labels } = plan;
  return { ...definition, input: given, plan: { plan: title, budget, grants, labels, steps } };
}

/** Of each step what it gave, as references of the plan find it. */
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

/** By the values of its calls. */
export function outputOfStep(
  { forEach }: Step,
  calls: number,
  values: ReadonlyMap<number, Json> = new Map(),
): Json {
  if (forEach) return Array.from({ length: calls }, (_, at) => values.get(at) ?? null);
  // Of one with tools the last word counts.
  return values.get(Math.max(0, ...values.keys())) ?? null;
}
