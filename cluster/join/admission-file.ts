/**
 * The `admission.json` file of a data directory that has joined with a join secret. It holds the
 * admission key and the newest documents that the directory has seen, but not the join secret.
 */
import fs from 'node:fs';
import { join } from 'node:path';
import Type from 'typebox';
import { checker, failure, type Result, reasonOf, success } from '../../contracts/index.ts';
import { writeFileDurably } from '../../store/index.ts';
import { STORED_KEY } from './cluster-file.ts';
import { secretIdOf } from './cluster-record.ts';
import type { ClusterKeys } from './join-secret.ts';
import type { Documents } from './join-secret-documents.ts';
import { unwrapKey, wrapKey } from './master-key.ts';

const ADMISSION_JSON = 'admission.json';
const OWNER_ONLY = 0o600;

/** What a member that joined with a secret keeps between starts. */
export interface Credentials {
  readonly keys: ClusterKeys;
  readonly seen: Documents;
}

const document = Type.Object({ number: Type.Integer(), text: Type.String() });
const check = checker(
  Type.Object({
    secretId: Type.String(),
    seed: Type.String({ pattern: STORED_KEY }),
    secrets: document,
    roster: document,
  }),
);

/**
 * Returns undefined unless the directory joined the cluster of this cluster secret with a join
 * secret. Fails with FILE_UNREADABLE.
 */
export function readCredentials(
  dataDir: string,
  secret: string | undefined,
): Result<Credentials | undefined> {
  const file = join(dataDir, ADMISSION_JSON);
  if (secret === undefined || !fs.existsSync(file)) return success(undefined);
  const unreadable = (why: string) =>
    failure('FILE_UNREADABLE', {
      file,
      reason: `${why}; delete the file and start the node with the join secret`,
    });
  try {
    const checked = check(JSON.parse(fs.readFileSync(file, 'utf8')));
    if (!checked.ok) return unreadable('the file is damaged');
    const { secretId, seed, secrets, roster } = checked.value;
    if (secretId !== secretIdOf(secret)) return success(undefined);
    return success({ keys: { secret, seed: unwrapKey(dataDir, seed) }, seen: { secrets, roster } });
  } catch (thrown) {
    // A syntax error would quote the key.
    return unreadable(thrown instanceof SyntaxError ? 'the file is damaged' : reasonOf(thrown));
  }
}

/** Fails with FILE_UNWRITABLE. */
export function writeCredentials(dataDir: string, { keys, seen }: Credentials): Result<void> {
  const file = join(dataDir, ADMISSION_JSON);
  const content = { secretId: secretIdOf(keys.secret), seed: wrapKey(dataDir, keys.seed), ...seen };
  try {
    writeFileDurably(file, `${JSON.stringify(content, null, 2)}\n`, OWNER_ONLY);
    return success(undefined);
  } catch (thrown) {
    return failure('FILE_UNWRITABLE', { file, reason: reasonOf(thrown) });
  }
}
