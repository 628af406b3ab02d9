/**
 * Notes, while events are written, which blocks of the journal have a text that a follower selects. The
 * follower then passes the others without reading them, such as the items of a busy stream.
 */
import { keepNewest } from '../../contracts/index.ts';

const BLOCK_EVENTS = 256;
const FOLLOWERS_MAX = 4;

const blockOf = (sequence: number): number => Math.floor(sequence / BLOCK_EVENTS);

/** What is known for one follower. */
interface Matches {
  /** Nothing is known about the blocks before this one. */
  first: number;
  readonly blocks: Set<number>;
}

export class MatchBlocks {
  /** A follower is recognised by its list of texts. */
  readonly #followers = new Map<readonly string[], Matches>();

  note(sequence: number, event: string): void {
    const block = blockOf(sequence);
    for (const [texts, { blocks }] of this.#followers)
      if (!blocks.has(block) && texts.some((text) => event.includes(text))) blocks.add(block);
  }

  /** Returns a sequence from `after` to the journal's `last`, such that no event in between has one of the texts. */
  skip(texts: readonly string[], after: number, last: number): number {
    const matches = this.#followers.get(texts) ?? { first: blockOf(last) + 1, blocks: new Set() };
    keepNewest(this.#followers, texts, matches, FOLLOWERS_MAX);
    let block = blockOf(after + 1);
    if (block < matches.first || after >= last) return after;
    while (block < blockOf(last) && !matches.blocks.has(block)) block++;
    for (; matches.first < block; matches.first++) matches.blocks.delete(matches.first);
    return Math.max(after, block * BLOCK_EVENTS - 1);
  }
}
