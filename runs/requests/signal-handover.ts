/** Keeps a signal-with-start from being lost to a run that ends without reading it. */
import { type Result, type RunId, success, type WorkflowStatus } from '../../contracts/index.ts';
import type { Signalled } from '../engine/run/run-args.ts';
import type { RunContext } from '../engine/run/run-context.ts';
import type { WorkflowRecord } from '../history/workflow-record.ts';
import { GENERATION_LABEL } from '../workflow/definition.ts';

export interface Handover {
  readonly next: RunId;
  readonly signals: readonly Signalled[];
  /** The names of the unread signals that the code has seen, and that stay with the run. */
  readonly kept: readonly string[];
}

/**
 * Passes such signals to the next run of the business key. The run must not end before this has
 * succeeded. Returns undefined if there are none.
 */
export function handOverUnread(
  run: RunContext,
  status: WorkflowStatus,
): Promise<Result<Handover>> | undefined {
  const { args, record } = run;
  const history = record.workflow;
  if (!history || !(GENERATION_LABEL in record.labels)) return undefined;
  if (status.ending?.kind === 'continued' && !history.cancellation) return undefined;
  // A cancellation covers the signals that came before it.
  const from = history.inputs.findIndex(({ cause }) => cause.type === 'run.cancelling') + 1;
  const unread = () => unreadStarts(history, status, from);
  if (unread().length === 0) return undefined;
  return run.durable().then(async (error) => {
    if (error) return { ok: false, error };
    let signals: readonly Signalled[] = [];
    const next = await args.keys.handOver(args, record, () => {
      signals = unread();
      return signals;
    });
    if (!next.ok) return next;
    const late = new Set(history.inputs.slice(history.activated).map(({ cause }) => cause));
    const seen = Map.groupBy(
      signals.filter((signal) => !late.has(signal)),
      ({ name }) => name,
    );
    const kept = Object.entries(status.unread ?? {}).flatMap(([name, count]) =>
      count > (seen.get(name)?.length ?? 0) ? name : [],
    );
    return success({ next: next.value, signals, kept });
  });
}

/** The code reads the signals of a name in order, so the last ones are unread. */
function unreadStarts(
  { inputs, activated }: WorkflowRecord,
  { unread = {} }: WorkflowStatus,
  from: number,
): readonly Signalled[] {
  const left = new Map(Object.entries(unread));
  const found: Signalled[] = [];
  for (const [position, { cause }] of [...inputs.entries()].slice(from).reverse()) {
    if (cause.type !== 'run.signalled' || cause.isUpdate) continue;
    if (position < activated) {
      const count = left.get(cause.name) ?? 0;
      if (count === 0) continue;
      left.set(cause.name, count - 1);
    }
    if (cause.start) found.push(cause);
  }
  return found.reverse();
}
