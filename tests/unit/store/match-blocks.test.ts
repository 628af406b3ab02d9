import { expect, it } from 'vitest';
import { MatchBlocks } from '../../../store/journal/match-blocks.ts';

it('lets each of two followers skip up to the block of its own next event', () => {
  const matches = new MatchBlocks();
  const followers = [['index'], ['meter']];
  for (const texts of followers) matches.skip(texts, 255, 255);
  const marked = { 600: 'index', 1100: 'meter' };
  for (let at = 256; at <= 2_000; at++) matches.note(at, marked[at] ?? 'item');
  expect(followers.map((texts) => matches.skip(texts, 255, 2_000))).toEqual([511, 1_023]);
});
