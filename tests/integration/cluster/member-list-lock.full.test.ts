/** Invitations are created by several commands at once, while the node changes the same list. */
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';

const module = new URL('../../../cluster/join/invitation.ts', import.meta.url).href;
const ADD_LINES = `
  import { changeList } from '${module}';
  const [, file, name] = process.argv;
  for (let at = 0; at < 100; at++) {
    const changed = changeList(file, (lines) => [...lines, '# added ' + name + at]);
    if (!changed.ok) throw new Error(changed.error.message);
  }`;

it('concurrent changes of a member list all take effect', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'skein-member-list-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'member-keys');
  const add = (name: string) =>
    promisify(execFile)(process.execPath, ['--input-type=module', '-e', ADD_LINES, file, name]);
  await Promise.all(['a', 'b', 'c'].map(add));
  expect(readFileSync(file, 'utf8').match(/^# added /gm)).toHaveLength(300);
});
