/** `file_parse` returns the rows of a large CSV file, however badly it compresses. */
import { createCipheriv } from 'node:crypto';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { startNode } from '../../../entry/start.ts';
import { valueIn } from '../../conformance/journal-suite.ts';

const ROWS = 600_000;

it('reads the last rows of 50 MB of random tokens', { timeout: 180_000 }, async () => {
  using folder = fs.mkdtempDisposableSync(join(tmpdir(), 'skein-large-csv-'));
  const file = join(folder.path, 'tokens.csv');
  const random = createCipheriv('aes-128-ctr', Buffer.alloc(16), Buffer.alloc(16));
  const rows = Array.from({ length: ROWS }, (_, id) => ({
    id,
    token: random.update(Buffer.alloc(57)).toString('base64'),
  }));
  fs.writeFileSync(file, `id,token\n${rows.map(({ id, token }) => `${id},${token}\n`).join('')}`);
  expect(fs.statSync(file).size).toBeGreaterThan(50e6);

  const node = valueIn(await startNode({ dataDir: 'memory', threads: 1 }));
  onTestFinished(() => node.close());
  const step = {
    id: 'read',
    skill: 'file_parse',
    forEach: { items: [file], encoding: 'base64' },
    input: { name: '${item.name}', data: '${item.data}', offset: ROWS - 2 },
  };
  const plan = { plan: 'large', steps: [step], output: '${steps.read}' };
  expect(await node.execute({ target: { kind: 'plan', plan } })).toMatchObject({
    value: [{ rows: rows.slice(-2), totalRows: ROWS }],
  });
});
