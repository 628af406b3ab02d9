/**
 * Encrypts each object of a backup with AES-256-GCM, under a key of that backup alone. The manifest is
 * encrypted too, and has every object's checksum, so none can be swapped, cut or left out.
 */
import { createCipheriv, createDecipheriv, scryptSync } from 'node:crypto';
import { readFileSync } from 'node:fs';
import Type from 'typebox';
import { checker, failure, type Result, reasonOf, success } from '../../contracts/index.ts';
import { realRandom } from '../../host/index.ts';
import type { Archive } from './archive-location.ts';
import {
  ENCRYPTED_FORMAT,
  MANIFEST_FILE,
  type Manifest,
  manifestIn,
  readManifestFile,
} from './manifest.ts';

const KEY_FLAG = '--encryption-key-file';
const KEY_LENGTH_MIN = 32;
const CIPHER = 'aes-256-gcm';
const [SALT_BYTES, NONCE_BYTES, TAG_BYTES] = [16, 12, 16];
const SCRYPT = { N: 2 ** 14, r: 8, p: 1 };

const checkEnvelope = checker(
  Type.Object({
    format: Type.Literal(ENCRYPTED_FORMAT),
    salt: Type.String(),
    /** Tells a wrong key from a damaged manifest. */
    keyCheck: Type.String(),
    manifest: Type.String(),
  }),
);

/** Reads a key, without the line break at its end. Fails with FILE_UNREADABLE or ARGUMENT_INVALID. */
export function readBackupKey(file: string | undefined): Result<Buffer | undefined> {
  if (file === undefined) return success(undefined);
  try {
    const key = Buffer.from(readFileSync(file, 'latin1').replace(/[\r\n]+$/, ''), 'latin1');
    if (key.length >= KEY_LENGTH_MIN) return success(key);
    return failure('ARGUMENT_INVALID', {
      argument: KEY_FLAG,
      found: `a key of ${key.length} bytes`,
      expected: `at least ${KEY_LENGTH_MIN} random bytes, such as the output of openssl rand -base64 32`,
    });
  } catch (thrown) {
    return failure('FILE_UNREADABLE', { file, reason: reasonOf(thrown) });
  }
}

function keysOf(secret: Buffer, salt: string) {
  const derived = scryptSync(secret, salt, 80, SCRYPT);
  return {
    objectKey: derived.subarray(0, 32),
    // With a key of its own, a file that a run has written cannot pass for the manifest.
    manifestKey: derived.subarray(32, 64),
    keyCheck: derived.toString('hex', 64),
  };
}

function seal(key: Buffer, bytes: Uint8Array): Buffer {
  const nonce = realRandom.bytes(NONCE_BYTES);
  const cipher = createCipheriv(CIPHER, key, nonce);
  return Buffer.concat([nonce, cipher.update(bytes), cipher.final(), cipher.getAuthTag()]);
}

/** Returns nothing for a damaged object, which then matches neither a checksum nor the manifest's schema. */
function unseal(key: Buffer, sealed: Buffer): Buffer {
  try {
    const decipher = createDecipheriv(CIPHER, key, sealed.subarray(0, NONCE_BYTES), {
      authTagLength: TAG_BYTES,
    });
    decipher.setAuthTag(sealed.subarray(-TAG_BYTES));
    return Buffer.concat([
      decipher.update(sealed.subarray(NONCE_BYTES, -TAG_BYTES)),
      decipher.final(),
    ]);
  } catch {
    return Buffer.alloc(0);
  }
}

/** Returns an archive that encrypts what is written to it, under names that reveal nothing. */
export function encrypting(archive: Archive, secret: Buffer): Archive {
  const salt = Buffer.from(realRandom.bytes(SALT_BYTES)).toString('hex');
  const { objectKey, manifestKey, keyCheck } = keysOf(secret, salt);
  let count = 0;
  return {
    ...archive,
    isEncrypted: true,
    put: (_name, bytes) => archive.put(`objects/${count++}`, seal(objectKey, bytes)),
    commit: (name, bytes) => {
      const manifest = seal(manifestKey, bytes).toString('base64');
      const envelope = { format: ENCRYPTED_FORMAT, salt, keyCheck, manifest };
      return archive.commit(name, Buffer.from(`${JSON.stringify(envelope)}\n`));
    },
  };
}

/**
 * Returns the manifest of a backup, and an archive that decrypts its objects if necessary.
 * @throws an Error that says why the backup cannot be used, or the error of the archive.
 */
export async function unlock(
  archive: Archive,
  secret: Buffer | undefined,
): Promise<{ readonly archive: Archive; readonly manifest: Manifest }> {
  const { bytes, parsed } = await readManifestFile(archive);
  const envelope = checkEnvelope(parsed);
  if (!envelope.ok) {
    const manifest = manifestIn(bytes);
    // Otherwise anyone who can write to the storage could put a backup of their own in its place.
    if (secret)
      throw new Error(
        `it is not encrypted, so the key cannot authenticate it; if you trust it, omit ${KEY_FLAG}`,
      );
    return { archive, manifest };
  }
  if (!secret) throw new Error(`it is encrypted; pass its key with ${KEY_FLAG}`);
  const { objectKey, manifestKey, keyCheck } = keysOf(secret, envelope.value.salt);
  if (keyCheck !== envelope.value.keyCheck)
    throw new Error(
      `its ${MANIFEST_FILE} was encrypted with another key than the one in ${KEY_FLAG}`,
    );
  const get: Archive['get'] = async (name) => {
    const sealed = await archive.get(name);
    return sealed && unseal(objectKey, sealed);
  };
  const manifest = manifestIn(unseal(manifestKey, Buffer.from(envelope.value.manifest, 'base64')));
  return { archive: { ...archive, isEncrypted: true, get }, manifest };
}
