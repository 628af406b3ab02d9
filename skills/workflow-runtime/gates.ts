/** Tells the node which flow control gates a run must pass. The node then admits the run. */
import type { FlowGate } from '../../contracts/index.ts';
import type { Workflow } from '../../workflow.ts';
import { millisecondsOf, type Operations } from './context.ts';

export const hasGates = ({ debounce, concurrency, rateLimit }: Workflow): boolean =>
  Boolean(debounce ?? concurrency ?? rateLimit);

/** Returns the gates in their order. The rate limit comes last, so that it holds for the actual starts. */
export function gatesOf(
  { debounce, concurrency, rateLimit, priority }: Workflow,
  { input, isContinuation }: { readonly input: unknown; readonly isContinuation: boolean },
): readonly FlowGate[] {
  const rank = typeof priority === 'function' ? priority(input) : (priority ?? 0);
  if (Number.isNaN(rank)) throw new TypeError('the priority is not a number');
  const gates: FlowGate[] = [];
  const add = (
    kind: FlowGate['kind'],
    keyOf: ((input: unknown) => unknown) | undefined,
    settings: Pick<FlowGate, 'limit' | 'periodMs' | 'maxWaitMs'>,
  ): void => {
    const key = keyOf ? keyOf(input) : '';
    if (!['string', 'number', 'bigint', 'boolean'].includes(typeof key))
      throw new TypeError(`the key of ${kind} must be a string or a number, not ${typeof key}`);
    gates.push({ kind, key: String(key), ...settings, priority: rank || 0 });
  };
  // A continuation is no new request.
  if (debounce && !isContinuation) {
    const { maxWait } = debounce;
    const longest = maxWait === undefined ? {} : { maxWaitMs: millisecondsOf(maxWait) };
    add('debounce', debounce.key, { limit: 1, periodMs: millisecondsOf(debounce.for), ...longest });
  }
  if (concurrency) add('concurrency', concurrency.key, { limit: concurrency.limit, periodMs: 0 });
  if (rateLimit) {
    const periodMs = millisecondsOf(rateLimit.per);
    add('rateLimit', rateLimit.key, { limit: rateLimit.limit, periodMs });
  }
  return gates;
}

/** Follows the gates in a history that began with the runtime of data format 4, whatever the options are now. */
export async function replayGates(run: Operations, kinds: readonly string[]): Promise<void> {
  for (const kind of kinds) {
    if (await run.issue('gate', kind, null)) continue;
    run.throwIfStopped();
    await run.mailbox.next(`skein/${kind}`, false);
  }
}
