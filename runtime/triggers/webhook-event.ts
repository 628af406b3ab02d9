/** Turns a webhook request whose signature is valid into an event. */
import { isUtf8 } from 'node:buffer';
import { hash } from 'node:crypto';
import {
  CALLER_ID_LENGTH_MAX,
  EVENT_NAME,
  EVENT_NAME_CHARACTERS,
  encodeBody,
  type Failure,
  failure,
  headerLabels,
  isFormType,
  parseBody,
  parseJsonBody,
  type Result,
  success,
  timeSpanOrNone,
} from '../../contracts/index.ts';
import type { NewEvent } from '../../contracts/schemas.ts';
import type { RepeatRule } from '../../runs/index.ts';
import {
  type Claim,
  sourceOf,
  type WebhookRequest,
  type WebhookSettings,
} from './webhook-signatures.ts';

const RETRY_WINDOW_MS = 300_000;
/** Unrelated senders use these, so equal IDs at two webhooks are different events. */
const OPEN_SCHEMES: readonly WebhookSettings['scheme'][] = ['standard', 'hmac'];

const invalid = (argument: string, found: string, expected: string): Failure =>
  failure('ARGUMENT_INVALID', { argument, found: JSON.stringify(found.slice(0, 100)), expected });

const missing = (argument: string, source: string, advice = ''): Failure =>
  failure('ARGUMENT_INVALID', { argument, found: 'none', expected: `text in ${source}${advice}` });

/** Node.js reads the bytes of a header as Latin-1, but senders write UTF-8. */
function decodedHeader(value: string): string {
  const bytes = Buffer.from(value, 'latin1');
  return isUtf8(bytes) && bytes.toString('latin1') === value ? bytes.toString() : value;
}

function textIn(value: unknown, field: string): string | undefined {
  const found: unknown = typeof value === 'object' && value !== null && Reflect.get(value, field);
  return typeof found === 'string' ? found : undefined;
}

/** By default, GitHub sends the event's JSON as the field `payload` of a form. */
function payloadOf(
  { scheme }: WebhookSettings,
  { headers, body }: WebhookRequest,
): Result<unknown> {
  const type = headers['content-type'];
  const parsed = parseBody(body, type, 'digits');
  if (!parsed.ok || scheme !== 'github' || !isFormType(type)) return parsed;
  const json = textIn(parsed.value, 'payload');
  return json === undefined ? parsed : parseJsonBody(json, 'digits');
}

/** Some senders label JSON as text or as bytes, and its fields still count. */
function fieldIn(payload: unknown, field: string): string {
  const text = payload instanceof Uint8Array ? new TextDecoder().decode(payload) : payload;
  const parsed = typeof text === 'string' ? parseJsonBody(text, 'digits') : success(payload);
  return (parsed.ok && textIn(parsed.value, field)) || '';
}

function labelsOf(
  { headers: names = [] }: WebhookSettings,
  { headers }: WebhookRequest,
): Result<Readonly<Record<string, string>>> {
  const wanted = names.map((name) => name.toLowerCase());
  const chosen = Object.entries(headers)
    .filter(([name]) => wanted.includes(name))
    .map(([name, value]) => [name, decodedHeader(value)] as const);
  const long = chosen.find(([, value]) => value.length > CALLER_ID_LENGTH_MAX);
  if (!long) return success(headerLabels(Object.fromEntries(chosen)));
  return failure('ARGUMENT_INVALID', {
    argument: `header ${long[0]}`,
    found: `${long[1].length} characters`,
    expected: `at most ${CALLER_ID_LENGTH_MAX}, or a webhook without it in \`headers\``,
  });
}

/**
 * A request without a delivery ID gets `requestId` as that, and a rule by which a repeat is recognised. Fails with
 * ARGUMENT_INVALID.
 */
export function eventOf(
  settings: WebhookSettings & { readonly id: string },
  claim: Claim,
  request: WebhookRequest,
  requestId: string,
): Result<{ readonly event: NewEvent; readonly repeat: RepeatRule | undefined }> {
  const { scheme, event: template, idHeader, retryWindow = '' } = settings;
  const parsed = payloadOf(settings, request);
  if (!parsed.ok) return parsed;
  const hasNoId = scheme === 'hmac' && idHeader === undefined;
  const delivery = hasNoId ? requestId : (claim.id ?? fieldIn(parsed.value, 'id'));
  const prefix = OPEN_SCHEMES.includes(scheme) ? `${settings.id}/` : '';
  const id = prefix + delivery;
  if (delivery === '') return missing('delivery ID', sourceOf(settings, 'id'));
  if (id.length > CALLER_ID_LENGTH_MAX)
    return invalid(
      'delivery ID',
      delivery,
      `1 to ${CALLER_ID_LENGTH_MAX - prefix.length} characters`,
    );
  let name = template;
  if (template.includes('{type}')) {
    const type = claim.type ?? fieldIn(parsed.value, 'type');
    name = template.replace('{type}', () => type);
    if (type === '')
      return missing(
        'event type',
        sourceOf(settings, 'type'),
        ', or a webhook whose event has no {type}',
      );
    if (!new RegExp(EVENT_NAME).test(name))
      return invalid('event type', type, EVENT_NAME_CHARACTERS);
  }
  const labels = labelsOf(settings, request);
  if (!labels.ok) return labels;
  const payload = encodeBody(parsed.value);
  if (!payload.ok) return payload;
  const windowMs = timeSpanOrNone.read(retryWindow) ?? RETRY_WINDOW_MS;
  return success({
    event: { name, id, payload: payload.value, labels: labels.value },
    repeat: hasNoId ? { bodyHash: hash('sha256', request.body), windowMs } : undefined,
  });
}
