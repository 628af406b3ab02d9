/**
 * The channels behind the `notify` capability: webhooks, Slack, email and the node's log. Each has
 * a per-minute rate limit.
 */
import { createHmac } from 'node:crypto';
import {
  failure,
  type Json,
  type NotifyChannel,
  type Result,
  success,
} from '../../contracts/index.ts';
import { postJson, RateLimiter, type ServiceParts } from './endpoint.ts';
import { sendMail } from './mail.ts';
import type { Note, Notify } from './note.ts';

export interface NotifierParts extends ServiceParts {
  readonly channels: Readonly<Record<string, NotifyChannel>>;
  readonly log: (note: Note) => void;
}

const TIMEOUT_MS = 10_000;
const ANSWER_BYTES = 64 * 1024;

const nothing = (posted: Result<string>): Result<null> => (posted.ok ? success(null) : posted);
/** https://docs.slack.dev/messaging/formatting-message-text#escaping */
const escaped = (text: string): string =>
  text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');

/** Sends notifications to the channels that the operator has configured. */
export class Notifier implements Notify {
  readonly #parts: NotifierParts;
  readonly #limiters: ReadonlyMap<string, RateLimiter>;

  constructor(parts: NotifierParts) {
    this.#parts = parts;
    this.#limiters = new Map(
      Object.entries(parts.channels).map(([name, { perMinute }]) => [
        name,
        new RateLimiter(perMinute),
      ]),
    );
  }

  async send(note: Note, signal?: AbortSignal): Promise<Result<Json>> {
    const { channels, clock, log } = this.#parts;
    const service = `notify ${note.channel}`;
    const limiter = this.#limiters.get(note.channel);
    const channel = limiter && channels[note.channel];
    if (!channel) return failure('SERVICE_UNKNOWN', { service, section: 'notify' });
    const admitted = limiter.admit(service, clock.monotonicMs());
    if (!admitted.ok) return admitted;
    if ('log' in channel) {
      log(note);
      return success(null);
    }
    if ('smtp' in channel) return sendMail(channel, note, this.#parts);
    const terms = { timeoutMs: TIMEOUT_MS, maxBytes: ANSWER_BYTES, signal };
    if ('slack' in channel) {
      const url = this.#parts.secrets.find(channel.slack);
      if (!url.ok) return url;
      const body = JSON.stringify({ text: `*${escaped(note.subject)}*\n${escaped(note.text)}` });
      const endpoint = { ...channel, url: url.value.value };
      return nothing(await postJson(service, endpoint, { body, ...terms }, this.#parts));
    }
    const wallMs = Math.floor(clock.wallMs());
    const body = JSON.stringify({ ...note, at: new Date(wallMs).toISOString() });
    const headers = this.#signed(channel.sign, { id: note.id ?? '', wallMs, body });
    if (!headers.ok) return headers;
    const posted = { body, headers: headers.value, ...terms };
    return nothing(await postJson(service, channel, posted, this.#parts));
  }

  /** https://github.com/standard-webhooks/standard-webhooks/blob/main/spec/standard-webhooks.md */
  #signed(
    name: string | undefined,
    { id, wallMs, body }: { readonly id: string; readonly wallMs: number; readonly body: string },
  ): Result<Readonly<Record<string, string>>> {
    if (name === undefined) return success({ 'idempotency-key': id });
    const found = this.#parts.secrets.find(name);
    if (!found.ok) return found;
    const key = Buffer.from(found.value.value.replace(/^whsec_/, ''), 'base64');
    const seconds = String(Math.floor(wallMs / 1_000));
    const signature = createHmac('sha256', key).update(`${id}.${seconds}.${body}`).digest('base64');
    return success({
      'webhook-id': id,
      'webhook-timestamp': seconds,
      'webhook-signature': `v1,${signature}`,
    });
  }
}
