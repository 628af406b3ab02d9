/** Applies a workflow's flow control options before its code starts. */
import type { FlowGate } from '../../contracts/index.ts';
import type { Workflow } from '../../workflow.ts';
import { millisecondsOf, type Operations } from './context.ts';

/** A gate may be unreachable while its node fails over. */
const RETRY = { attempts: 10, minMs: 500, maxMs: 60_000 };

export const hasGates = ({ debounce, concurrency, rateLimit }: Workflow): boolean =>
  Boolean(debounce ?? concurrency ?? rateLimit);

/**
 * Waits at each gate. The rate limit comes last, so that it holds for the actual starts. A
 * continuation is not debounced, because it is no new request.
 */
export async function passGates(
  run: Operations,
  { debounce, concurrency, rateLimit, priority }: Workflow,
  { input, isContinuation }: { readonly input: unknown; readonly isContinuation: boolean },
): Promise<void> {
  const rank = typeof priority === 'function' ? priority(input) : (priority ?? 0);
  const pass = async (
    kind: FlowGate['kind'],
    keyOf: ((input: unknown) => unknown) | undefined,
    { limit, periodMs }: Pick<FlowGate, 'limit' | 'periodMs'>,
  ): Promise<void> => {
    const key = keyOf ? keyOf(input) : '';
    if (!['string', 'number', 'bigint', 'boolean'].includes(typeof key))
      throw new TypeError(`the key of ${kind} must be a string or a number, not ${typeof key}`);
    const gate: FlowGate = { kind, key: String(key), limit, periodMs, priority: rank || 0 };
    if (Number.isNaN(rank)) throw new TypeError('the priority is not a number');
    if (await run.issue('gate', kind, gate, { retry: RETRY })) return;
    run.throwIfStopped();
    await run.mailbox.next(`skein/${kind}`, false);
  };
  if (debounce && !isContinuation)
    await pass('debounce', debounce.key, { limit: 1, periodMs: millisecondsOf(debounce.for) });
  if (concurrency)
    await pass('concurrency', concurrency.key, { limit: concurrency.limit, periodMs: 0 });
  if (rateLimit) {
    const periodMs = millisecondsOf(rateLimit.per);
    await pass('rateLimit', rateLimit.key, { limit: rateLimit.limit, periodMs });
  }
}
