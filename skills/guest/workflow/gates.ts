/** Tells the node which flow control gates a run must pass. The node then admits the run. */

import type { Workflow } from '../../../contracts/authoring/workflow/index.ts';
import type { FlowGate, WorkflowEnding } from '../../../contracts/index.ts';
import { millisecondsOf } from './durations.ts';
import { invalidInput, type Validated } from './errors.ts';
import type { Operations } from './operations.ts';

export const hasGates = ({ debounce, concurrency, rateLimit }: Workflow): boolean =>
  Boolean(debounce ?? concurrency ?? rateLimit);

/** Returns the gates in their order. The rate limit comes last, so that it holds for the actual starts. */
function gatesOf(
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

/** Does the work of a probe. */
export async function issueGates(
  run: Operations,
  definition: Workflow,
  given: unknown,
  { isContinuation = false }: { readonly isContinuation?: boolean },
): Promise<WorkflowEnding> {
  if (hasGates(definition)) {
    const validate = async () => definition.input?.['~standard'].validate(given);
    // A schema that makes calls throws in a probe. It then checks the input once the run is admitted.
    const validated = (await validate().catch(() => undefined)) ?? { value: given };
    const { value: input, issues } = validated as Validated;
    if (issues?.[0]) return invalidInput(issues[0]);
    for (const gate of gatesOf(definition, { input, isContinuation }))
      void run.issue('gate', gate.kind, gate);
  }
  return { kind: 'value', value: null };
}

/** Follows the gates in a history that began with the runtime of data format 4, whatever the options are now. */
export async function replayGates(run: Operations, kinds: readonly string[]): Promise<void> {
  for (const kind of kinds) {
    if (await run.issue('gate', kind, null)) continue;
    run.throwIfStopped();
    await run.mailbox.next(`skein/${kind}`, {});
  }
}
