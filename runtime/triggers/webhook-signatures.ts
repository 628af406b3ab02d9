/** Checks the signature of a webhook request. Every scheme is HMAC-SHA256 over the raw body and a prefix. */
import { createHmac, timingSafeEqual } from 'node:crypto';
import { failure, type Result, success, timeSpan } from '../../contracts/index.ts';
import type { WebhookDefinition } from '../../contracts/schemas.ts';

/** What a webhook shows of its definition. */
export type WebhookSettings = Omit<WebhookDefinition, 'secret' | 'keepPreviousSecret'>;
type Scheme = WebhookSettings['scheme'];

export interface WebhookRequest {
  /** The names are in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer;
}

/** What a request claims. */
export interface Claim {
  /** In hexadecimal or Base64. A sender that rotates its secret sends several. */
  readonly signatures: readonly string[];
  readonly prefix?: string;
  /** The signed time, in seconds since the Unix epoch. */
  readonly time?: string;
  /** Undefined if the body has the ID, or the sender gives none. */
  readonly id?: string;
  /** Undefined if the body has the type. */
  readonly type?: string;
}

const TOLERANCE_MS = 300_000;
const DIGEST_BYTES = 32;

const valuesAfter = (prefix: string, list: string, separator: string): string[] =>
  list
    .split(separator)
    .flatMap((item) => (item.startsWith(prefix) ? item.slice(prefix.length) : []));

function claimOf(
  { scheme, signatureHeader = 'x-signature', idHeader }: WebhookSettings,
  { headers }: WebhookRequest,
): Claim {
  const byName = new Map(Object.entries(headers));
  const header = (name: string): string => byName.get(name.toLowerCase()) ?? '';
  switch (scheme) {
    case 'standard': {
      const family = byName.has('svix-signature') ? 'svix' : 'webhook';
      const [id, time] = [header(`${family}-id`), header(`${family}-timestamp`)];
      return {
        signatures: valuesAfter('v1,', header(`${family}-signature`), ' '),
        prefix: `${id}.${time}.`,
        time,
        id,
      };
    }
    case 'stripe': {
      const [time = ''] = valuesAfter('t=', header('stripe-signature'), ',');
      return {
        signatures: valuesAfter('v1=', header('stripe-signature'), ','),
        prefix: `${time}.`,
        time,
      };
    }
    case 'github':
      return {
        signatures: valuesAfter('sha256=', header('x-hub-signature-256'), ','),
        id: header('x-github-delivery'),
        type: header('x-github-event'),
      };
    case 'shopify':
      return {
        signatures: [header('x-shopify-hmac-sha256')],
        id: header('x-shopify-webhook-id'),
        type: header('x-shopify-topic'),
      };
    case 'hmac':
      return {
        signatures: [header(signatureHeader).replace(/^sha256=/, '')],
        ...(idHeader !== undefined && { id: header(idHeader) }),
      };
  }
}

/**
 * Returns the HMAC keys. The secret of Standard Webhooks is Base64 after a prefix, but some of its senders, such as
 * Polar, sign with the whole text.
 */
export function signingKeys(scheme: Scheme, secret: string): readonly Buffer[] {
  const text = Buffer.from(secret);
  return isEncodedSecret(scheme, secret)
    ? [Buffer.from(secret.replace(/^whsec_/, ''), 'base64'), text]
    : [text];
}

/** Returns whether a secret should be Base64. */
export const isEncodedSecret = (scheme: Scheme, secret: string): boolean =>
  scheme === 'standard' && !secret.startsWith('polar_whs_');

/** Names the place in which a request of this webhook has its delivery ID or its event type. */
export function sourceOf({ scheme, idHeader }: WebhookSettings, field: 'id' | 'type'): string {
  const headers: Partial<Record<Scheme, { id?: string | undefined; type?: string }>> = {
    standard: { id: 'webhook-id' },
    github: { id: 'X-GitHub-Delivery', type: 'X-GitHub-Event' },
    shopify: { id: 'X-Shopify-Webhook-Id', type: 'X-Shopify-Topic' },
    hmac: { id: idHeader },
  };
  const header = headers[scheme]?.[field];
  return header ? `the header ${header}` : `the body's field ${field}`;
}

/** Returns the claim of a request that one of `secrets` has signed. Fails with WEBHOOK_REFUSED. */
export function verifiedClaim(
  settings: WebhookSettings,
  secrets: readonly string[],
  request: WebhookRequest,
  nowMs: number,
): Result<Claim> {
  const { scheme, tolerance = '' } = settings;
  const { body } = request;
  const claim = claimOf(settings, request);
  const given = claim.signatures
    .map((text) => Buffer.from(text, text.length === 2 * DIGEST_BYTES ? 'hex' : 'base64'))
    .filter((bytes) => bytes.length === DIGEST_BYTES);
  const refused = (reason: string) => failure('WEBHOOK_REFUSED', { reason });
  if (secrets.length === 0) return refused('the webhook has no secret yet');
  if (given.length === 0) return refused(`it has no signature of the scheme ${scheme}`);
  const keys = secrets.flatMap((secret) => signingKeys(scheme, secret));
  const isSigned = keys.some((key) => {
    const digest = createHmac('sha256', key)
      .update(claim.prefix ?? '')
      .update(body)
      .digest();
    return given.some((bytes) => timingSafeEqual(bytes, digest));
  });
  if (!isSigned) return refused('its signature does not match');
  const toleranceMs = timeSpan.read(tolerance) ?? TOLERANCE_MS;
  if (claim.time !== undefined && !(Math.abs(nowMs - 1_000 * Number(claim.time)) <= toleranceMs))
    return refused(`its timestamp is more than ${toleranceMs / 1_000} s off`);
  return success(claim);
}
