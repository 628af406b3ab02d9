/** Puts the keys in a data directory under the master key that this process uses. */
import { type Result, success } from '../../contracts/index.ts';
import { readKeyRing, writeKeyRing } from '../data-key/key-ring.ts';
import { readCredentials, writeCredentials } from './admission-file.ts';
import { readClusterJson, writeClusterJson } from './cluster-file.ts';

/** Each file is replaced by itself, so a crash only needs the same master keys again. Fails with FILE_UNREADABLE or FILE_UNWRITABLE. */
export function rewrapKeys(dataDir: string): Result<void> {
  const place = readClusterJson(dataDir);
  if (!place.ok) return place;
  if (!place.value) return success(undefined);
  const { secret } = place.value;
  const [credentials, ring] = [readCredentials(dataDir, secret), readKeyRing(dataDir, secret)];
  if (!credentials.ok) return credentials;
  if (!ring.ok) return ring;
  const written = [
    credentials.value && writeCredentials(dataDir, credentials.value),
    ring.value.keys.length > 0 ? writeKeyRing(dataDir, secret, ring.value) : undefined,
  ];
  return written.find((each) => each?.ok === false) ?? writeClusterJson(dataDir, place.value);
}
