/** Parses the query of a URL, or the body of an HTML form, without changing a value. */
import { isUtf8 } from 'node:buffer';
import { failure } from '../errors/errors.ts';
import { type Failure, type Result, success } from '../errors/outcome.ts';

/**
 * Fails with ARGUMENT_INVALID if a parameter is not UTF-8. `URLSearchParams` would turn its bytes into
 * U+FFFD, so that different values became equal.
 */
export function refuseUndecodable(form: string, argument: string): Failure | undefined {
  if (isDecodable(form)) return undefined;
  for (const parameter of form.split('&'))
    for (const [escapes] of parameter.matchAll(/(?:%[\da-f]{2})+/gi)) {
      if (isUtf8(Buffer.from(escapes.replaceAll('%', ''), 'hex'))) continue;
      return failure('ARGUMENT_INVALID', {
        argument: `${argument}/${parameter.split('=', 1)[0]?.slice(0, 100)}`,
        found: escapes.slice(0, 60),
        expected: 'percent-encoded UTF-8',
      });
    }
  return undefined;
}

/** This is many times faster than the search for the parameter at fault. */
function isDecodable(form: string): boolean {
  try {
    decodeURIComponent(form);
    return true;
  } catch {
    return false;
  }
}

/** A name that occurs more than once has a list of values. Fails with ARGUMENT_INVALID. */
export function parseForm(
  form: string,
  argument: string,
): Result<Readonly<Record<string, string | readonly string[]>>> {
  const refused = refuseUndecodable(form, argument);
  if (refused) return refused;
  const fields = [...Map.groupBy(new URLSearchParams(form), ([name]) => name)];
  const entries = fields.map(([name, pairs]) => {
    const values = pairs.map(([, value]) => value);
    return [name, values.length > 1 ? values : (values[0] ?? '')] as const;
  });
  return success(Object.fromEntries(entries));
}
