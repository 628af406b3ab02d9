/**
 * Holds back a tool's items from one that ends with half of a character until that half is completed or
 * abandoned. An abandoned half becomes U+FFFD in its own item, so the tool's stream gains no item.
 */
import type { Json } from '../../contracts/index.ts';
import { VALUE_TAG } from '../../contracts/values/rich-values.ts';
import { REPLACEMENT_CHARACTER, SplitCharacters } from '../../contracts/values/split-characters.ts';

export interface EncodedItem {
  readonly json: Json;
  readonly bytes: number;
}

export class HeldItems {
  readonly #characters = new SplitCharacters();
  readonly #items = new Map<number, EncodedItem>();
  #bytes = 0;

  get count(): number {
    return this.#items.size;
  }

  get bytes(): number {
    return this.#bytes;
  }

  add(value: unknown, encode: (item: unknown) => EncodedItem): void {
    const item = encode(this.#characters.join(value));
    this.#items.set(this.#characters.count, item);
    this.#bytes += item.bytes;
  }

  /** Removes and returns the items that wait for nothing. With `isFinal`, these are all items. */
  release(isFinal: boolean): readonly EncodedItem[] {
    for (const { item: number, keys } of this.#characters.takeAbandoned(isFinal)) {
      const item = this.#items.get(number);
      if (!item) continue;
      const added = Buffer.byteLength(REPLACEMENT_CHARACTER);
      this.#items.set(number, {
        json: withReplacement(item.json, keys),
        bytes: item.bytes + added,
      });
      this.#bytes += added;
    }
    const released: EncodedItem[] = [];
    for (const [number, item] of this.#items) {
      if (number >= this.#characters.firstIncomplete) break;
      this.#items.delete(number);
      this.#bytes -= item.bytes;
      released.push(item);
    }
    return released;
  }
}

/** Appends U+FFFD to the string at `keys`. */
function withReplacement(json: Json, keys: readonly string[]): Json {
  if (typeof json === 'string') return json + REPLACEMENT_CHARACTER;
  if (typeof json !== 'object' || json === null) return json;
  const [key, ...rest] = keys;
  // An object that has the tag as a key is encoded as a list of entries.
  const { [VALUE_TAG]: tag, value } = json as Record<string, unknown>;
  const given = tag === 'Object' ? (value as [string, Json][]) : Object.entries(json);
  const entries = given.map(([name, field]): [string, Json] => [
    name,
    name === key?.toWellFormed() ? withReplacement(field, rest) : field,
  ]);
  if (tag === 'Object') return { [VALUE_TAG]: tag, value: entries };
  return Array.isArray(json) ? entries.map(([, field]) => field) : Object.fromEntries(entries);
}
