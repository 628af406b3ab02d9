import { describe, expect, it } from 'vitest';
import { LIMITS } from '../../../contracts/index.ts';
import { FairShare } from '../../../transport/links/fair-share.ts';

const BOUND = LIMITS.linkBacklogBytes;

describe('a link with a backlog', () => {
  it('admits every sender up to a quarter of the limit, and none above the limit', () => {
    const share = new FairShare();
    for (let each = 0; each < 1_000; each++) expect(share.admits('flood', BOUND / 4)).toBe(true);
    expect(share.admits('other', BOUND + 1)).toBe(false);
  });

  it('keeps capacity for other senders when one floods it', () => {
    const share = new FairShare();
    for (let each = 0; each < 1_000; each++) share.admits('flood', BOUND / 3);
    for (const other of ['a', 'b', 'c']) expect(share.admits(other, BOUND / 3)).toBe(true);
    expect(share.admits('flood', BOUND * 0.75)).toBe(false);
    for (const other of ['a', 'b', 'c', 'new']) {
      expect(share.admits(other, BOUND * 0.75)).toBe(true);
    }
  });

  it('gives the whole capacity to a sole sender', () => {
    const share = new FairShare();
    for (let each = 0; each < 1_000; each++) expect(share.admits('one', BOUND * 0.9)).toBe(true);
  });

  it('resets its counts once the backlog has cleared', () => {
    const share = new FairShare();
    for (let each = 0; each < 1_000; each++) share.admits('flood', BOUND / 3);
    share.admits('other', BOUND / 3);
    share.admits('other', 0);
    expect(share.admits('flood', BOUND * 0.75)).toBe(true);
  });
});
