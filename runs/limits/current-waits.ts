/** Tells reports what the calls of this node's runs wait for now. A suspended run has recorded only what they waited for then. */
import { hostWaitIn } from '../../contracts/index.ts';
import type { CurrentWaits } from '../history/run-report.ts';
import type { ConnectedTools } from '../tools/connected-tools.ts';
import type { CallLimiter } from './call-limiter.ts';
import { callIdOf } from './dependency.ts';

/** Returns the reasons that the queues of a node know. */
export const currentWaitsOf =
  (limiter: CallLimiter, connected: ConnectedTools): CurrentWaits =>
  ({ runId, step, call }, { isDelayed, error }) => {
    const hostWait = isDelayed ? hostWaitIn(error) : undefined;
    const limited = limiter.reasonOf(hostWait?.call ?? callIdOf(runId, step, call));
    const queued = limited ? undefined : connected.queue.find(runId, step);
    return queued ? connected.slots.whyNoSlot(queued) : limited;
  };
