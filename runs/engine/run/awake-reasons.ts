/** Every reason for which a run keeps its actor at the end of a turn. Without one, it stops. */

/** The parts of a run that may have work in memory. */
export interface AwakeParts {
  readonly operations: { readonly pending: number };
  readonly calls: {
    readonly hasScheduled: boolean;
    readonly awaitsPermit: boolean;
    readonly awaitsRetry: boolean;
    readonly awaitsChildStart: boolean;
  };
  readonly pacing: { readonly isQueued: boolean };
  readonly driver: { readonly awaitsTimer: boolean; readonly isCostlyToReplay: boolean };
}

/**
 * `work` would be lost without the actor, so even a draining run waits for it. A `shortWait` would end
 * before a suspension had paid off. With only a `cache`, the run counts as waiting.
 */
export type AwakeKind = 'work' | 'shortWait' | 'cache';

interface AwakeReason {
  readonly kind: AwakeKind;
  readonly applies: (parts: AwakeParts) => boolean;
}

/** The first reason that applies counts, so the strongest come first. */
const REASONS: readonly AwakeReason[] = [
  // A call, the workflow's code or a read of the journal has not answered yet.
  { kind: 'work', applies: ({ operations }) => operations.pending > 0 },
  // A call starts once the events of this turn are durable.
  { kind: 'work', applies: ({ calls }) => calls.hasScheduled },
  // A call has just begun to wait for a replica or a permit.
  { kind: 'shortWait', applies: ({ calls }) => calls.awaitsPermit },
  // The run is queued for a place.
  { kind: 'shortWait', applies: ({ pacing }) => pacing.isQueued },
  // The backoff of a call ends soon, or the history cannot restore it.
  { kind: 'shortWait', applies: ({ calls }) => calls.awaitsRetry },
  // A child that a quota has refused is tried again soon.
  { kind: 'shortWait', applies: ({ calls }) => calls.awaitsChildStart },
  // A timer of the workflow's code fires soon.
  { kind: 'cache', applies: ({ driver }) => driver.awaitsTimer },
  // The history is long, and the next input probably comes sooner than a replay would end.
  { kind: 'cache', applies: ({ driver }) => driver.isCostlyToReplay },
];

/** Returns the kind of the strongest reason that keeps a run awake, or undefined if it can stop. */
export function whyAwake(parts: AwakeParts, isDraining: boolean): AwakeKind | undefined {
  for (const { kind, applies } of REASONS) {
    if (isDraining && kind !== 'work') return undefined;
    if (applies(parts)) return kind;
  }
  return undefined;
}
