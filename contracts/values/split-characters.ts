/**
 * Joins the characters that a stream of text has split. A string that ends with the first half of a
 * surrogate pair leaves that half to the next item, whose string at the same path begins with the second.
 * A half that nothing completes is abandoned, and the caller reports it as U+FFFD.
 * `sandbox/guest/split-characters.ts` does the same for skills and actors.
 */

const DEPTH_MAX = 32;
const HALVES_MAX = 1_000;
const IDENTIFIERS = ['type', 'id', 'toolCallId', 'index'];
export const REPLACEMENT_CHARACTER = '\ufffd';

export interface Half {
  /** The number of the item that ended with this half, counted from 1. */
  readonly item: number;
  readonly keys: readonly string[];
  /** An item with U+FFFD in the same field, and with only the identifying fields of the original. */
  readonly replacement: unknown;
  readonly id: unknown;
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
  identifiersOf(item)
    .map(([, value]) => value)
    .join();

const identifiersOf = (item: unknown) =>
  IDENTIFIERS.map((key) => [key, fieldOf(item, key)] as const).filter(
    ([, value]) => typeof value === 'number' || (typeof value === 'string' && value.isWellFormed()),
  );

const idOf = (item: unknown): unknown => fieldOf(item, 'id') ?? fieldOf(item, 'toolCallId');

function replacementOf(owner: unknown, [key, ...keys]: readonly string[]): unknown {
  if (key === undefined) return REPLACEMENT_CHARACTER;
  const field = replacementOf(fieldOf(owner, key), keys);
  return Array.isArray(owner)
    ? [field]
    : Object.fromEntries([...identifiersOf(owner), [key, field]]);
}

export class SplitCharacters {
  readonly #halves: Half[] = [];
  readonly #abandoned: Half[] = [];
  #count = 0;

  /** The number of items so far. */
  get count(): number {
    return this.#count;
  }

  /** The number of the earliest item whose half may still be completed. */
  get firstIncomplete(): number {
    return this.#halves[0]?.item ?? Infinity;
  }

  /** Returns each abandoned half once. With `isFinal`, it first abandons all that are incomplete. */
  takeAbandoned(isFinal = false): readonly Half[] {
    if (isFinal) this.#abandoned.push(...this.#halves.splice(0));
    return this.#abandoned.splice(0);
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
    this.#count++;
    const joined = visit(item);
    if (this.#halves.length > 0) this.#abandonEnded(item);
    return joined;
  }

  /** An item of another type with the same ID, such as `text-end`, ends a text. */
  #abandonEnded(item: unknown): void {
    const [id, type] = [idOf(item), fieldOf(item, 'type')];
    if (id === undefined) return;
    for (const half of this.#halves.splice(0)) {
      const hasEnded =
        half.item < this.#count && half.id === id && fieldOf(half.replacement, 'type') !== type;
      (hasEnded ? this.#abandoned : this.#halves).push(half);
    }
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
    if (before && !continues) this.#abandoned.push(before);
    const text = before && continues ? before.text + given : given;
    if (!endsInHalf) return text;
    const origin = { item: this.#count, keys: [...keys], id: idOf(item), path, identity };
    halves.push({ ...origin, replacement: replacementOf(item, keys), text: text.slice(-1) });
    if (halves.length > HALVES_MAX) this.#abandoned.push(...halves.splice(0, 1));
    return text.slice(0, -1);
  }
}

function isPlain(value: unknown): value is object {
  if (typeof value !== 'object' || value === null) return false;
  const prototype = Object.getPrototypeOf(value);
  return Array.isArray(value) || prototype === null || prototype === Object.prototype;
}
