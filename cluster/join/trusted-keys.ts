/**
 * `trustedKeys`: nodes that name each other's public keys form a cluster without an invitation. An invitation does two things: it puts the
 * other node on the list of members, which this file does, and it hands over the cluster secret, which `trusted-secret.ts` does.
 */
import { join } from 'node:path';
import { failure, type Log, type Result } from '../../contracts/index.ts';
import {
  keyText,
  nodeIdOf,
  nodeKeyOf,
  parseKeyText,
  readMemberLine,
  writeMemberLine,
} from '../../transport/index.ts';
import { changeList, memberListsOf, OWN_LIST } from './invitation.ts';

/** A node's data directory and key, and the public keys that it trusts. */
export interface TrustedKeysOptions {
  readonly dataDir: string;
  readonly keySeed: Uint8Array;
  readonly trustedKeys: readonly string[];
  readonly replicas?: number | undefined;
  readonly log: Log;
}

/** The names of the lines that `trustedKeys` has written start with this. */
const NAME_PREFIX = 'trusted-';

const refused = (found: string, expected: string) =>
  failure('ARGUMENT_INVALID', { argument: 'trustedKeys', found, expected });

/**
 * Makes the trusted nodes the only other members on the directory's list. Fails with
 * ARGUMENT_INVALID or FILE_UNWRITABLE.
 */
export function listTrustedKeys(options: TrustedKeysOptions): Result<void> {
  const { dataDir, keySeed, trustedKeys } = options;
  const wrong = trustedKeys.find((text) => typeof text !== 'string' || !parseKeyText(text));
  if (wrong !== undefined)
    return refused(
      `${wrong}`.slice(0, 100),
      'public keys of nodes, each 43 characters of base64url',
    );
  const self = keyText(nodeKeyOf(keySeed).publicKey);
  const file = join(dataDir, OWN_LIST);
  const others = memberListsOf(dataDir).own.filter(
    ({ key, name }) => key !== self && !name.startsWith(NAME_PREFIX),
  );
  // An operator's own line is never removed, and it would admit a node that is not trusted.
  const untrusted = others.find(
    ({ kind, key }) => kind !== 'invited' && !trustedKeys.includes(key),
  );
  if (untrusted)
    return refused(
      `a list without ${untrusted.name}, which ${file} admits`,
      `a list that includes the key ${untrusted.key} (or remove that line)`,
    );
  const listed = new Set([self, ...others.map(({ key }) => key)]);
  const lines = [...new Set(trustedKeys)]
    .filter((key) => !listed.has(key))
    // One seat admits only that node, and none that it admits in turn.
    .map((key) => writeMemberLine({ kind: 'group', key, name: nameOf(key), seats: 1 }));
  return changeList(file, (before) => [
    ...before.filter((line) => !readMemberLine(line)?.name.startsWith(NAME_PREFIX)),
    ...lines,
  ]);
}

const nameOf = (key: string): string => `${NAME_PREFIX}${nodeIdOf(Buffer.from(key, 'base64url'))}`;
