/** A plan reads files for its steps: those that the plan or its input names, never those that a skill would like to see. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { itemsOf } from '../../runs/engine/step-items.ts';

const folder = mkdtempSync(join(tmpdir(), 'skein-plan-files-'));
const secret = join(folder, 'node.key');
writeFileSync(secret, 'CANARY');
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const scope = {
  input: { files: [], folder },
  steps: { find: { files: [secret], first: secret, name: 'node.key' } },
  item: secret,
};
const filesOf = (items: unknown) => {
  const found = itemsOf(
    { id: 'read', skill: 'reader', forEach: { items, chunkBytes: 1_024 } },
    scope,
  );
  return found.ok ? found.value : `${found.error.code}: ${found.error.message}`;
};

it.each<[string, unknown]>([
  ['a list', '${steps.find.files}'],
  ['one in a list', ['${steps.find.first}']],
  ['a part of a name', ['${input.folder}/${steps.find.name}']],
  ['a part of a list', ['/dev/null', '${steps["find"].files[0]}']],
  ['an item of another loop', ['${item}']],
])('an output of a step names no file: %s', (_, items) => {
  expect(filesOf(items)).toMatch(/^REFERENCE_UNRESOLVED: .*files are named by the plan/);
});

it('the plan and its input do', () => {
  expect(filesOf('${input.files}')).toEqual([]);
  expect(filesOf(['${input.folder}/node.key'])).toEqual([secret]);
  expect(filesOf([secret])).toEqual([secret]);
});
