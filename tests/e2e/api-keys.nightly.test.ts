/** Processes that change the API keys of one data directory at the same time. */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { API_KEYS_FILE, readKeys } from '../../runtime/index.ts';
import { dataDir, finished, root } from '../support/skein-command.ts';

const CREATE = `
import { ApiKeys } from './api/http/api-keys.ts';
import { realPorts } from './host/index.ts';
const keys = new ApiKeys(process.argv[1], realPorts);
for (let at = 0; at < 100; at++)
  if (!keys.create({ name: 'k', tenant: 't', role: 'reader', expiresAtMs: null }).ok) process.exit(1);`;

it('loses no key that was created', async () => {
  const { path, remove } = dataDir();
  onTestFinished(remove);
  const args = ['--input-type=module', '-e', CREATE, path];
  const create = () => finished(spawn(process.execPath, args, { cwd: root }));
  expect(await Promise.all([create(), create(), create()])).toMatchObject(
    Array(3).fill({ code: 0 }),
  );
  expect(readKeys(join(path, API_KEYS_FILE)).value).toHaveLength(300);
});
