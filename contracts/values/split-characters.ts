/**
 * Joins the characters that a stream of text has split. A string that ends with the first half of a
 * surrogate pair leaves that half to the next item, whose string at the same path begins with the second.
 * `sandbox/guest/split-characters.ts` does the same for skills and actors.
 */

const DEPTH_MAX = 32;
const HALVES_MAX = 1_000;

interface Half {
  readonly path: string;
  /** Tells interleaved texts apart, such as the deltas of two tool calls. */
  readonly identity: string;
  readonly text: string;
}

const isFirstHalf = (code: number): boolean => code >= 0xd800 && code <= 0xdbff;
const isSecondHalf = (code: number): boolean => code >= 0xdc00 && code <= 0xdfff;

/** A getter is not called, because the encoder will call it. */
const fieldOf = (owner: unknown, key: string): unknown =>
  Object.getOwnPropertyDescriptor(owner ?? {}, key)?.value;

const identityOf = (item: unknown): string =>
  ['type', 'id', 'toolCallId', 'index']
    .map((key) => fieldOf(item, key))
    .filter((value) => typeof value === 'string' || typeof value === 'number')
    .join();

export class SplitCharacters {
  readonly #halves: Half[] = [];
  #hasDropped = false;

  /** Whether a first half has not been followed by its second. */
  get isIncomplete(): boolean {
    return this.#hasDropped || this.#halves.length > 0;
  }

  /** Returns the next item with whole characters. The item itself is not changed. */
  join(item: unknown): unknown {
    const path: string[] = [];
    const seen = new Set<object>();
    const visit = (value: unknown): unknown => {
      if (typeof value === 'string') return this.#text(value, path, item);
      if (!isPlain(value) || seen.has(value) || path.length >= DEPTH_MAX) return value;
      seen.add(value);
      let copy: object | undefined;
      for (const key of Object.keys(value)) {
        const field = fieldOf(value, key);
        path.push(key);
        const joined = visit(field);
        path.pop();
        if (Object.is(joined, field)) continue;
        copy ??= Array.isArray(value) ? [...value] : { ...value };
        Object.defineProperty(copy, key, { value: joined });
      }
      return copy ?? value;
    };
    return visit(item);
  }

  #text(given: string, keys: readonly string[], item: unknown): string {
    const halves = this.#halves;
    const endsInHalf = isFirstHalf(given.charCodeAt(given.length - 1));
    if (given === '' || (halves.length === 0 && !endsInHalf)) return given;
    const [path, identity] = [keys.join('/'), identityOf(item)];
    const continues = isSecondHalf(given.charCodeAt(0));
    let at = halves.findIndex((half) => half.path === path && half.identity === identity);
    // Some streams give each item an ID of its own.
    if (at < 0 && continues) at = halves.findLastIndex((half) => half.path === path);
    const [before] = at < 0 ? [] : halves.splice(at, 1);
    if (before && !continues) this.#hasDropped = true;
    const text = before && continues ? before.text + given : given;
    if (!endsInHalf) return text;
    if (halves.push({ path, identity, text: text.slice(-1) }) > HALVES_MAX) halves.shift();
    return text.slice(0, -1);
  }
}

function isPlain(value: unknown): value is object {
  if (typeof value !== 'object' || value === null) return false;
  const prototype = Object.getPrototypeOf(value);
  return Array.isArray(value) || prototype === null || prototype === Object.prototype;
}
