/**
 * The users of a managed nats-server are the cluster's members, identified by their member keys.
 * Each may publish and subscribe only where a member must. Shared state lives in a separate account
 * that exports only access to values, so a member cannot administer JetStream, not even by pointing
 * a reply subject at its API.
 * NATS encodes Ed25519 keys as nkeys: https://github.com/nats-io/nkeys
 */
import { createHmac } from 'node:crypto';
import type { Authenticator } from '@nats-io/transport-node';
import {
  BUCKETS,
  BUCKETS_WITHOUT_MARKERS,
  invariant,
  LOG_STREAMS,
  PACKAGES_BUCKET,
} from '../../contracts/index.ts';
import type { MemberLine } from '../identity/member-keys.ts';
import { base32, type NodeKey, nodeIdOf, nodeKeyOf, parseKeyText } from '../identity/node-key.ts';

/** The prefix byte that encodes to `U` in base32. */
const USER_PREFIX = 20 << 3;
/**
 * The form of a server's challenge. Everything else that Skein signs contains a space, so the two
 * cannot be confused.
 */
const NONCE = /^[\w-]{1,64}$/;

/** Encodes a public key as a user nkey (`U…`), as used in the server configuration. */
export function natsUserOf(publicKey: Uint8Array): string {
  const bytes = Buffer.concat([Uint8Array.of(USER_PREFIX), publicKey, Buffer.alloc(2)]);
  bytes.writeUInt16LE(crc16(bytes.subarray(0, -2)), bytes.byteLength - 2);
  return base32(bytes);
}

/** CRC-16/XMODEM. */
function crc16(bytes: Uint8Array): number {
  let crc = 0;
  for (const byte of bytes) {
    crc ^= byte << 8;
    for (let bit = 0; bit < 8; bit++) crc = ((crc << 1) ^ (crc & 0x8000 ? 0x1021 : 0)) & 0xffff;
  }
  return crc;
}

/** Authenticates with a node key. It sends no credentials to a server that issues no challenge. */
export const keyAuthenticator =
  ({ publicKey, sign }: Pick<NodeKey, 'publicKey' | 'sign'>): Authenticator =>
  (nonce) => {
    if (nonce === undefined || !NONCE.test(nonce)) return undefined;
    const sig = Buffer.from(sign(Buffer.from(nonce))).toString('base64url');
    return { nkey: natsUserOf(publicKey), sig };
  };

/** Returns a connection's reply subject prefix, to which no other user may subscribe. */
export const inboxOf = ({ id }: Pick<NodeKey, 'id'>): string => `_INBOX.${id}`;

/**
 * Returns the subject on which a joining group contacts its inviter. An invitation gives no access
 * to JetStream, because the server publishes replies to any subject that a request names, with its
 * own permissions.
 */
export const invitedSubject = (cluster: string, by: string, invitation: string): string =>
  `skein.${cluster}.invited.${by}.${invitation}`;
/** Returns the subject on which a joining group receives its reply. */
export const welcomeSubject = (cluster: string, invitation: string): string =>
  `skein.${cluster}.welcome.${invitation}`;

/** The clients that a managed server admits. */
export interface ServerAccess {
  readonly cluster: string;
  /** The secret key of the server's owner. Only the owner may create or change streams. */
  readonly keySeed: Uint8Array;
  readonly members: readonly MemberLine[];
}

/** Returns the subject prefix under which the server republishes writes to a cluster's buckets. */
export const changesSubject = (cluster: string): string => `skein.${cluster}.changes`;

/**
 * Derives the key of the only user that may create or change streams from the server owner's key.
 */
export const adminSeedOf = ({ keySeed }: Pick<ServerAccess, 'keySeed'>): Uint8Array =>
  createHmac('sha256', keySeed).update('skein nats keeper').digest();

