/** The part of a recording that only workflow code has: its steps, and its inputs in their order. */
import Type from 'typebox';
import {
  type Behaviour,
  FIRST_BEHAVIOUR,
  type Json,
  type Result,
  type SkeinError,
  success,
} from '../../contracts/index.ts';
import { type JournalReader, loadValue } from '../../store/index.ts';
import { plainInput } from '../workflow/call-targets.ts';
import { codeKeyOf, skillKeyOf } from '../workflow/definition.ts';
import type { Command } from '../workflow/guest-output.ts';
import type { LoadedRun } from './load-run.ts';
import type {
  CommandRoute,
  InheritedIdentity,
  InputRecord,
  WorkflowRecord,
} from './workflow-record.ts';
import { deliveryOf, handledLength } from './workflow-record.ts';

/** One call, child or timer of a workflow. */
export interface RecordedStep {
  readonly step: string;
  readonly via: CommandRoute;
  readonly target: string;
  readonly digest: string;
  /** In the form of `encodeValue`. A timer's input is its deadline. */
  readonly input: Json;
  /** Null if the step has not ended. */
  readonly result: Result<Json> | null;
}

/** What a workflow's code has received, at which value of its clock. */
export type RecordedInput = { readonly nowMs: number } & (
  | { readonly kind: 'start' }
  | { readonly kind: 'result'; readonly step: string }
  | { readonly kind: 'part'; readonly step: string; readonly value: Json }
  | {
      readonly kind: 'signal';
      readonly name: string;
      readonly value: Json;
      readonly update?: string;
      readonly startsRun?: true;
    }
  | { readonly kind: 'cancel'; readonly error: SkeinError }
);

/** What is needed to replay the code of a workflow. */
export interface RecordedWorkflow {
  readonly name: string;
  /** The index in `skills` of the code that the run used last. */
  readonly code: number;
  readonly behaviour?: Behaviour;
  readonly inherited?: InheritedIdentity;
  readonly patches?: readonly string[];
  /** The number of inputs within which any other patch marker is new to the run. Default: all. */
  readonly handled?: number;
  readonly steps: readonly RecordedStep[];
  readonly inputs: readonly RecordedInput[];
}

/** The skill of a call, by its key in the run's definition, and the call's input. */
export interface CallOrigin {
  readonly skill: string;
  readonly input: Result<Json>;
  readonly command?: Pick<RecordedStep, 'via' | 'target'>;
}

const text = Type.String();
const inputOfKind = (kind: RecordedInput['kind'], fields = {}) =>
  Type.Object({ kind: Type.Literal(kind), nowMs: Type.Number(), ...fields });
const ErrorSchema = Type.Object({ code: text, message: text });
const ResultSchema = Type.Union([
  Type.Object({ ok: Type.Literal(true), value: Type.Unknown() }),
  Type.Object({ ok: Type.Literal(false), error: ErrorSchema }),
  Type.Null(),
]);

export const RecordedWorkflowSchema = Type.Object({
  name: text,
  code: Type.Integer({ minimum: 0 }),
  behaviour: Type.Optional(
    Type.Object({
      engine: Type.Integer(),
      runtime: Type.Integer(),
      sortsKeys: Type.Optional(Type.Literal(true)),
      reusesContext: Type.Optional(Type.Literal(true)),
    }),
  ),
  inherited: Type.Optional(Type.Object({ seed: text, runId: text })),
  patches: Type.Optional(Type.Array(text)),
  handled: Type.Optional(Type.Integer({ minimum: 0 })),
  steps: Type.Array(
    Type.Object({
      step: text,
      via: text,
      target: text,
      digest: text,
      input: Type.Unknown(),
      result: ResultSchema,
    }),
  ),
  inputs: Type.Array(
    Type.Union([
      inputOfKind('start'),
      inputOfKind('result', { step: text }),
      inputOfKind('part', { step: text, value: Type.Unknown() }),
      inputOfKind('signal', { name: text, value: Type.Unknown(), update: Type.Optional(text) }),
      inputOfKind('cancel', { error: ErrorSchema }),
    ]),
  ),
});

/** Reads the steps and inputs of a workflow's run. Fails as the journal does. */
export async function readWorkflow(
  { definition, past }: LoadedRun,
  history: WorkflowRecord,
  journal: JournalReader,
): Promise<Result<Omit<RecordedWorkflow, 'code'>>> {
  const results = new Map<string, Result<Json>>();
  const inputs: RecordedInput[] = [];
  for (const [position, { cause, nowMs }] of history.inputs.entries()) {
    if (cause.type === 'step.failed') results.set(cause.step, { ok: false, error: cause.error });
    if (cause.type === 'step.succeeded')
      results.set(cause.step, success(past.values.get(cause.step)?.get(0) ?? null));
    if (position >= history.activated) continue;
    const input = await inputOf(cause, nowMs, journal);
    if (!input.ok) return input;
    inputs.push(input.value);
  }
  const steps: RecordedStep[] = [];
  for (const [step, { via, target, digest, stored }] of history.commands) {
    const command = await loadValue(stored, journal);
    if (!command.ok) return command;
    const { input, options } = command.value as unknown as Command;
    if (via === 'reply') results.set(step, options as unknown as Result<Json>);
    steps.push({ step, via, target, digest, input, result: results.get(step) ?? null });
  }
  const { behaviour, inherited, patches } = history;
  return success({
    name: definition.workflow ?? '',
    // A run receipt hashes the recording, so that of an older run gains no field.
    ...(behaviour !== FIRST_BEHAVIOUR && { behaviour }),
    ...(patches.length > 0 && { patches }),
    ...(!past.record.outcome && { handled: handledLength(history) }),
    ...(inherited && { inherited }),
    steps,
    inputs,
  });
}

async function inputOf(
  cause: InputRecord['cause'],
  nowMs: number,
  journal: JournalReader,
): Promise<Result<RecordedInput>> {
  if (cause.type === 'run.started') return success({ kind: 'start', nowMs });
  if (cause.type === 'run.cancelling')
    return success({ kind: 'cancel', nowMs, error: cause.error });
  if (cause.type === 'workflow.received') {
    const part = await loadValue(cause.part, journal);
    return part.ok
      ? success({ kind: 'part', nowMs, step: cause.request, value: part.value })
      : part;
  }
  if (cause.type !== 'run.signalled') return success({ kind: 'result', nowMs, step: cause.step });
  const value = await loadValue(cause.value, journal);
  return value.ok
    ? success({ kind: 'signal', nowMs, name: cause.name, value: value.value, ...deliveryOf(cause) })
    : value;
}

/** Returns a function that finds the skill and the input of a step's call. */
export function originsIn(
  steps: readonly RecordedStep[],
  { definition }: LoadedRun,
): (step: string) => CallOrigin | undefined {
  const byId = new Map(steps.map((step) => [step.step, step]));
  return (id) => {
    const step = byId.get(id);
    if (!step) return undefined;
    const { via, target } = step;
    if (via === 'skill') return { skill: skillKeyOf(definition, target), input: plainInput(step) };
    const own = { skill: codeKeyOf(definition), command: { via, target } };
    if (via !== 'host') return { ...own, input: success(step.input) };
    // A host call is replayed as a skill call of the workflow's own package.
    const args = plainInput(step);
    return { ...own, input: args.ok ? success({ name: target, args: args.value }) : args };
  };
}
