/** Adds what a workflow's own code emits to the stream of its run. */
import { type EmittedItems, type Json, type Result, success } from '../../contracts/index.ts';
import type { RunContext } from '../engine/run/run-context.ts';
import type { WorkflowRecord } from '../history/workflow-record.ts';
import { readItems } from './guest-output.ts';

/** Records the items that the history lacks. Fails with SKILL_OUTPUT_INVALID or WORKFLOW_LIMIT_EXCEEDED. */
export function recordItems(run: RunContext, emitted: readonly EmittedItems[]): Result<void> {
  const history = run.record.workflow as WorkflowRecord;
  const next = () => ({ sequence: run.stream.next(), atMs: run.nowMs });
  if (history.voidFrom !== undefined)
    run.emit({ type: 'stream.abandoned', ...next(), from: history.voidFrom });
  for (const [input, lists] of Map.groupBy(emitted, ([position]) => position)) {
    if (input < history.emitsFrom || input >= history.activated) continue;
    const json = `[${lists.map(([, list]) => list).join(',')}]`;
    const all = readItems(json, run.args.workflow ?? '');
    if (!all.ok) return all;
    const items: Json[] = all.value.slice(history.inputs[input]?.items?.count ?? 0);
    if (items.length === 0) continue;
    const error = run.stream.refusalOf(json.length);
    if (error) return { ok: false, error };
    const place = { ...next(), count: items.length, input };
    run.emit({ type: 'stream.emitted', ...place, items: run.log.store(items) });
  }
  return success(undefined);
}
