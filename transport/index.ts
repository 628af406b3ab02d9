/**
 * Communication between threads and nodes: links, encrypted sessions, keys, member lists and NATS.
 */

export { type Backoff, backoffDelayMs } from './backoff.ts';
export { betweenNodes } from './dialect.ts';
export { DirectLinks } from './direct-links.ts';
export { decodeForeign, encodeForeign } from './foreign-codec.ts';
export type { RefText } from './foreign-value.ts';
export { type Peer, subjectOf } from './hello.ts';
export { type Identity, KnownKeys, knownKeysOf, type TrustStore } from './known-keys.ts';
export { Link } from './link.ts';

export {
  CONTESTED,
  isMember,
  MEMBERS_MAX,
  MemberKeys,
  type MemberLine,
  OWN_OPERATOR,
  openMemberList,
  parseMemberList,
  readMemberFile,
  readMemberLine,
  writeMemberLine,
  writeMemberLines,
} from './member-keys.ts';
export { connectNats, type NatsBus } from './nats-bus.ts';
export { CONFIG_FILE, CONFIG_FIRST_LINE } from './nats-config.ts';
export {
  dialNats,
  isTlsWanted,
  type Nats,
  type NatsAccess,
  type NatsOptions,
  withoutPassword,
} from './nats-connection.ts';

export { type NatsServerInfo, natsInfoIn, PAYLOAD_BYTES_MIN } from './nats-info.ts';
export { type NatsServer, startNatsServer } from './nats-server.ts';
export {
  adminSeedOf,
  changesSubject,
  invitedSubject,
  type ServerAccess,
  welcomeSubject,
} from './nats-users.ts';
export {
  isSignedBy,
  keyText,
  type NodeKey,
  newSeed,
  nodeIdOf,
  nodeKeyOf,
  PUBLIC_KEY_BYTES,
  parseKeyText,
  SEED_BYTES,
  SIGNATURE_BYTES,
} from './node-key.ts';
export { pairSecret } from './pair-secret.ts';
export {
  type Envelope,
  newEnvelope,
  openEnvelope,
  type PeerKey,
  peerKeyOf,
  senderOf,
} from './peer-envelope.ts';
export { PeerSessions } from './peer-sessions.ts';
export { CLOSED_BY_REMOTE, type PeerStatus } from './peer-sessions-options.ts';
export {
  type Mismatches,
  type Refusal,
  type RefusalCounts,
  RefusedPackets,
} from './refused-packets.ts';
export { type BroadcastUse, SealedDatagrams } from './sealed-datagrams.ts';
export { type ExchangeKey, exchangeKeyOf, sharedSecret } from './session-keys.ts';
export type { SlowConsumerCount } from './slow-consumers.ts';
export type { Answer, OtherMessage, UserMessage } from './wire-message.ts';
export { registerWireType } from './wire-types.ts';
export { WIRE_VERSIONS, type WireRange } from './wire-versions.ts';
