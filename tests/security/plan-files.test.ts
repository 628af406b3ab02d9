/**
 * A plan reads only the files that the plan or its input names, never files that a skill's output
 * names.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { itemsOf } from '../../runs/engine/plans/step-items.ts';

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
  ['a list element', ['${steps.find.first}']],
  ['part of a path', ['${input.folder}/${steps.find.name}']],
  ['an indexed element', ['/dev/null', '${steps["find"].files[0]}']],
  ['an item of another loop', ['${item}']],
])('a step’s output cannot name a file: %s', (_, items) => {
  expect(filesOf(items)).toMatch(
    /^REFERENCE_UNRESOLVED: .*only the plan and its input may name files/,
  );
});

it('the plan and its input can name files', () => {
  expect(filesOf('${input.files}')).toEqual([]);
  expect(filesOf(['${input.folder}/node.key'])).toEqual([secret]);
  expect(filesOf([secret])).toEqual([secret]);
});
