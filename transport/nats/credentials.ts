/**
 * NATS credentials: a file with an nkey seed (`SU…`), or a `.creds` file with a JWT and its seed.
 * The NATS client does the signing.
 * https://docs.nats.io/running-a-nats-service/configuration/securing_nats/auth_intro/nkey_auth
 */
import fs from 'node:fs';
import {
  type Authenticator,
  credsAuthenticator,
  nkeyAuthenticator,
  nkeys,
  tokenAuthenticator,
  usernamePasswordAuthenticator,
} from '@nats-io/transport-node';
import { failure, type Result, reasonOf, success } from '../../contracts/index.ts';
import type { NodeKey } from '../identity/node-key.ts';
import { userInfoOf } from './server-urls.ts';
import { keyAuthenticator } from './users.ts';

const FILE_BYTES = 64 * 1024;
const JWT_BEGINS = '-----BEGIN NATS USER JWT-----';

/**
 * Chooses the first available credential: the credentials file; the user and password in the URL,
 * which the client does not read by itself (a user alone is a token); or the node key, which a
 * managed server accepts.
 */
export function credentialsOf(access: {
  readonly url: string;
  readonly credsFile?: string;
  readonly key?: NodeKey;
}): Result<Authenticator | undefined> {
  if (access.credsFile !== undefined) return readNatsCredentials(access.credsFile);
  const { user, password } = userInfoOf(access.url) ?? {};
  if (!user) return success(access.key && keyAuthenticator(access.key));
  if (!password) return success(tokenAuthenticator(user));
  return success(usernamePasswordAuthenticator(user, password));
}

const unusable = (file: string, reason: string) =>
  failure('NATS_CREDENTIALS_UNUSABLE', { file, reason });

/**
 * Reads the file once. Fails with NATS_CREDENTIALS_UNUSABLE, which never quotes the file's
 * contents.
 */
export function readNatsCredentials(file: string): Result<Authenticator> {
  try {
    if (fs.statSync(file).size > FILE_BYTES)
      return unusable(file, `the file is larger than ${FILE_BYTES} bytes`);
    const bytes = fs.readFileSync(file);
    const text = bytes.toString('latin1');
    if (!text.includes(JWT_BEGINS)) {
      const key = publicKeyOf(text.trim());
      return key === undefined
        ? unusable(file, 'the file contains neither a user nkey seed nor a user JWT')
        : success(nkeyAuthenticator(Buffer.from(text.trim(), 'latin1')));
    }
    const authenticator = credsAuthenticator(bytes);
    // Sign once now, so that a damaged file fails here and not while connecting.
    authenticator('nonce');
    return success(authenticator);
  } catch (thrown) {
    return unusable(file, reasonOf(thrown));
  }
}

function publicKeyOf(seed: string): string | undefined {
  if (!seed.startsWith('SU')) return undefined;
  try {
    return nkeys.fromSeed(Buffer.from(seed, 'latin1')).getPublicKey();
  } catch {
    return undefined;
  }
}
