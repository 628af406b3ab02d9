import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { commandLineOf, settingOf } from '../../../contracts/index.ts';
import { readClusterFile } from '../../../ops/groups/cluster-file.ts';

const MIB = 1_048_576;
const journalSize = settingOf('journalMiB').kind;
const threadHeap = settingOf('threadHeapMiB').kind;

describe('a size in a flag or variable', () => {
  it.each([
    ['2048', 2_048],
    ['2GiB', 2_048],
    ['2 GiB', 2_048],
    ['1.5GiB', 1_536],
    ['512MiB', 512],
    ['65536KiB', 64],
    ['0.0625TiB', 65_536],
    ['16.384GB', 15_625],
  ])('%s is %d MiB', (text, value) => {
    expect([journalSize.read(text), threadHeap.read(text)]).toEqual([value, value]);
  });

  it.each([
    ['2GB', 2e9],
    ['500MB', 5e8],
    ['1TB', 1e12],
    ['100000.001kB', 100_000_001],
  ])('the journal size %s is exactly %d bytes, also in a child process', (text, bytes) => {
    const journalMiB = journalSize.read(text) as number;
    expect(journalMiB * MIB).toBe(bytes);
    expect(commandLineOf({ journalMiB }).args).toEqual(['--journal-size', text]);
  });

  it.each(['2G', '2gb', '2Gb', '2Gi', '99999KB', '100.5', '1,5GiB', '1e3MiB', '-2GiB', 'GiB', ''])(
    '"%s" is rejected as ambiguous or malformed',
    (text) =>
      expect([journalSize.read(text), threadHeap.read(text)]).toEqual([undefined, undefined]),
  );

  it('is rejected instead of rounded', () => {
    expect(threadHeap.read('1GB')).toBeUndefined();
    expect(threadHeap.read('100.5MiB')).toBeUndefined();
    expect(journalSize.read('1.1GiB')).toBeUndefined();
  });

  it.each(['15', '15MiB', '16MB', '0GiB', '2TiB'])('%s is rejected as out of range', (text) => {
    expect(journalSize.read(text)).toBeUndefined();
  });
});

describe('a size in cluster.yaml', () => {
  const read = (group: string) => {
    const folder = mkdtempSync(join(tmpdir(), 'skein-sizes-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const file = join(folder, 'cluster.yaml');
    writeFileSync(file, `journalMiB: 2GiB\ngroups:\n  - name: a\n    count: 1\n    ${group}\n`);
    return readClusterFile(file, '0.1.0');
  };

  it.each(['threadHeapMiB: 1GiB', 'threadHeapMiB: 1024', 'limits: { threadHeapMiB: 1GiB }'])(
    'is read from %s',
    async (group) => {
      const settings = { journalMiB: 2_048, threadHeapMiB: 1_024 };
      expect(await read(group)).toMatchObject({ value: { nodes: [{ settings }] } });
    },
  );

  it.each(['1GB', '1G', '1TiB', '32'])(
    '%s is rejected with its line and the range',
    async (size) => {
      expect(await read(`threadHeapMiB: ${size}`)).toMatchObject({
        error: {
          code: 'CONFIG_INVALID',
          details: { line: 5, pointer: '/groups/0/threadHeapMiB', expected: threadHeap.takes },
        },
      });
      expect(threadHeap.takes).toContain('from 64MiB to 64GiB that is a whole number of MiB');
    },
  );
});
