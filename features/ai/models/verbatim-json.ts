/** Relays JSON between a model and its caller without rounding numbers, such as 64-bit IDs. */
import { isExactNumber, type Json, parseKeepingDigits } from '../../../contracts/index.ts';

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

interface ToolArguments {
  /** A number that would be rounded is a string with the same digits. */
  readonly input: Json;
  /** The arguments as JSON, if `input` has such a string in place of a number. */
  readonly verbatim: string | undefined;
}

/** Returns undefined if the arguments of a tool call are not JSON. */
export function parseArguments(text: string): ToolArguments | undefined {
  try {
    const input = parseKeepingDigits(text) as Json;
    const verbatim = JSON.stringify(parseVerbatim(text));
    return { input, verbatim: verbatim === JSON.stringify(input) ? undefined : verbatim };
  } catch {
    return undefined;
  }
}
