/** Relays the arguments of tool calls between a model and its caller without rounding numbers, such as 64-bit IDs. */
import { type Json, parseKeepingDigits, parseVerbatim } from '../../../contracts/index.ts';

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