/** Builds the `accounts` block. The users of the members' account are in `users.conf`. */
export function accountsConfig(access: ServerAccess): readonly string[] {
  const { cluster } = access;
  const services = ['$JS.API.INFO', ...bucketsOf(cluster), ...logsOf(cluster)];
  const changes = `${changesSubject(cluster)}.>`;
  const from = (kind: string, subject: string): string =>
    `{ ${kind}: { account: KEPT, subject: ${JSON.stringify(subject)} } }`;
  return [
    'accounts {',
    '  KEPT {',
    '    jetstream: enabled',
    `    users: [{ nkey: ${natsUserOf(nodeKeyOf(adminSeedOf(access)).publicKey)} }]`,
    `    exports: [${[...services.map((each) => `{ service: ${JSON.stringify(each)} }`), `{ stream: ${JSON.stringify(changes)} }`].join(', ')}]`,
    '  }',
    '  MEMBERS {',
    `    imports: [${[...services.map((each) => from('service', each)), from('stream', changes)].join(', ')}]`,
    '    include users.conf',
    '  }',
    '}',
  ];
}

/** Builds `users.conf`, which lists the users of the members' account. */
export const usersConfig = ({ cluster, members }: ServerAccess): string =>
  `users: [\n${members.map((member) => userConfig(cluster, member)).join('\n')}\n]\n`;

function userConfig(cluster: string, { kind, key }: MemberLine): string {
  const publicKey = parseKeyText(key);
  invariant(publicKey, 'a member list entry has a valid key');
  const id = nodeIdOf(publicKey);
  const inbox = `_INBOX.${id}.>`;
  const isInvited = kind === 'invited';
  const publish = isInvited
    ? [invitedSubject(cluster, '*', key)]
    : [
        ...['thread', 'gossip', 'welcome'].map((kind) => `skein.${cluster}.${kind}.>`),
        inbox,
        '$JS.API.INFO',
        ...bucketsOf(cluster),
        ...logsOf(cluster),
      ];
  const subscribe = isInvited
    ? [welcomeSubject(cluster, key)]
    : [
        invitedSubject(cluster, id, '*'),
        `skein.${cluster}.thread.${id}.*`,
        `skein.${cluster}.gossip.${id}`,
        `skein.${cluster}.gossip.all`,
        `${changesSubject(cluster)}.>`,
        inbox,
      ];
  const allow = (subjects: readonly string[]): string =>
    `{ allow: [${subjects.map((subject) => JSON.stringify(subject)).join(', ')}] }`;
  return `  { nkey: ${natsUserOf(publicKey)}, permissions: { publish: ${allow(publish)}, subscribe: ${allow(subscribe)} } }`;
}

/**
 * The subjects for writing, reading and listing values. Deleting is allowed only in the buckets of
 * skill values and memories.
 */
const bucketsOf = (cluster: string): readonly string[] =>
  [...Object.values(BUCKETS), PACKAGES_BUCKET].flatMap((name) => {
    const bucket = `SKEIN_${cluster}_${name}`;
    const verbs = [
      'INFO',
      'MSG.GET',
      ...(BUCKETS_WITHOUT_MARKERS.includes(name) ? ['MSG.DELETE'] : []),
    ];
    return [`$KV.${bucket}.>`, ...verbs.map((verb) => `$JS.API.STREAM.${verb}.KV_${bucket}`)];
  });

/** Returns the name of one of a cluster's log streams, and the prefix of its subjects. */
export const logStreamOf = (
  cluster: string,
  name: string,
): { readonly stream: string; readonly subjectPrefix: string } => ({
  stream: `SKEIN_${cluster}_${name}`,
  subjectPrefix: `skein.${cluster}.logs.${name}.`,
});

/** The subjects for appending to, reading and trimming logs. */
const logsOf = (cluster: string): readonly string[] =>
  Object.values(LOG_STREAMS).flatMap((name) => {
    const { stream, subjectPrefix } = logStreamOf(cluster, name);
    const verbs = ['INFO', 'MSG.GET', name === LOG_STREAMS.data ? 'MSG.DELETE' : 'PURGE'];
    return [`${subjectPrefix}>`, ...verbs.map((verb) => `$JS.API.STREAM.${verb}.${stream}`)];
  });
