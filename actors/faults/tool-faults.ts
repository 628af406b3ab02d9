/** Applies the call faults to one attempt of a tool, whether it is embedded or a replica serves it. */
import { failure, type Json, type Result } from '../../contracts/index.ts';
import {
  CANCELLED,
  type LocalCall,
  missedHeartbeat,
  threw,
  timedOut,
} from '../workflow/tool-messages.ts';
import { type ApplicationFaults, INJECTED_FAILURE, INJECTED_LOSS } from './application-faults.ts';

type Execute = (call: LocalCall) => Promise<Result<Json>>;

/** Executes an attempt that the policy has allowed, subject to the active faults. */
export const withToolFaults = (
  faults: ApplicationFaults | undefined,
  tool: string,
  call: LocalCall,
  execute: Execute,
): Promise<Result<Json>> =>
  faults?.active.length ? executeWithFaults(faults, tool, call, execute) : execute(call);

async function executeWithFaults(
  faults: ApplicationFaults,
  tool: string,
  call: LocalCall,
  execute: Execute,
): Promise<Result<Json>> {
  const { tenant, runId, abort, heartbeatTimeoutMs = Infinity } = call;
  const { clock } = faults.ports;
  const work = { tool, tenant, workflow: call.workflow ?? call.caller.manifest.name };
  const attempt = `${call.task}/${call.attempt}`;
  const subject = { subject: tool, runId };
  const endMs = clock.monotonicMs() + call.timeoutMs;
  const leftMs = (): number => Math.max(0, Math.ceil(endMs - clock.monotonicMs()));

  const hanging = faults.draw('hanging-calls', work, attempt);
  if (faults.hit(hanging, subject)) {
    const limitMs = Math.min(call.timeoutMs, heartbeatTimeoutMs);
    const end = await faults.untilEnded(hanging, limitMs, abort.signal);
    if (end === 'aborted') return CANCELLED;
    if (end === 'late')
      return limitMs < call.timeoutMs ? missedHeartbeat(tool, call) : timedOut(tool, call);
  }
  if (faults.hit(faults.draw('failing-calls', work, attempt), subject))
    return threw(tool, new Error(INJECTED_FAILURE), call, { owner: undefined, stack: undefined });

  const result = await execute(hanging.length > 0 ? { ...call, timeoutMs: leftMs() } : call);
  if (!result.ok && result.error.code !== 'TOOL_THREW') return result;

  // The tool has taken effect, so after a cancellation its answer still counts.
  const slow = faults.draw('slow-calls', work, attempt);
  if (faults.hit(slow, subject) && !(await faults.delay(slow, leftMs(), abort.signal)))
    return timedOut(tool, call);
  if (call.isLastChance || !faults.hit(faults.draw('lost-answers', work, attempt), subject))
    return result;
  const { error } = failure('THREAD_LOST', { thread: tool, reason: INJECTED_LOSS });
  return { ok: false, error: { ...error, message: INJECTED_LOSS } };
}
