/** Tests that the checkers of `npm run drill -- activation` detect misbehaving owners. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { AckLog, overlaps, StoreChecker } from '../../drills/activation/checkers.ts';

const folder = mkdtempSync(join(tmpdir(), 'skein-checkers-'));
afterAll(() => rmSync(folder, { recursive: true }));

function checkWrites(
  ...writes: readonly [node: string, previous: number, position: number, isClaim?: true][]
) {
  const checker = new StoreChecker();
  for (const [at, [node, previous, position, isClaim]] of writes.entries())
    checker.hear('log', { id: `${node}.${at}`, owner: { node }, previous, position, isClaim });
  return checker;
}

function turns(...lines: readonly string[]): readonly string[] {
  const file = join(folder, `turns-${lines.length}-${lines[0]}`.replaceAll(/\W/g, '-'));
  writeFileSync(file, lines.map((line) => `${line}\n`).join(''));
  return [file, join(folder, 'of-a-node-that-never-ran')];
}

describe('the store checker', () => {
  it('accepts successive owners and counts the failovers', () => {
    const checker = checkWrites(
      ['a', 0, 1],
      ['a', 1, 2],
      ['a', 3, 4],
      ['b', 4, 9, true],
      ['b', 9, 10],
    );
    expect(checker).toMatchObject({ violations: [], writes: 5, failOvers: 1, missed: 1 });
  });

  it('detects a writer without a claim, a decreasing position and an overwritten record', () => {
    expect(checkWrites(['a', 0, 1], ['b', 1, 2]).violations).toHaveLength(1);
    expect(checkWrites(['a', 0, 1], ['b', 1, 9, true], ['a', 1, 2]).violations).toHaveLength(1);
    expect(checkWrites(['a', 0, 4], ['b', 3, 9, true]).violations).toHaveLength(1);
  });
});

describe('the turn checker', () => {
  it('accepts consecutive activations and skips a torn line', () => {
    const files = turns('k 5 a 100', 'k 5 a 200', 'k 9 b 201', 'j 7 c 150', 'k 9 b');
    expect(overlaps(files)).toEqual({ turns: 4, activations: 3, violations: [] });
  });

  it('detects overlapping activations', () => {
    expect(overlaps(turns('k 5 a 100', 'k 9 b 150', 'k 5 a 200')).violations).toHaveLength(1);
  });
});

describe('the acknowledgement log', () => {
  it('counts lost writes, and detects duplicate and unrequested counts', () => {
    const log = new AckLog();
    for (const count of [1, 2, 4]) log.answered('k', count);
    log.mayHaveCounted('k');
    expect(log.settle('k', 4)).toBe(0);
    expect(log.settle('k', 2)).toBe(1);
    expect(log.violations).toEqual([]);
    expect(log.settle('k', 5)).toBe(0);
    log.answered('k', 4);
    expect(log.violations).toHaveLength(2);
  });
});
