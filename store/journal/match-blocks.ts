/**
 * Notes, while events are written, which blocks of the journal have a text that a follower selects. The
 * follower then passes the others without reading them, such as the items of a busy stream.
 */
const BLOCK_EVENTS = 256;

const blockOf = (sequence: number): number => Math.floor(sequence / BLOCK_EVENTS);

export class MatchBlocks {
  #texts: readonly string[] = [];
  /** Nothing is known about the blocks before this one. */
  #first = Infinity;
  readonly #matched = new Set<number>();

  note(sequence: number, event: string): void {
    const block = blockOf(sequence);
    if (!this.#matched.has(block) && this.#texts.some((text) => event.includes(text)))
      this.#matched.add(block);
  }

  /** Returns a sequence from `after` to the journal's `last`, such that no event in between has one of the texts. */
  skip(texts: readonly string[], after: number, last: number): number {
    if (texts !== this.#texts) {
      this.#texts = texts;
      this.#first = blockOf(last) + 1;
    }
    let block = blockOf(after + 1);
    if (block < this.#first || after >= last) return after;
    while (block < blockOf(last) && !this.#matched.has(block)) block++;
    for (; this.#first < block; this.#first++) this.#matched.delete(this.#first);
    return Math.max(after, block * BLOCK_EVENTS - 1);
  }
}
