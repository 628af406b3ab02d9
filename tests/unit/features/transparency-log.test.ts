import { createHash } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, it } from 'vitest';
import { seededRandom } from '../../../chaos/environment/index.ts';
import { verifyConsistency } from '../../../features/receipts/checkpoints.ts';
import { TransparencyLog } from '../../../features/receipts/transparency-log.ts';
import { newSeed, nodeKeyOf } from '../../../transport/index.ts';
import { codeIn, valueIn } from '../../conformance/journal-suite.ts';
import { FULL } from '../../support/tiers.ts';

const key = nodeKeyOf(newSeed(seededRandom('log')));
const folders: string[] = [];
afterEach(() => {
  for (const folder of folders.splice(0)) rmSync(folder, { recursive: true });
});
const folderOf = (): string => {
  const folder = mkdtempSync(join(tmpdir(), 'skein-log-'));
  folders.push(folder);
  return folder;
};
const open = (folder: string) =>
  TransparencyLog.open({ folder, key: { ...key, name: 'skein.dev/a' } });

const sha256 = (...parts: readonly Uint8Array[]) =>
  createHash('sha256').update(Buffer.concat(parts)).digest();
/** A literal implementation of RFC 6962, section 2.1. */
function rootOf(entries: readonly Uint8Array[]): Buffer {
  if (entries.length < 2) return entries[0] ? sha256(Buffer.of(0), entries[0]) : sha256();
  let split = 1;
  while (split * 2 < entries.length) split *= 2;
  return sha256(Buffer.of(1), rootOf(entries.slice(0, split)), rootOf(entries.slice(split)));
}
const rootIn = (checkpoint: string): Buffer =>
  Buffer.from(checkpoint.split('\n')[2] ?? '', 'base64');
const entryOf = (at: number): Buffer => sha256(Buffer.from(String(at)));

it('matches the roots of the published test vectors', () => {
  const log = valueIn(open(folderOf()));
  const published = [
    ['', '6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d'],
    ['00', 'fac54203e7cc696cf0dfcb42c92a1d9dbaf70ad9e621f4bd8d98662f00e3c125'],
    ['10', 'aeb6bcfe274b70a14fb067a5e5578264db0fa9b51af5e0ba159158f329e06e77'],
    ['2021', 'd37ee418976dd95753c1c73862b9398fa2a2cf9b4ff0fdfe8b30cd95209614b7'],
    ['3031', '4e3bbb1f7b478dcfe71fb631631519a3bca12c9aefca1612bfce4c13a86264d4'],
    ['40414243', '76e67dadbcdf1e10e1b74ddc608abd2f98dfb16fbce75277b5232a127f2087ef'],
    ['5051525354555657', 'ddb89be403809e325750d3d263cd78929c2942b7942a34b77e122c9594a74c8c'],
    [
      '606162636465666768696a6b6c6d6e6f',
      '5dc9da79a70659a9ad559cb701ded9a2ab9d823aad2f4960cfe370eff4604328',
    ],
  ] as const;
  for (const [entry, root] of published) {
    valueIn(log.add(Buffer.from(entry, 'hex')));
    expect(rootIn(log.checkpoint()).toString('hex')).toBe(root);
  }
});

it('proves inclusion at every size, across tile boundaries', FULL, () => {
  const folder = folderOf();
  const log = valueIn(open(folder));
  const entries: Buffer[] = [];
  for (const size of [1, 2, 3, 7, 255, 256, 257, 300, 511, 512, 70_000]) {
    const more = Array.from({ length: size - entries.length }, (_, at) =>
      entryOf(entries.length + at),
    );
    entries.push(...more);
    valueIn(log.add(...more));
    const root = rootOf(entries);
    expect(rootIn(log.checkpoint())).toEqual(root);
    for (const index of new Set([0, 1, 255, 256, size >> 1, size - 1].filter((at) => at < size))) {
      const [, ...path] = log.proofOf(index).split('\n\n')[0]?.split('\n').slice(1) ?? [];
      // From the leaf upwards, the index and the size determine the side of each sibling.
      const sides: boolean[] = [];
      for (let [at, start, end] = [index, 0, size]; end - start > 1;) {
        let split = 1;
        while (split * 2 < end - start) split *= 2;
        const isLeft = at < start + split;
        sides.unshift(isLeft);
        [at, start, end] = isLeft ? [at, start, start + split] : [at, start + split, end];
      }
      expect(path).toHaveLength(sides.length);
      const found = path.reduce(
        (hash, text, at) => {
          const beside = Buffer.from(text, 'base64');
          return sha256(Buffer.of(1), ...(sides[at] ? [hash, beside] : [beside, hash]));
        },
        sha256(Buffer.of(0), entries[index] ?? Buffer.alloc(0)),
      );
      expect(found).toEqual(root);
    }
  }
  // In the served layout, 70,000 entries are 273 full tiles and a partial one of 112, plus the
  // levels above.
  for (const file of [
    '0/272',
    '0/273.p/112',
    '1/000',
    '1/001.p/17',
    '2/000.p/1',
    'entries/273.p/112',
  ])
    expect(existsSync(join(folder, 'tile', file)), file).toBe(true);
  expect(existsSync(join(folder, 'tile/0/000.p'))).toBe(false);
});

