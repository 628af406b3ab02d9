/**
 * The channels behind the `notify` capability: webhooks, Slack, email and the node's log. Each has
 * a per-minute rate limit.
 */
import { createHmac } from 'node:crypto';
import {
  failure,
  type Json,
  LIMITS,
  type NotifyChannel,
  type Result,
  success,
} from '../../contracts/index.ts';
import { postJson, RateLimiter, type ServiceParts } from './endpoint.ts';
import { Mailer } from './mail.ts';
import { recipientsOf } from './mail-message.ts';
import type { Note, Notify } from './note.ts';

export interface NotifierParts extends ServiceParts {
  readonly channels: Readonly<Record<string, NotifyChannel>>;
  readonly log: (note: Note) => void;
}

interface Route {
  readonly service: string;
  readonly channel: NotifyChannel;
  readonly limiter: RateLimiter;
}

/** Standard Webhooks recommends 15 to 30 s. */
const TIMEOUT_MS = 30_000;
/** Only the start of a response is read, for the reason of an error. The status alone decides. */
const REASON_BYTES = 64 * 1024;

function readingTheStart() {
  let bytes = 0;
  const isLastChunk = ({ length }: Uint8Array): boolean => {
    bytes += length;
    return bytes >= REASON_BYTES;
  };
  return { isLastChunk, maxBytes: LIMITS.hostCallResultBytes };
}

const nothing = (result: Result<unknown>): Result<null> => (result.ok ? success(null) : result);
/** https://docs.slack.dev/messaging/formatting-message-text#escaping */
const escaped = (text: string): string =>
  text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');

/**
 * An ID can contain an actor's key, which users choose. A full stop in it would make the signed text
 * ambiguous, and a header cannot carry every character.
 */
const headerId = (id: string): string =>
  id.replace(/[.%]|[^!-~]+/g, (text) =>
    Buffer.from(text).toString('hex').toUpperCase().replace(/../g, '%$&'),
  );

const MAIL_FIELDS = ['to', 'cc', 'bcc', 'replyTo', 'html', 'attachments'] as const;

/** Returns why a channel cannot carry the whole note. The log accepts mail, so it can replace a mail channel in development. */
function whyUnfit(channel: NotifyChannel, note: Note): string | undefined {
  if ('smtp' in channel) return undefined;
  const field = MAIL_FIELDS.find((name) => note[name]?.length);
  if (field && !('log' in channel)) return `only a mail channel takes \`${field}\``;
  const isTooLong = !('url' in channel) && note.text.length > LIMITS.chatTextLength;
  return isTooLong ? `its text may have at most ${LIMITS.chatTextLength} characters` : undefined;
}

/** Sends notifications to the channels that the operator has configured. */
export class Notifier implements Notify {
  readonly #parts: NotifierParts;
  readonly #mailer: Mailer;
  readonly #limiters: ReadonlyMap<string, RateLimiter>;

  constructor(parts: NotifierParts) {
    this.#parts = parts;
    this.#mailer = new Mailer(parts);
    this.#limiters = new Map(
      Object.entries(parts.channels).map(([name, { perMinute }]) => [
        name,
        new RateLimiter(perMinute),
      ]),
    );
  }

  async check(note: Note): Promise<Result<null>> {
    const route = this.#routeOf(note);
    if (!route.ok) return route;
    const { channel } = route.value;
    return 'smtp' in channel ? nothing(await recipientsOf(channel, note)) : success(null);
  }

  async send({ traceHeaders, ...note }: Note, signal?: AbortSignal): Promise<Result<Json>> {
    const { clock, log } = this.#parts;
    const route = this.#routeOf(note);
    if (!route.ok) return route;
    const { service, channel, limiter } = route.value;
    const admitted = limiter.admit(service, clock.monotonicMs());
    if (!admitted.ok) return admitted;
    if ('log' in channel) {
      log(note);
      return success(null);
    }
    if ('smtp' in channel) return this.#mailer.send(channel, note, signal);
    const terms = { timeoutMs: TIMEOUT_MS, ...readingTheStart(), signal };
    if ('slack' in channel) {
      const url = this.#parts.secrets.find(channel.slack);
      if (!url.ok) return url;
      const body = JSON.stringify({ text: `*${escaped(note.subject)}*\n${escaped(note.text)}` });
      const endpoint = { ...channel, url: url.value.value };
      const options = { body, headers: { ...traceHeaders }, ...terms };
      return nothing(await postJson(service, endpoint, options, this.#parts));
    }
    const wallMs = Math.floor(clock.wallMs());
    const body = JSON.stringify({ ...note, at: new Date(wallMs).toISOString() });
    const headers = this.#signed(channel.sign, { id: headerId(note.id ?? ''), wallMs, body });
    if (!headers.ok) return headers;
    const posted = { body, headers: { ...traceHeaders, ...headers.value }, ...terms };
    return nothing(await postJson(service, channel, posted, this.#parts));
  }

  #routeOf(note: Note): Result<Route> {
    const service = `notify ${note.channel}`;
    const limiter = this.#limiters.get(note.channel);
    const channel = limiter && this.#parts.channels[note.channel];
    if (!channel) return failure('SERVICE_UNKNOWN', { service, section: 'notify' });
    const unfit = whyUnfit(channel, note);
    if (unfit) return failure('SERVICE_REFUSED', { service, reason: unfit });
    return success({ service, channel, limiter });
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
