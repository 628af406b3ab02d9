/**
 * The part of a run's state that only workflow code has: the commands that it has issued, and its
 * inputs in the one order in which it receives them.
 */
import { FIRST_BEHAVIOUR, stepOfNotice } from '../../contracts/index.ts';
import type { RunEvent, RunStarted } from './events.ts';
import type { CommandRoute, InheritedIdentity, RecordedCommand } from './workflow-events.ts';
import type { InputRecord, WorkflowRecord } from './workflow-state.ts';
import { noteItems, rewindResponse, voidItems } from './workflow-stream.ts';

export type { CommandRoute, InheritedIdentity, InputRecord, RecordedCommand, WorkflowRecord };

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
  eventNotices: [],
  eventCursors: undefined,
  awaited: undefined,
  unread: [],
  emitsFrom: 0,
  voidFrom: undefined,
  received: new Set(),
  parts: 0,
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
    case 'run.signalled': {
      const notified = stepOfNotice(event);
      if (notified !== undefined) return void record.eventNotices.push(notified);
      record.signals++;
      return void inputs.push(inputOf(event));
    }
    case 'workflow.listening':
      record.eventCursors = event.cursors;
      return;
    case 'step.succeeded':
    case 'step.failed':
      if (commands.get(event.step)?.via !== 'reply') inputs.push(inputOf(event));
      return;
    case 'workflow.received':
      record.received.add(event.request);
      record.parts++;
      return void inputs.push(inputOf(event));
    case 'workflow.rewound':
      return rewindResponse(record, event);
    case 'stream.emitted':
      return noteItems(record, event);
    case 'stream.abandoned':
      if (event.step === undefined) record.voidFrom = undefined;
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
      record.emitsFrom = Math.max(record.emitsFrom, handledLength(record));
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
  const isTakenBack = ({ cause }: InputRecord, at: number): boolean =>
    listed?.has(at) ?? (at >= settled && hasEndedRun(cause));
  const first = record.inputs.findIndex(isTakenBack);
  if (first >= 0) voidItems(record, first);
  let kept = settled;
  record.inputs = record.inputs.flatMap((input, at) => {
    const { cause, items } = input;
    if (!isTakenBack(input, at)) return at < settled ? input : { ...inputOf(cause), items };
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