it('proves consistency with every earlier state, and with no other state', () => {
  const log = valueIn(open(folderOf()));
  const roots: Buffer[] = [rootOf([])];
  const entries = Array.from({ length: 300 }, (_, at) => entryOf(at));
  const sizes = [1, 2, 3, 4, 5, 6, 7, 8, 9, 15, 16, 17, 255, 256, 257, 299, 300];
  for (const size of sizes) {
    valueIn(log.add(...entries.slice(log.size, size)));
    roots[size] = rootIn(log.checkpoint());
    for (const before of [0, ...sizes.filter((each) => each <= size)]) {
      const proof = log.consistencyProof(before);
      const now = { size, root: roots[size] };
      const earlier = { size: before, root: roots[before] ?? Buffer.alloc(0) };
      expect(verifyConsistency(earlier, now, proof), `${before} to ${size}`).toBe(true);
      if (before === 0) continue;
      expect(verifyConsistency({ size: before, root: entryOf(7) }, now, proof)).toBe(false);
      expect(verifyConsistency(earlier, { size, root: entryOf(7) }, proof)).toBe(false);
      if (proof.length > 0) expect(verifyConsistency(earlier, now, proof.slice(1))).toBe(false);
      expect(verifyConsistency(earlier, now, [...proof, entryOf(1)])).toBe(false);
    }
  }
});

it('resumes after a restart, finds its entries, and drops those beyond the checkpoint', () => {
  const folder = folderOf();
  const first = valueIn(open(folder));
  expect(valueIn(first.add(entryOf(1), entryOf(2)))).toBe(0);
  // Simulate a crash before the checkpoint was written.
  const before = readFileSync(join(folder, 'checkpoint'));
  valueIn(first.add(entryOf(3)));
  writeFileSync(join(folder, 'checkpoint'), before);
  const next = valueIn(open(folder));
  expect([2, 3].map((at) => next.find(entryOf(at)))).toEqual([1, undefined]);
  expect(valueIn(next.add(entryOf(4)))).toBe(2);
  expect(rootIn(next.checkpoint())).toEqual(rootOf([1, 2, 4].map(entryOf)));
  expect(valueIn(open(folder)).size).toBe(3);
});

it('resumes from a checkpoint that is older than a full tile', () => {
  const folder = folderOf();
  const entries = Array.from({ length: 255 }, (_, at) => entryOf(at));
  const first = valueIn(open(folder));
  valueIn(first.add(...entries));
  const before = readFileSync(join(folder, 'checkpoint'));
  valueIn(first.add(entryOf(1_000)));
  writeFileSync(join(folder, 'checkpoint'), before);
  const next = valueIn(open(folder));
  expect(rootIn(next.checkpoint())).toEqual(rootOf(entries));
  valueIn(next.add(entryOf(2_000), entryOf(2_001)));
  expect(rootIn(next.checkpoint())).toEqual(rootOf([...entries, entryOf(2_000), entryOf(2_001)]));
  expect(valueIn(open(folder)).size).toBe(257);
});

it('fails to open when its files are inconsistent', () => {
  const folder = folderOf();
  valueIn(valueIn(open(folder)).add(entryOf(1), entryOf(2)));
  writeFileSync(join(folder, 'tile/0/000.p/2'), Buffer.alloc(64));
  expect(codeIn(open(folder))).toBe('FILE_UNREADABLE');
  rmSync(join(folder, 'tile'), { recursive: true });
  expect(codeIn(open(folder))).toBe('FILE_UNREADABLE');
});
