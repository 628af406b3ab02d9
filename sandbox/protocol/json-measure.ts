/**
 * Measures the depth of JSON text and counts its objects and arrays before it is parsed. A parser allocates whatever
 * the input describes, so frames from a hostile host are checked here first. Malformed text may be
 * overcounted but never undercounted.
 */

export interface JsonBounds {
  readonly depth: number;
  /** The number of objects and arrays, which take far more memory than their text. */
  readonly nodes: number;
}

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const OPEN_BRACKET = 0x5b;
const CLOSE_BRACKET = 0x5d;
const OPEN_BRACE = 0x7b;
const CLOSE_BRACE = 0x7d;

/** Returns the first limit that the text exceeds, or undefined if it is within both. */
export function exceededBound(json: Uint8Array, bounds: JsonBounds): keyof JsonBounds | undefined {
  let depth = 0;
  let nodes = 0;
  for (let at = 0; at < json.length; at++) {
    switch (json[at]) {
      case QUOTE:
        at = endOfString(json, at + 1);
        break;
      case OPEN_BRACKET:
      case OPEN_BRACE:
        if (++depth > bounds.depth) return 'depth';
        if (++nodes > bounds.nodes) return 'nodes';
        break;
      case CLOSE_BRACKET:
      case CLOSE_BRACE:
        depth--;
        break;
    }
  }
  return undefined;
}

function endOfString(json: Uint8Array, from: number): number {
  // Until the loop is optimised, it can block the thread for over a second on 32 MiB of base64.
  const quote = json.indexOf(QUOTE, from);
  if (quote !== -1 && json[quote - 1] !== BACKSLASH) return quote;
  let at = from;
  while (at < json.length && json[at] !== QUOTE) at += json[at] === BACKSLASH ? 2 : 1;
  return at;
}
