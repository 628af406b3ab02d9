/**
 * The users of a nats-server of Skein's own are the members of its cluster, each by the key that it is a member with, and each may say
 * and hear no more than a member needs. What they share is kept in an account of its own, of which they see the values alone: whatever a
 * server answers there, and wherever it is asked to, no order of theirs reaches JetStream. NATS writes an ed25519 key its own way:
 * https://github.com/nats-io/nkeys
 */
import { createHmac } from 'node:crypto';
import type { Authenticator } from '@nats-io/transport-node';
import { BUCKETS, invariant, PACKAGES_BUCKET } from '../contracts/index.ts';
import type { MemberLine } from './member-keys.ts';
import { base32, type NodeKey, nodeIdOf, nodeKeyOf, parseKeyText } from './node-key.ts';

/** `U` in base32. */
const USER_PREFIX = 20 << 3;
/** What a server sends to be signed. Whatever else Skein signs has a space in it, so neither can be taken for the other. */
const NONCE = /^[\w-]{1,64}$/;

/** `U…`, as the configuration of a server names its users. */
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

/** Shows a server the key of a node. One that asks for none is shown none. */
export const byKey =
  ({ publicKey, sign }: Pick<NodeKey, 'publicKey' | 'sign'>): Authenticator =>
  (nonce) => {
    if (nonce === undefined || !NONCE.test(nonce)) return undefined;
    const sig = Buffer.from(sign(Buffer.from(nonce))).toString('base64url');
    return { nkey: natsUserOf(publicKey), sig };
  };

/** What a connection hears answers on: nobody else of the same server may. */
export const inboxOf = ({ id }: Pick<NodeKey, 'id'>): string => `_INBOX.${id}`;

/**
 * Where a guest says that he comes, to whoever invited him, and where he is answered. He has no part in JetStream: what a server answers goes
 * wherever a message asks it to, with the rights of the server.
 */
export const invitedSubject = (cluster: string, by: string, invitation: string): string =>
  `skein.${cluster}.invited.${by}.${invitation}`;
/** The subject on which a guest with an invitation is answered. */
export const welcomeSubject = (cluster: string, invitation: string): string =>
  `skein.${cluster}.welcome.${invitation}`;

/** Who gets into a server. */
export interface ServerAccess {
  readonly cluster: string;
  /** The key of whoever runs the server, who makes what is kept there: the others change no stream, nor make one. */
  readonly keySeed: Uint8Array;
  readonly members: readonly MemberLine[];
}

/** Under the first part of this subject the server says what was written to the buckets of a cluster. */
export const changesSubject = (cluster: string): string => `skein.${cluster}.changes`;

/** The only one who may make or change what is kept: whoever runs the server, by a key for this alone. */
export const keeperSeedOf = ({ keySeed }: Pick<ServerAccess, 'keySeed'>): Uint8Array =>
  createHmac('sha256', keySeed).update('skein nats keeper').digest();

/** `users.conf` says who is in the account of the members. */
export function accountsConfig(access: ServerAccess): readonly string[] {
  const { cluster } = access;
  const services = ['$JS.API.INFO', ...bucketsOf(cluster)];
  const changes = `${changesSubject(cluster)}.>`;
  const from = (kind: string, subject: string): string =>
    `{ ${kind}: { account: KEPT, subject: ${JSON.stringify(subject)} } }`;
  return [
    'accounts {',
    '  KEPT {',
    '    jetstream: enabled',
    `    users: [{ nkey: ${natsUserOf(nodeKeyOf(keeperSeedOf(access)).publicKey)} }]`,
    `    exports: [${[...services.map((each) => `{ service: ${JSON.stringify(each)} }`), `{ stream: ${JSON.stringify(changes)} }`].join(', ')}]`,
    '  }',
    '  MEMBERS {',
    `    imports: [${[...services.map((each) => from('service', each)), from('stream', changes)].join(', ')}]`,
    '    include users.conf',
    '  }',
    '}',
  ];
}

/** The part of the members' account that names who gets in. */
export const usersConfig = ({ cluster, members }: ServerAccess): string =>
  `users: [\n${members.map((member) => userConfig(cluster, member)).join('\n')}\n]\n`;

function userConfig(cluster: string, { kind, key }: MemberLine): string {
  const publicKey = parseKeyText(key);
  invariant(publicKey, 'a line of a list has a key');
  const id = nodeIdOf(publicKey);
  const inbox = `_INBOX.${id}.>`;
  const isGuest = kind === 'invited';
  const publish = isGuest
    ? [invitedSubject(cluster, '*', key)]
    : [
        ...['thread', 'gossip', 'welcome'].map((kind) => `skein.${cluster}.${kind}.>`),
        inbox,
        '$JS.API.INFO',
        ...bucketsOf(cluster),
      ];
  const subscribe = isGuest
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

/** To write a value, to read one, and to see which there are; of what skills remember, also to forget one. */
const bucketsOf = (cluster: string): readonly string[] =>
  [...Object.values(BUCKETS), PACKAGES_BUCKET].flatMap((name) => {
    const bucket = `SKEIN_${cluster}_${name}`;
    const verbs = ['INFO', 'MSG.GET', ...(name === BUCKETS.values ? ['MSG.DELETE'] : [])];
    return [`$KV.${bucket}.>`, ...verbs.map((verb) => `$JS.API.STREAM.${verb}.KV_${bucket}`)];
  });
