/** Delivers the notices with which a tenant's events actor wakes the runs that wait for an event. */
import { NOTICE_SENDER, noticeSignal, type Result, success } from '../../contracts/index.ts';
import type { RunEvents, WaitNotice } from '../triggers/waits/messages.ts';
import type { RunDeliveries } from './delivery.ts';

export interface WaitNoticeParts extends Pick<RunDeliveries, 'deliver'> {
  readonly release: RunEvents['release'];
}

/** A run answers with these once it has finished or been deleted. */
const ENDED: ReadonlySet<string> = new Set(['RUN_NOT_FOUND', 'RUN_CONFLICT']);

/** Fails if the notice must be sent again. The waits of a run that has ended are released. */
export async function deliverWaitNotice(
  { run, epoch, step, traceparent, sender: { tenant } }: WaitNotice,
  { deliver, release }: WaitNoticeParts,
): Promise<Result<void>> {
  const idempotencyKey = `${run}/${epoch}/${step}`;
  const envelope = { tenant, run, by: NOTICE_SENDER, idempotencyKey };
  const callerTrace = traceparent === undefined ? undefined : { traceparent };
  const sent = await deliver(
    step === undefined
      ? { ...envelope, action: 'find' }
      : { ...envelope, action: 'signal', signal: { name: noticeSignal(step), callerTrace } },
  );
  if (!sent.ok && !ENDED.has(sent.error.code)) return sent;
  // A request for a run that has continued as new reaches its continuation.
  if (sent.ok && sent.value.runId === run && !sent.value.hasEnded) return success(undefined);
  const released = await release(tenant, { run, epoch });
  return released.ok ? success(undefined) : released;
}
