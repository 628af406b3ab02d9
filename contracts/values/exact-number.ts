/**
 * Decides whether a written number survives as a JavaScript number. This module is bundled into
 * skills and the browser client, so it has no imports.
 */

const DECIMAL = /^[-+]?(\d*)(?:\.(\d*))?(?:[eE]([-+]?\d+))?$/;
/** Every number with this many digits survives, unless its exponent is out of range. */
const ALWAYS_EXACT_DIGITS = 15;
/** `printf("%.17g")` writes a double with this many digits, so 0.1 becomes 0.10000000000000001. */
const DOUBLE_DIGITS = 17;

/**
 * Returns whether the decimal `literal` is written back with the same value after it is read.
 * A fraction may also be a longer spelling of the same double.
 */
export function isExactNumber(literal: string): boolean {
  const hasExponent = /[eE]/.test(literal);
  if (literal.length <= ALWAYS_EXACT_DIGITS && !hasExponent) return true;
  const value = Number(literal);
  if (!Number.isFinite(value)) return false;
  const written = normalized(literal);
  if (isSame(written, normalized(String(value)))) return true;
  const isLongInteger = !hasExponent && Math.abs(value) > Number.MAX_SAFE_INTEGER;
  if (isLongInteger || written.digits.length > DOUBLE_DIGITS) return false;
  return isSame(written, normalized(value.toPrecision(written.digits.length)));
}

/** Describes a number that does not survive, for an error message. */
export function inexactNumber(literal: string): { found: string; expected: string } {
  const shown = literal.length > 40 ? `${literal.slice(0, 37)}...` : literal;
  const value = Number(literal);
  const effect = Number.isFinite(value) ? `would be rounded to ${value}` : 'is out of range';
  return {
    found: `the number ${shown}, which ${effect}`,
    expected: `the number in quotes, as a string: "${shown}"`,
  };
}

/**
 * Parses JSON from an outside service, whose response cannot be refused. A number that would be
 * rounded, such as a 64-bit ID, becomes a string with the same digits.
 * @throws SyntaxError
 */
export function parseKeepingDigits(json: string): unknown {
  if (!/[\d.]{16}|\d[eE][-+]?\d{3}/.test(json)) return JSON.parse(json);
  return JSON.parse(json, (_key, value: unknown, context?: { readonly source?: string }) => {
    const literal = typeof value === 'number' ? context?.source : undefined;
    return literal === undefined || isExactNumber(literal) ? value : literal;
  });
}

/** The magnitude `0.DIGITS × 10^exponent`, without leading and trailing zeros. */
interface Decimal {
  readonly digits: string;
  readonly exponent: number;
}

function normalized(literal: string): Decimal {
  const [, whole = '', fraction = '', exponent = '0'] = DECIMAL.exec(literal) ?? [];
  const all = whole + fraction;
  const start = all.search(/[1-9]/);
  if (start < 0) return { digits: '', exponent: 0 };
  let end = all.length;
  while (all[end - 1] === '0') end--;
  return { digits: all.slice(start, end), exponent: whole.length - start + Number(exponent) };
}

const isSame = (a: Decimal, b: Decimal): boolean =>
  a.digits === b.digits && a.exponent === b.exponent;

const { rawJSON } = JSON as unknown as { readonly rawJSON: (text: string) => object };

/**
 * Parses JSON so that `JSON.stringify` writes every number with its original digits. A number that
 * would be rounded becomes an opaque object.
 * @throws SyntaxError
 */
export const parseVerbatim = (text: string): unknown =>
  JSON.parse(text, (_key, value: unknown, context?: { readonly source?: string }) => {
    const literal = typeof value === 'number' ? context?.source : undefined;
    return literal === undefined || isExactNumber(literal) ? value : rawJSON(literal);
  });
