/** The immediate result of a tell. */
import type { SkeinError } from '../contracts/index.ts';

/**
 * The result of `tell`. `accepted` means that the message was queued, not that it was processed.
 * `blocked` means that it is parked until the mailbox has space. `refused` means that it will not
 * be delivered.
 */
export type SendResult =
  | { readonly kind: 'accepted' }
  | { readonly kind: 'blocked'; readonly admitted: Promise<void> }
  | { readonly kind: 'refused'; readonly error: SkeinError };

export const ACCEPTED: SendResult = { kind: 'accepted' };
