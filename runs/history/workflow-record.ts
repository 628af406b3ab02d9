/**
 * The part of a run's state that only workflow code has: the commands that it has issued, and its
 * inputs in the one order in which it receives them.
 */
import { type Behaviour, FIRST_BEHAVIOUR, type SkeinError } from '../../contracts/index.ts';
import type { StoredValue } from '../../store/index.ts';
import type { RunEvent, RunStarted } from './events.ts';
import type {
  CommandRoute,
  InheritedIdentity,
  RecordedCommand,
  WorkflowEvent,
} from './workflow-events.ts';

export type { CommandRoute, InheritedIdentity, RecordedCommand };

/** One input of the code. */
export interface InputRecord {
  readonly cause:
    | { readonly type: 'run.started' }
    | Extract<
        RunEvent,
        { readonly type: 'step.succeeded' | 'step.failed' | 'run.signalled' | 'run.cancelling' }
      >;
  /** The code's clock at the input, once it has been activated. */
  nowMs: number;
  /** The number of commands that had been recorded by then. */
  commands: number;
}

export interface WorkflowRecord {
  readonly behaviour: Behaviour;
  readonly inherited: InheritedIdentity | undefined;
  /** The commands by step ID, in the order of their `seq`, which counts from 1. */
  readonly commands: Map<string, RecordedCommand & { readonly seq: number }>;
  /** The latest source line at each position that has issued a command. */
  readonly lines: Map<string, string>;
  inputs: InputRecord[];
  /** The number of inputs that the code has been given. */
  activated: number;
  /** The number of inputs after which the code last waited. */
  waited: number;
  patches: readonly string[];
  readonly warnings: Set<string>;
  signals: number;
  /** The signals that the code waits for. Undefined unless it is known to have handled its inputs. */
  awaited: readonly string[] | undefined;
  /** The names of the signals that the code is known to have received but not consumed. */
  unread: readonly string[];
  tools: StoredValue | undefined;
  cancellation: SkeinError | undefined;
  continued: Extract<WorkflowEvent, { readonly type: 'workflow.continued' }> | undefined;
}

const inputOf = (cause: InputRecord['cause']): InputRecord => ({
  cause,
  nowMs: 0,
  commands: Number.POSITIVE_INFINITY,
});

export const newWorkflowRecord = ({
  behaviour = FIRST_BEHAVIOUR,
  inherited,
}: Pick<RunStarted, 'behaviour' | 'inherited'> = {}): WorkflowRecord => ({
  behaviour,
  inherited,
  commands: new Map(),
  lines: new Map(),
  inputs: [inputOf({ type: 'run.started' })],
  activated: 0,
  waited: 0,
  patches: [],
  warnings: new Set(),
  signals: 0,
  awaited: undefined,
  unread: [],
  tools: undefined,
  cancellation: undefined,
  continued: undefined,
});

/** Returns what the code learns of a message beyond its name and value. */
export const deliveryOf = ({
  isUpdate,
  idempotency,
  start,
}: Extract<RunEvent, { type: 'run.signalled' }>): {
  readonly update?: string;
  readonly startsRun?: true;
} => ({
  ...(isUpdate && idempotency && { update: idempotency.key }),
  ...(start && { startsRun: true }),
});

function addCommand(
  { commands, lines }: WorkflowRecord,
  step: string,
  command: RecordedCommand,
): void {
  const { at = '', line = lines.get(at) } = command;
  if (line !== undefined) lines.set(at, line);
  commands.set(step, { ...command, ...(line !== undefined && { line }), seq: commands.size + 1 });
}

/** Applies one event of any type. */
export function applyToWorkflow(record: WorkflowRecord, event: RunEvent): void {
  const { commands, inputs } = record;
  switch (event.type) {
    case 'step.started':
      if (event.command) addCommand(record, event.step, event.command);
      return;
    case 'run.cancelling':
      if (!record.cancellation) inputs.push(inputOf(event));
      record.cancellation ??= event.error;
      return;
    case 'run.signalled':
      record.signals++;
      return void inputs.push(inputOf(event));
    case 'step.succeeded':
    case 'step.failed':
      if (commands.get(event.step)?.via !== 'reply') inputs.push(inputOf(event));
      return;
    case 'workflow.activated':
      for (const input of inputs.slice(record.activated, event.inputs))
        Object.assign(input, { nowMs: event.nowMs, commands: commands.size });
      record.activated = event.inputs;
      record.tools ??= event.tools;
      record.unread = [];
      record.awaited = undefined;
      return;
    case 'workflow.waiting':
      record.awaited = event.signals;
      record.unread = event.unread ?? [];
      record.waited = record.activated;
      return;
    case 'workflow.patched':
      record.patches = [...record.patches, ...event.patches];
      return;
    case 'workflow.warned':
      return void record.warnings.add(event.message);
    case 'workflow.routed': {
      const command = commands.get(event.step);
      if (command) commands.set(event.step, { ...command, via: event.via });
      return;
    }
    case 'workflow.continued':
      record.continued = event;
      return;
    case 'run.upgraded':
      for (const step of event.dropped ?? []) commands.delete(step);
      for (const input of inputs.slice(0, record.activated))
        input.commands = Math.min(input.commands, commands.size);
      record.awaited = undefined;
      return;
    default:
  }
}

/** Returns the number of inputs after which the code issued no further command. */
export const actedLength = ({ inputs, commands }: WorkflowRecord): number =>
  inputs.findLastIndex((input) => input.commands < commands.size) + 1;

/** Returns the number of inputs whose commands and patch markers are known to be recorded. */
export const handledLength = (record: WorkflowRecord): number =>
  Math.max(record.waited, actedLength(record));

export const settledLength = (record: WorkflowRecord): number => Math.max(1, actedLength(record));

/** Returns whether the code has issued commands since the failure that ended its run, which may rule out a retry. */
export const isPastFailure = (
  record: WorkflowRecord,
  outcome: { readonly ok: boolean; readonly step?: string } | undefined,
): boolean =>
  record.inputs
    .slice(0, settledLength(record))
    .some(({ cause }) => 'step' in cause && cause.step === outcome?.step);

/** Returns whether an input is of a kind that a retry takes back. */
export const isSetback = ({ type }: InputRecord['cause']): boolean =>
  type === 'step.failed' || type === 'run.cancelling';

/** Takes back the inputs that a `run.retried` event names, and returns the steps that are open again. */
export function rewind(
  record: WorkflowRecord,
  {
    withdrawn,
    failedStep,
  }: { readonly withdrawn?: readonly number[]; readonly failedStep?: string },
): Set<string> {
  const reopened = new Set<string>();
  const settled = settledLength(record);
  const listed = withdrawn && new Set(withdrawn);
  const hasEndedRun = (cause: InputRecord['cause']): boolean =>
    cause.type === 'step.failed'
      ? cause.step === failedStep || cause.error.code === 'RUN_CANCELLED'
      : isSetback(cause);
  let kept = settled;
  record.inputs = record.inputs.flatMap((input, at) => {
    const { cause } = input;
    const isTakenBack = listed?.has(at) ?? (at >= settled && hasEndedRun(cause));
    if (!isTakenBack) return at < settled ? input : inputOf(cause);
    if (at < settled) kept--;
    if ('step' in cause) reopened.add(cause.step);
    else record.cancellation = undefined;
    return [];
  });
  record.activated = Math.min(record.activated, kept);
  record.waited = Math.min(record.waited, kept);
  record.awaited = undefined;
  return reopened;
}
