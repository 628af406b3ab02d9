import { appendFileSync, mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { seededRandom } from '../../../chaos/environment/index.ts';
import {
  keyText,
  MemberKeys,
  newSeed,
  nodeKeyOf,
  openMemberList,
  readMemberLine,
  writeMemberLine,
} from '../../../transport/index.ts';

const folder = mkdtempSync(join(tmpdir(), 'skein-members-'));
afterAll(() => rmSync(folder, { recursive: true }));

const [mine = '', yours = '', guest = ''] = ['mine', 'yours', 'guest'].map((name) =>
  keyText(nodeKeyOf(newSeed(seededRandom(name))).publicKey),
);

it('reflects the current file and excludes invitations', () => {
  const file = join(folder, 'list');
  const members = new MemberKeys(file);
  expect(members.has(mine)).toBe(false);
  writeFileSync(file, `# one of us\n  node ${mine}  n1\r\ninvited ${guest} n3 2026-12-18\n`);
  const has = () => [mine, yours, guest].map((key) => members.has(key));
  expect(has()).toEqual([true, false, false]);
  appendFileSync(file, `group ${yours} machine-2`);
  expect(has()).toEqual([true, true, false]);
  writeFileSync(file, `node ${yours} n2\n`);
  expect(has()).toEqual([false, true, false]);
  // An unreadable file evicts no member.
  truncateSync(file, 5_000_000);
  expect(has()).toEqual([false, true, false]);
  rmSync(file);
  expect(has()).toEqual([false, false, false]);
});

it('round-trips valid lines and rejects invalid ones', () => {
  const lines = [
    { kind: 'node', key: mine, name: 'n1' },
    { kind: 'group', key: yours, name: 'machine-2' },
    { kind: 'invited', key: guest, name: 'machine.3', untilMs: 1_781_000_000_000 },
  ] as const;
  for (const line of lines) expect(readMemberLine(writeMemberLine(line))).toEqual(line);
  const wrong = ['', mine, `node ${mine}`, `${mine} n1`, `root ${mine} n1`, `node ${mine} a/b`];
  const late = [`node ${mine.slice(1)} n1`, `invited ${mine} n1`, `invited ${mine} n1 soon`];
  for (const text of [...wrong, ...late]) expect(readMemberLine(text)).toBeUndefined();
});

it('reports an invalid line by number, and never treats an unreadable file as empty', () => {
  const file = join(folder, 'wrong');
  expect(openMemberList(file)).toMatchObject({ error: { code: 'FILE_UNREADABLE' } });
  expect(openMemberList(folder)).toMatchObject({ error: { code: 'FILE_UNREADABLE' } });
  writeFileSync(file, `node ${mine} n1\n\nn2 ${yours}\n`);
  expect(openMemberList(file)).toMatchObject({
    error: { code: 'CONFIG_INVALID', message: expect.stringContaining('line 3') },
  });
  writeFileSync(file, `# ${'x'.repeat(4_194_304)}`);
  expect(openMemberList(file)).toMatchObject({ error: { code: 'FILE_UNREADABLE' } });
});
