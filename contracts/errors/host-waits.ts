/** The error that stops a call at a request for which its host has no room. The call's code never sees it. */
import { describeCallWait, type WaitReason } from '../runs/call-limits.ts';
import { outageBeforeEffect } from './outages.ts';
import type { SkeinError } from './outcome.ts';

/** A request that waits for the limits of its host. */
export interface HostWait {
  readonly host: string;
  readonly reason: WaitReason;
  /** Identifies the call to the limiter. */
  readonly call: string;
  /** A digest of the request. */
  readonly request: string;
}

/** It is an outage, so that a node of an earlier release resumes the call too. */
export function hostWaitError(hostWait: HostWait): SkeinError {
  const message = `the request is waiting ${describeCallWait(hostWait.host, hostWait.reason)}`;
  const { error } = outageBeforeEffect(message);
  return { ...error, message, details: { ...error.details, hostWait } } as SkeinError;
}

/** Returns the wait that an error of `hostWaitError` describes. */
export const hostWaitIn = (error: SkeinError | undefined): HostWait | undefined =>
  (error?.details as { readonly hostWait?: HostWait } | undefined)?.hostWait;
