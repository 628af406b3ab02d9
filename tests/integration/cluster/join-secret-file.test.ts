import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { readJoinSecret } from '../../../cluster/index.ts';
import { dataDir } from '../../support/skein-command.ts';

const SECRET = '0123456789abcdef'.repeat(4);
const folder = dataDir();
afterAll(folder.remove);

function read(content: string | Buffer) {
  const joinSecretFile = join(folder.path, 'secret');
  writeFileSync(joinSecretFile, content);
  return readJoinSecret({ joinSecretFile });
}

it('reads the UTF-16 file that PowerShell writes', () => {
  expect(read(Buffer.from(`\ufeff${SECRET}\r\n`, 'utf16le'))).toEqual({ ok: true, value: SECRET });
});

it('does not echo a secret that is given in place of its file', () => {
  const result = readJoinSecret({ joinSecretFile: join(folder.path, SECRET) });
  expect(result).toMatchObject({ error: { code: 'FILE_UNREADABLE' } });
  expect(JSON.stringify(result)).not.toContain(SECRET);
  const joinSecretFile = join(folder.path, SECRET, 'missing');
  expect(readJoinSecret({ joinSecretFile })).toMatchObject({
    error: { details: { file: joinSecretFile } },
  });
});

it('names the flag in an error', () => {
  const naming = (argument: string) => ({ error: { details: { argument } } });
  expect(read('short')).toMatchObject(naming('--join-secret-file'));
  expect(readJoinSecret({ joinSecret: 'short' })).toMatchObject(naming('--join-secret'));
});
