import { afterAll, expect, it } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { scanDeployment } from '../../../skills/index.ts';
import { FULL } from '../../support/tiers.ts';
import { folderWith, removeFolders, WORKFLOW } from './shop.ts';

afterAll(removeFolders);

it('reports the progress of a build of many files', FULL, async () => {
  const files = Array.from({ length: 11 }, (_, at) => [
    `w${at}.ts`,
    `${WORKFLOW}export default workflow('w${at}', async () => ${at});`,
  ]);
  const { build } = valueIn(await scanDeployment(folderWith(Object.fromEntries(files))));
  const lines = [];
  valueIn(await build({ onProgress: (line) => lines.push(line) }));
  expect(lines).toEqual(['bundled 10 of 11 files of shop']);
});
