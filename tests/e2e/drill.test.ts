/** `skein drill` checks its arguments and runbooks before it starts a node. `tests/long/runbooks.nightly.test.ts` executes the runbooks. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it, vi } from 'vitest';
import { drillCommand } from '../../cli/troubleshoot/drill.ts';
import { loadRunbook } from '../../cli/troubleshoot/runbook.ts';
import { valueIn } from '../../contracts/index.ts';
import { dataDir } from '../support/skein-command.ts';

const data = dataDir();
afterAll(data.remove);
const withoutLoad = join(data.path, 'without-load.md');
writeFileSync(withoutLoad, valueIn(loadRunbook('full-disk')).text.replace('--yes &', '--yes'));

it.each([
  ['no runbook', [], false, { code: 'ARGUMENT_INVALID', details: { found: 'none' } }],
  ['a runbook and --all', ['full-disk'], true, { details: { found: 'both' } }],
  [
    'a misspelt second name',
    ['partition', 'ful-disk'],
    false,
    { details: { expected: 'full-disk' } },
  ],
  ['a runbook without a load', [withoutLoad], false, { details: { pointer: '## Drill' } }],
])('refuses %s', async (_what, names, all, error) => {
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  const code = await drillCommand({ data: data.path, json: true, all }, names);
  const printed = write.mock.calls.map(([text]) => text).join('');
  write.mockRestore();
  expect(JSON.parse(printed)).toMatchObject({ error });
  expect(code).toBe(2);
});
