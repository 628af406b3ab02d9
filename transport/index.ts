/**
 * Communication between threads and nodes: links, encrypted sessions, keys, member lists and NATS.
 */

export { type Backoff, backoffDelayMs } from './backoff.ts';
export { decodeForeign, encodeForeign } from './codec/foreign-codec.ts';
export type { RefText } from './codec/foreign-value.ts';
export { DirectLinks } from './direct/direct-links.ts';
export { type Identity, KnownKeys, knownKeysOf, type TrustStore } from './identity/known-keys.ts';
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
} from './identity/member-keys.ts';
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
} from './identity/node-key.ts';
export { pairSecret } from './identity/pair-secret.ts';
export { x25519KeyOf, x25519PublicKeyOf } from './identity/x25519.ts';
export { betweenNodes } from './links/body-codec.ts';
export { Link } from './links/link.ts';
export type { Answer, OtherMessage, UserMessage } from './links/wire-message.ts';
export { registerWireType } from './links/wire-types.ts';
export { connectNats, FAULT_CHANNEL, type NatsBus } from './nats/bus.ts';
export {
  dialNats,
  isAuthFailure,
  isTlsWanted,
  type Nats,
  type NatsAccess,
  type NatsOptions,
  payloadBytesOf,
} from './nats/connection.ts';
export { natsVersionOf } from './nats/downgrade.ts';
export { mayHaveServerOlderThan, serversOlderThan } from './nats/old-servers.ts';
export { type NatsServer, startNatsServer } from './nats/server.ts';
export { CONFIG_FILE, CONFIG_FIRST_LINE, SYNCING_SERVER } from './nats/server-config.ts';
export { type NatsServerInfo, natsInfoIn, PAYLOAD_BYTES_MIN } from './nats/server-info.ts';
export {
  checkServerUrls,
  serverUrlsOf,
  withoutPassword,
  withoutUserInfo,
} from './nats/server-urls.ts';
export type { SlowConsumerCount } from './nats/slow-consumers.ts';
export {
  adminSeedOf,
  changesSubject,
  invitedSubject,
  logStreamOf,
  type ServerAccess,
  welcomeSubject,
} from './nats/users.ts';
export { isNatsOlder } from './nats/versions.ts';
export { DatagramRequests, type RequestServer } from './sessions/datagram-requests.ts';
export { type Peer, subjectOf } from './sessions/hello.ts';
export { PeerSessions } from './sessions/peer-sessions.ts';
export { CLOSED_BY_REMOTE, type PeerStatus } from './sessions/peer-sessions-options.ts';
export {
  type Mismatches,
  type Refusal,
  type RefusalCounts,
  RefusedPackets,
} from './sessions/refused-packets.ts';
export { type BroadcastUse, SealedDatagrams } from './sessions/sealed-datagrams.ts';
export {
  type ExchangeKey,
  exchangeKeyOf,
  newExchangeKey,
  sharedSecret,
} from './sessions/session-keys.ts';
export { WIRE_VERSIONS, type WireRange } from './sessions/wire-versions.ts';
