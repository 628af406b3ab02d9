/**
 * Parses the INFO line that a NATS server sends before authentication.
 * https://docs.nats.io/reference/reference-protocols/nats-protocol#info
 */
import Type from 'typebox';
import { checker, LIMITS } from '../../contracts/index.ts';
import { PACKET_HEAD_BYTES } from '../sessions/packet.ts';

/** The smallest `max_payload` that fits a packet between nodes. Stored data is split to fit the server's. */
export const PAYLOAD_BYTES_MIN = LIMITS.packetBytes + PACKET_HEAD_BYTES;

/** The properties that a NATS server announces before authentication. */
export interface NatsServerInfo {
  readonly version: string;
  readonly maxPayloadBytes: number;
  readonly isAuthRequired: boolean;
  readonly isTlsOffered: boolean;
  readonly hasJetStream: boolean;
}

const check = checker(
  Type.Object({
    version: Type.String({ maxLength: 100 }),
    max_payload: Type.Integer({ minimum: 0 }),
    auth_required: Type.Optional(Type.Boolean()),
    tls_required: Type.Optional(Type.Boolean()),
    tls_available: Type.Optional(Type.Boolean()),
    jetstream: Type.Optional(Type.Boolean()),
  }),
);

/** Parses an INFO line. Returns undefined if the line is not from a NATS server. */
export function natsInfoIn(line: string): NatsServerInfo | undefined {
  const [, json] = /^INFO (\{.*\})\s*$/.exec(line) ?? [];
  if (json === undefined) return undefined;
  try {
    const checked = check(JSON.parse(json));
    if (!checked.ok) return undefined;
    const { version, max_payload, auth_required, tls_required, tls_available, jetstream } =
      checked.value;
    return {
      version,
      maxPayloadBytes: max_payload,
      isAuthRequired: auth_required === true,
      isTlsOffered: tls_required === true || tls_available === true,
      hasJetStream: jetstream === true,
    };
  } catch {
    return undefined;
  }
}
