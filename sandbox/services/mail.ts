/**
 * Sends notifications by email through the operator's SMTP server. It connects only to addresses
 * that passed the egress check, and remembers which recipients have a mail so that a retry skips them.
 */
import { hash } from 'node:crypto';
import { unescape as percentDecoded } from 'node:querystring';
import { failure, keepNewest, printable, type Result, success } from '../../contracts/index.ts';
import { redactor } from '../secrets/redact.ts';
import { destinationOf, type ServiceParts } from './endpoint.ts';
import { type MailChannel, mailOf } from './mail-message.ts';
import type { Note } from './note.ts';
import { type SmtpServer, submit } from './smtp.ts';

type MailerParts = Omit<ServiceParts, 'clock'>;

/** The state of one note across its attempts. */
interface Delivery {
  /** The hash of the note. */
  readonly content: string;
  readonly delivered: Set<string>;
  readonly result: Promise<Result<null>>;
}

const PORTS: Readonly<Record<string, number>> = { 'smtp:': 587, 'smtps:': 465 };
const DELIVERIES_MAX = 10_000;
const REASON_LENGTH_MAX = 1_000;

export class Mailer {
  readonly #parts: MailerParts;
  readonly #deliveries = new Map<string, Delivery>();

  constructor(parts: MailerParts) {
    this.#parts = parts;
  }

  /**
   * Succeeds once the server has accepted the mail for every recipient. Fails with SERVICE_FAILED
   * (retryable), SERVICE_REFUSED, CAPABILITY_DENIED or SECRET_UNAVAILABLE.
   */
  send(
    channel: MailChannel,
    note: Note,
    signal: AbortSignal = new AbortController().signal,
  ): Promise<Result<null>> {
    if (note.id === undefined) return this.#attempt(channel, note, new Set(), signal);
    const key = JSON.stringify([note.tenant, note.channel, note.id]);
    const content = hash('sha256', JSON.stringify(note));
    const earlier = this.#deliveries.get(key);
    const delivered = earlier?.delivered ?? new Set<string>();
    const resume = async (): Promise<Result<null>> => {
      // An attempt whose step has timed out may still be waiting for the server's confirmation.
      const before = await earlier?.result;
      if (before?.ok && earlier?.content === content) return before;
      if (before?.ok) delivered.clear();
      return this.#attempt(channel, note, delivered, signal);
    };
    const result = resume();
    keepNewest(this.#deliveries, key, { content, delivered, result }, DELIVERIES_MAX);
    return result;
  }

  async #attempt(
    channel: MailChannel,
    note: Note,
    delivered: Set<string>,
    signal: AbortSignal,
  ): Promise<Result<null>> {
    const service = `notify ${note.channel}`;
    const mail = await mailOf(channel, note);
    if (!mail.ok) return mail;
    const server = await serverOf(service, channel, this.#parts);
    if (!server.ok) return server;
    const { accepted, rejections } = await submit(server.value, mail.value, delivered, signal);
    for (const address of accepted) delivered.add(address);
    if (rejections.length === 0) return success(null);
    const redact = redactor(this.#parts.secrets.values());
    const reasons = redact(rejections.map(({ reason }) => reason).join('; '));
    const isPartial = delivered.size > 0;
    const prefix = isPartial
      ? `the mail was accepted for ${delivered.size} of its recipients, but not for `
      : '';
    const reason = `${prefix}${printable(reasons).slice(0, REASON_LENGTH_MAX)}`;
    return rejections.every(({ isPermanent }) => isPermanent)
      ? failure('SERVICE_REFUSED', { service, reason, ...(isPartial ? { isPartial } : {}) })
      : failure('SERVICE_FAILED', { service, reason });
  }
}

async function serverOf(
  service: string,
  { smtp, secret, privateAddresses }: MailChannel,
  { http, secrets }: MailerParts,
): Promise<Result<SmtpServer>> {
  const url = URL.parse(smtp);
  const port = url && PORTS[url.protocol] && (Number(url.port) || PORTS[url.protocol]);
  if (!url || !port || !URL.canParse(`https://${url.host}`)) {
    const reason = 'its server is not an smtp:// or smtps:// URL';
    return failure('SERVICE_REFUSED', { service, reason });
  }
  const host = `${url.hostname}:${port}`.toLowerCase();
  // Mail does not use the HTTP proxy, so the node itself must resolve the name.
  const direct = { resolve: (name: string) => http.resolve(name) };
  const checked = await destinationOf(service, `https://${host}/`, { privateAddresses }, direct);
  if (!checked.ok) return checked;
  const { hostname, address, otherAddresses = [] } = checked.value;
  const tls = url.protocol === 'smtps:' ? 'implicit' : 'optional';
  const server = { hostname, addresses: [address, ...otherAddresses], port, tls } as const;
  if (secret === undefined) return success(server);
  if (url.username === '') {
    const reason = 'its `secret` needs a user in the URL, as in smtps://user@mail.example.com';
    return failure('SERVICE_REFUSED', { service, reason });
  }
  const password = secrets.find(secret);
  if (!password.ok) return password;
  const { hosts, plain, value: pass } = password.value;
  const names = [host, url.hostname.toLowerCase()];
  if (hosts.length > 0 && !hosts.some((each) => names.includes(each.toLowerCase())))
    return failure('SECRET_UNAVAILABLE', { name: secret, reason: `it may not be sent to ${host}` });
  return success({
    ...server,
    tls: tls === 'optional' && plain !== true ? 'required' : tls,
    auth: { user: percentDecoded(url.username), pass },
  });
}
