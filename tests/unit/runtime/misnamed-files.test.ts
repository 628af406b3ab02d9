/** Files that look like configuration, and would be ignored. */
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { misnamedFilesIn } from '../../../runtime/index.ts';

function folderWith(...files: string[]): string {
  const folder = mkdtempSync(join(tmpdir(), 'skein-misnamed-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const file of files) writeFileSync(join(folder, file), '');
  return folder;
}

it.each([
  ['tenants.yml', 'tenants.yaml'],
  ['Tenants.YAML', 'tenants.yaml'],
  ['polcy.cedar', 'policy.cedar'],
  ['policy.cedar.txt', 'policy.cedar'],
  ['schedule.yaml', 'schedules.yaml'],
])('takes %s for %s, unless that exists too', (name, meant) => {
  expect(misnamedFilesIn(folderWith(name))).toEqual([
    {
      file: expect.stringContaining(name),
      reason: expect.stringContaining(`rename it to ${meant}`),
    },
  ]);
  expect(misnamedFilesIn(folderWith(name, meant))).toEqual([]);
});

it('reports a broken link, and neither plans, backups nor the files of a data directory', () => {
  const folder = folderWith(
    'report.yaml',
    'tenants.yaml.bak',
    'cluster.json',
    'peers.yaml',
    'secrets.yaml',
  );
  symlinkSync('nowhere', join(folder, 'policy.cedar'));
  expect(misnamedFilesIn(folder).map(({ file }) => basename(file))).toEqual(['policy.cedar']);
});
