/** Finds the placeholder of a secret where the node would not replace it, so that it is never sent as it is. */
import { type CapabilityGrants, type Failure, failure } from '../../contracts/index.ts';
import { redactor } from './redact.ts';

/** Captures the name of the secret. */
export const PLACEHOLDER = /\{\{secret\.([\w-]{1,64})\}\}/;

/** Matches the spellings of other tools, such as `{{ secret.crm }}` and `${{ secrets.crm }}`, and captures the name. */
const MISSPELT = /\$?\{\{\s*secrets?\s*[.:]\s*([\w-]{1,64})\s*\}\}/i;

/**
 * Fails with HOST_CALL_INVALID if a text without correct placeholders has a misspelt one. Only use this where a template
 * is not ordinary content.
 */
export function refuseMisspelt(place: string, text: string): Failure | undefined {
  const [found, name] = MISSPELT.exec(text) ?? [];
  if (found === undefined) return undefined;
  const reason = `${place} has ${found}, which would be sent instead of a secret's value. Write {{secret.${name}}}`;
  return failure('HOST_CALL_INVALID', { capability: 'secret', reason });
}

/** It knows the encodings that redaction knows, such as percent, JSON, HTML, base64 and hexadecimal. */
function hasPlaceholder(text: string, names: readonly string[]): boolean {
  return redactor(names.map((name) => `{{secret.${name}}}`))(text) !== text;
}

/**
 * Fails with HOST_CALL_INVALID if a text has the placeholder of a secret that the call can use. Any other name may be
 * part of ordinary text, such as a template.
 */
export function refusePlaceholder(
  place: string,
  textOf: () => string,
  granted: CapabilityGrants['secret'],
): Failure | undefined {
  if (!granted?.names.length) return undefined;
  const text = textOf();
  if (!hasPlaceholder(text, granted.names)) return undefined;
  const name = granted.names.find((each) => hasPlaceholder(text, [each]));
  const reason = `${place} has the placeholder of the secret ${name}, which would be sent instead of its value. Use it in a header of an HTTP request, or as the whole value of a URL-encoded form's or JSON body's field that the secret lists in bodyFields`;
  return failure('HOST_CALL_INVALID', { capability: 'secret', reason });
}
