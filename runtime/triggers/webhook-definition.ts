/** Checks what the schema of a webhook's definition cannot. */
import {
  EVENT_NAME,
  EVENT_NAME_CHARACTERS,
  type Failure,
  failure,
  type Result,
  success,
} from '../../contracts/index.ts';
import type { WebhookDefinition } from '../../contracts/schemas.ts';
import { checkSecret } from '../../sandbox/index.ts';
import { isEncodedSecret, signingKeys } from './webhook-signatures.ts';

type Scheme = WebhookDefinition['scheme'];

const KEY_BYTES_MIN = 8;
const SCHEMES_OF_OPTIONS: Readonly<Record<string, readonly Scheme[]>> = {
  tolerance: ['standard', 'stripe'],
  signatureHeader: ['hmac'],
  idHeader: ['hmac'],
  retryWindow: ['hmac'],
};
/** Shopify sends the events of all shops of an app to one URL. */
const SHOPIFY_HEADERS = ['x-shopify-shop-domain'];
/** A header is recorded in the run's history, where a credential must not end up. */
const CREDENTIAL_HEADER = /^(authorization|cookie|proxy-authorization)$/i;

/** The values that a sender shows near its signing secret, and that are pasted in its place. */
const MISTAKES: readonly (readonly [readonly Scheme[], RegExp, string])[] = [
  [['standard', 'stripe'], /.whsec_/, 'other text before whsec_, such as "v1," or a quote'],
  [['standard'], /^wh[sp]k_/, 'a key for asymmetric signatures'],
  [['stripe'], /^[srp]k_(live|test)_/, 'an API key'],
  [['stripe'], /^we_/, 'the ID of an endpoint'],
  [['stripe'], /^whsec_.*[\s"',;]/, 'a space, a quote or a separator after whsec_'],
  [['shopify'], /^shp(at|ca|pa)_/, 'an access token'],
];

const invalid = (argument: string, found: string, expected: string): Failure =>
  failure('ARGUMENT_INVALID', { argument, found, expected });

/** Node.js decodes any text as Base64, by skipping what does not belong. */
function isBase64(text: string): boolean {
  const [, digits] = /^([\w+/-]+)={0,2}$/.exec(text) ?? [];
  return digits !== undefined && digits.length % 4 !== 1;
}

/** Describes what is wrong with a secret without quoting it. */
function secretProblem(scheme: Scheme, secret: string): string | undefined {
  const mistake = MISTAKES.find(
    ([schemes, pattern]) => schemes.includes(scheme) && pattern.test(secret),
  );
  if (mistake) return mistake[2];
  if (/[^ -~]/.test(secret)) return 'a line break or another character that is not printable ASCII';
  if (!checkSecret({ value: secret }, 'secret').ok) return `${secret.length} characters`;
  if (isEncodedSecret(scheme, secret) && !isBase64(secret.replace(/^whsec_/, '')))
    return 'text that is not Base64';
  const length = Math.min(...signingKeys(scheme, secret).map((key) => key.length));
  return length < KEY_BYTES_MIN ? `a key of ${length} bytes` : undefined;
}

function refuseSecret(scheme: Scheme, secret: string): Failure | undefined {
  const problem = secretProblem(scheme, secret);
  if (problem === undefined) return undefined;
  const format =
    scheme === 'standard'
      ? 'whsec_ and at least 8 bytes in Base64'
      : '8 to 4,096 printable ASCII characters';
  return invalid(
    'secret',
    `${problem} (the value is not shown)`,
    `only the sender's signing secret: ${format}`,
  );
}

/** Returns the definition to store, without whitespace around its secret. Fails with ARGUMENT_INVALID. */
export function checkWebhook(definition: WebhookDefinition): Result<WebhookDefinition> {
  const { event, scheme, idHeader, retryWindow } = definition;
  if (!new RegExp(EVENT_NAME).test(event.replace('{type}', 'type')))
    return invalid('event', event, `${EVENT_NAME_CHARACTERS}, with at most one {type}`);
  for (const [option, schemes] of Object.entries(SCHEMES_OF_OPTIONS))
    if (option in definition && !schemes.includes(scheme))
      return invalid(option, `the scheme ${scheme}`, schemes.join(' or '));
  if (retryWindow !== undefined && idHeader !== undefined)
    return invalid(
      'retryWindow',
      'it with idHeader',
      'only one of them, because the ID identifies a repeat',
    );
  const headers = definition.headers ?? (scheme === 'shopify' ? SHOPIFY_HEADERS : undefined);
  const credential = headers?.find((name) => CREDENTIAL_HEADER.test(name));
  if (credential)
    return invalid(
      'headers',
      credential,
      "no credential, because a run's history records the headers",
    );
  const secret = definition.secret?.trim();
  const refused = secret === undefined ? undefined : refuseSecret(scheme, secret);
  return (
    refused ?? success({ ...definition, ...(headers && { headers }), ...(secret && { secret }) })
  );
}
