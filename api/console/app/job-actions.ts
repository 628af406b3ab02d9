/** How the console names and explains the actions of jobs. */
import type { JobAction } from 'skein/client';

interface ActionText {
  readonly verb: string;
  readonly ongoing: string;
  readonly done: string;
  readonly consequence: string;
  /** What the runs to which it does not apply have done. */
  readonly others: string;
}

export const ACTIONS: Readonly<Record<JobAction, ActionText>> = {
  retry: {
    verb: 'Retry',
    ongoing: 'Retrying',
    done: 'Retried',
    consequence:
      'Each run continues from the step that failed. Its completed steps are not repeated.',
    others: 'not failed',
  },
  cancel: {
    verb: 'Cancel',
    ongoing: 'Cancelling',
    done: 'Cancelled',
    consequence: 'Their running steps are stopped. A workflow may clean up first.',
    others: 'already finished',
  },
  pause: {
    verb: 'Pause',
    ongoing: 'Pausing',
    done: 'Paused',
    consequence: 'Their running steps finish, and no other starts until you resume them.',
    others: 'finished or been paused',
  },
  resume: {
    verb: 'Resume',
    ongoing: 'Resuming',
    done: 'Resumed',
    consequence: 'Each run continues where it was paused.',
    others: 'not been paused',
  },
  signal: {
    verb: 'Signal',
    ongoing: 'Signalling',
    done: 'Signalled',
    consequence: 'Each run receives the signal once.',
    others: 'already finished',
  },
  upgrade: {
    verb: 'Upgrade',
    ongoing: 'Upgrading',
    done: 'Upgraded',
    consequence:
      'Each run moves to the current code, unless that would not have made the same calls so far.',
    others: 'already finished',
  },
};
