/** The interface through which the `notify` capability reaches its channels. */

import type { MailAttachment } from '../../contracts/authoring/skill/index.ts';
import type { Json, Result, TenantId, TraceHeaders } from '../../contracts/index.ts';

export const bytesOf = ({ text, data = '' }: MailAttachment): Buffer =>
  text === undefined ? Buffer.from(data, 'base64') : Buffer.from(text);

/** A notification from a skill to a channel. */
export interface Note {
  readonly channel: string;
  readonly subject: string;
  readonly text: string;
  readonly to?: readonly string[];
  readonly cc?: readonly string[];
  readonly bcc?: readonly string[];
  readonly replyTo?: readonly string[];
  readonly html?: string;
  readonly attachments?: readonly MailAttachment[];
  readonly tenant: TenantId;
  readonly skill: string;
  /** Stays the same across retries, so that receivers can deduplicate. */
  readonly id?: string;
  /** The W3C Trace Context headers to send with the request. */
  readonly traceHeaders?: TraceHeaders | undefined;
}

/** Sends notifications to named channels. */
export interface Notify {
  /**
   * Resolves with null once the channel accepts the note. Fails with SERVICE_UNKNOWN, SERVICE_BUSY,
   * CAPABILITY_DENIED or an error of `postJson`. Never rejects.
   */
  readonly send: (note: Note, signal?: AbortSignal) => Promise<Result<Json>>;
  /** Fails as `send` would if the channel's configuration rules the note out. Sends nothing. */
  readonly check?: (note: Note) => Promise<Result<Json>>;
}
