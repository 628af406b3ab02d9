/**
 * Ties a workflow's items to the inputs at which its code emitted them. A replay then emits nothing
 * twice, and taking an input back voids what followed from it.
 */
import type { RunEvent } from './events.ts';
import type { InputRecord, WorkflowRecord } from './workflow-state.ts';

export type Rewound = Extract<RunEvent, { readonly type: 'workflow.rewound' }>;

export function noteItems(
  record: WorkflowRecord,
  { input: position, sequence, count }: Extract<RunEvent, { readonly type: 'stream.emitted' }>,
): void {
  const input = record.inputs[position ?? -1];
  if (position === undefined || !input) return;
  const before = input.items ?? { sequence, count: 0 };
  input.items = { sequence: before.sequence, count: before.count + count };
  record.emitsFrom = position;
}

/** Makes the code emit anew from an input on. It changes no input, because a copy of the record may share them. */
export function voidItems(record: WorkflowRecord, from: number): void {
  const later = record.inputs.slice(from);
  record.voidFrom = later.find(({ items }) => items)?.items?.sequence ?? record.voidFrom;
  record.emitsFrom = Math.min(record.emitsFrom, from);
  record.inputs = record.inputs.slice(0, from).concat(later.map(({ items: _, ...input }) => input));
}

/** Returns whether an input is a part that a rewind takes back. */
export const isCutOff = (
  { cause }: InputRecord,
  { request, keepsHead }: Pick<Rewound, 'request' | 'keepsHead'>,
): boolean =>
  cause.type === 'workflow.received' && cause.request === request && !(keepsHead && cause.isHead);

/** Takes back the parts of a response, and the timers that the code has started since. */
export function rewindResponse(record: WorkflowRecord, event: Rewound): void {
  const first = record.inputs.findIndex((input) => isCutOff(input, event));
  if (first < 0) return;
  const dropped = new Set(event.dropped);
  const isKept = (input: InputRecord): boolean =>
    !isCutOff(input, event) && !('step' in input.cause && dropped.has(input.cause.step));
  voidItems(record, first);
  for (const step of dropped) record.commands.delete(step);
  record.activated = record.inputs.slice(0, record.activated).filter(isKept).length;
  record.waited = record.inputs.slice(0, record.waited).filter(isKept).length;
  record.inputs = record.inputs.filter(isKept);
  for (const input of record.inputs.slice(first, record.activated))
    input.commands = Math.min(input.commands, record.commands.size);
  record.awaited = undefined;
}
