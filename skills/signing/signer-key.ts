/**
 * An author's ed25519 signing key, stored in a file that only its owner can read. The file is never
 * overwritten.
 */
import { hash as digest } from 'node:crypto';
import { open, readFile, stat } from 'node:fs/promises';
import { failure, type Random, type Result, reasonOf, success } from '../../contracts/index.ts';
import { type NodeKey, newSeed, nodeKeyOf } from '../../transport/index.ts';

export type SignerKey = Pick<NodeKey, 'publicKey' | 'sign'>;

const OWNER_ONLY = 0o600;
const OTHERS = 0o077;
const RECORD = /^skein-signer-key 1 ([0-9a-f]{64}) [0-9a-f]{16}\n$/;

/**
 * Generates a key and writes it to a new file. Fails with FILE_UNWRITABLE, including when the file
 * exists.
 */
export async function makeSignerKey(file: string, random: Random): Promise<Result<SignerKey>> {
  const seed = newSeed(random);
  try {
    const handle = await open(file, 'wx', OWNER_ONLY);
    try {
      await handle.writeFile(recordOf(seed));
      await handle.sync();
    } finally {
      await handle.close();
    }
    return success(nodeKeyOf(seed));
  } catch (thrown) {
    const exists = (thrown as { readonly code?: string }).code === 'EEXIST';
    const reason = exists
      ? 'the file already exists, and a signing key is never overwritten'
      : reasonOf(thrown);
    return failure('FILE_UNWRITABLE', { file, reason });
  }
}

/** Reads a key file. Fails with SIGNER_KEY_UNUSABLE. */
export async function readSignerKey(file: string): Promise<Result<SignerKey>> {
  const unusable = (reason: string) => failure('SIGNER_KEY_UNUSABLE', { file, reason });
  try {
    const { mode } = await stat(file);
    if ((mode & OTHERS) !== 0)
      return unusable(
        `the file is accessible to other users (mode ${(mode & 0o777).toString(8)}); run chmod 600 on it`,
      );
    const text = await readFile(file, 'latin1');
    const [, hex = ''] = RECORD.exec(text) ?? [];
    const seed = Buffer.from(hex, 'hex');
    return recordOf(seed) === text ? success(nodeKeyOf(seed)) : unusable('the file is damaged');
  } catch (thrown) {
    const isMissing = (thrown as { readonly code?: string }).code === 'ENOENT';
    return unusable(isMissing ? 'the file does not exist' : reasonOf(thrown));
  }
}

function recordOf(seed: Uint8Array): string {
  const fields = `1 ${Buffer.from(seed).toString('hex')}`;
  return `skein-signer-key ${fields} ${digest('sha256', fields).slice(0, 16)}\n`;
}
