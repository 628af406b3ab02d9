/** `peers.yaml` and `peer.key` in the data directory: which clusters this one works with, and by which key they know it. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import Type, { type Static } from 'typebox';
import {
  type Checked,
  checker,
  closed,
  failure,
  type Result,
  type SkeinError,
  success,
  timeSpan,
} from '../../contracts/index.ts';
import { PEER_NAME } from '../../contracts/schemas.ts';
import { configIn, readConfigSync } from '../../host/config-file.ts';
import { ConfigReloader } from '../../host/index.ts';
import { groupDirOf, inspectNodeKey } from '../../runtime/index.ts';
import { type PeerKey, parseKeyText, peerKeyOf } from '../../transport/index.ts';

/** In the data directory. */
export const PEERS_FILE = 'peers.yaml';
/** In the data directory. */
export const PEER_KEY_FILE = 'peer.key';

const names = (description: string) =>
  Type.Optional(Type.Array(Type.String({ maxLength: 200 }), { maxItems: 1_000, description }));
const address = (schemes: string, takes: string) =>
  Type.Optional(Type.String({ pattern: `^(${schemes})://\\S+$`, maxLength: 2_000, takes }));
const file = (description: string) => Type.Optional(Type.String({ minLength: 1, description }));

const PeerSchema = Type.Object(
  {
    key: Type.String({ pattern: '^[\\w-]{43}$', takes: 'the key that `skein peers` shows there' }),
    url: address('https?|nats|tls', 'https://HOST:PORT of its door, or nats://HOST:PORT'),
    ca: file('PEM: who vouches for the certificate at that address.'),
    skills: names('That may go there; default: any.'),
    tenants: names('Whose work may go there; default: default.'),
    forward: Type.Optional(
      Type.Object({ skills: names('Their steps.'), plans: names('Their runs.') }, closed),
    ),
    patience: Type.Optional(Type.Unsafe<string>({ ...timeSpan.schema, takes: timeSpan.takes })),
  },
  closed,
);
export const PeersSchema = Type.Object(
  {
    name: Type.String({ minLength: 1, maxLength: 64 }),
    offers: names('Skills that peers may have run here; default: none.'),
    gateway: address('nats|tls', 'nats://HOST:PORT'),
    peers: Type.Optional(
      Type.Record(Type.String({ pattern: `^${PEER_NAME}$` }), PeerSchema, {
        ...closed,
        maxProperties: 1_000,
      }),
    ),
  },
  closed,
);
const checkSchema = checker(PeersSchema);
type PeersFile = Static<typeof PeersSchema>;

/** Another cluster. */
export interface Peer extends Static<typeof PeerSchema> {
  readonly name: string;
}

/** This cluster among others. */
export interface Federation extends Omit<PeersFile, 'peers'> {
  readonly key: PeerKey;
  readonly peers: readonly Peer[];
  /** Where files that it names begin. */
  readonly folder: string;
}

/** Whose runs those of a peer are here. */
export const tenantOf = ({ name }: Pick<Peer, 'name'>): string => `peer.${name}`;

/** Failure: CONFIG_INVALID with the place. */
export const parsePeers = (text: string, file: string, own: PeerKey): Result<PeersFile> =>
  configIn(text, file, checkPeers(own));

const checkPeers =
  (own: PeerKey) =>
  (value: unknown): Checked<PeersFile> => {
    const checked = checkSchema(value);
    const whose = new Map([[own.text, 'this cluster itself']]);
    for (const [name, { key, url }] of Object.entries((checked.ok && checked.value.peers) || {})) {
      const wrong = (field: string, found: string, expected: string) =>
        ({ ok: false, mismatch: { pointer: `/peers/${name}/${field}`, found, expected } }) as const;
      const expected = `the key that \`skein peers\` shows at ${name}`;
      if (!parseKeyText(key)) return wrong('key', 'no key', expected);
      if (whose.has(key)) return wrong('key', `the key of ${whose.get(key)}`, expected);
      if (url !== undefined && !URL.canParse(url)) return wrong('url', 'no address', 'a URL');
      whose.set(key, name);
    }
    return checked;
  };

/** Undefined: it has no peers. Failures: FILE_UNREADABLE, CONFIG_INVALID, NODE_KEY_UNUSABLE. */
export function readFederation(folder: string): Result<Federation | undefined> {
  const file = join(folder, PEERS_FILE);
  if (!existsSync(file)) return success(undefined);
  const secret = inspectNodeKey(folder, PEER_KEY_FILE);
  if (!secret.ok) return secret;
  if (!secret.value) {
    const reason =
      'it is gone, and peers know this cluster by it: put a copy back, or let `skein peers init` make another';
    return failure('FILE_UNREADABLE', { file: join(folder, PEER_KEY_FILE), reason });
  }
  const key = peerKeyOf(secret.value.seed);
  const read = readConfigSync(file, checkPeers(key));
  if (!read.ok) return read;
  const peers = Object.entries(read.value.peers ?? {}).map(([name, peer]) => ({ ...peer, name }));
  return success({ ...read.value, key, peers, folder });
}

/** As `readFederation` has it now. */
export type FederationNow = () => Result<Federation | undefined>;

/** Of a node, or of its group. While the files are broken what was sound holds, and `onBroken` is told once. */
export function watchFederation(
  dataDir: string,
  onBroken: (error: SkeinError) => void,
): FederationNow {
  if (dataDir === 'memory') return () => success(undefined);
  const folder = groupDirOf(dataDir) ?? dataDir;
  const reloader = new ConfigReloader({
    files: [join(folder, PEERS_FILE), join(folder, PEER_KEY_FILE)],
    read: () => readFederation(folder),
    keepsLastValid: true,
    onError: onBroken,
  });
  return () => reloader.current();
}
