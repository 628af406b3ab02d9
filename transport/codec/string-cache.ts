/**
 * A direct-mapped cache of short ASCII strings. Keys and words repeat, and finding a cached string
 * is cheaper than creating one. A collision replaces the previous entry.
 */
const SLOTS = 4_096;
const TEXT_BYTES_MAX = 32;
const PRIME = 16_777_619;

export class StringCache {
  readonly #texts = new Array<string>(SLOTS).fill('');

  /** Returns undefined for a string that is too long or not ASCII. */
  find(bytes: Buffer, start: number, size: number): string | undefined {
    if (size > TEXT_BYTES_MAX) return undefined;
    const end = start + size;
    let hash = size;
    for (let at = start; at < end; at++) {
      const byte = bytes[at] as number;
      if (byte >= 0x80) return undefined;
      hash = Math.imul(hash ^ byte, PRIME);
    }
    const slot = (hash ^ (hash >>> 15)) & (SLOTS - 1);
    const known = this.#texts[slot] as string;
    if (known.length === size && isSame(known, bytes, start)) return known;
    const made = bytes.toString('latin1', start, end);
    this.#texts[slot] = made;
    return made;
  }
}

function isSame(text: string, bytes: Buffer, start: number): boolean {
  for (let at = 0; at < text.length; at++) {
    if (text.charCodeAt(at) !== bytes[start + at]) return false;
  }
  return true;
}
