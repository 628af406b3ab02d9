/** Keeps what gateways report about credentials: when each API key was last used, and which credentials they refused. It also records changes of the cluster's own credentials. */
import { hash } from 'node:crypto';
import Type, { type Static } from 'typebox';
import {
  closed,
  type KeyValue,
  type Log,
  limitConcurrency,
  type Result,
  resultOf,
  success,
  valueIn,
} from '../../contracts/index.ts';
import type { AuditEvent } from '../policy/audit-operator.ts';

/** Why a gateway has refused a request. `missing` means that it had no credential. */
export const REFUSAL_REASONS = ['missing', 'key', 'session', 'token', 'login'] as const;
/** One of `REFUSAL_REASONS`. */
export type RefusalReason = (typeof REFUSAL_REASONS)[number];

const KeyName = { id: Type.String({ maxLength: 64 }), tenant: Type.String({ maxLength: 64 }) };
/** The IDs of keys are unique only within a tenant. */
export const KeyNamesSchema = Type.Array(Type.Object(KeyName, closed));
type KeyNames = Readonly<Static<typeof KeyNamesSchema>>;

const count = Type.Integer({ minimum: 1 });
/** What a gateway has seen since its last report. */
export const CredentialReportSchema = Type.Object(
  {
    used: Type.Array(Type.Object({ ...KeyName, atMs: Type.Number() }, closed)),
    /** All refusals since the last report. */
    refused: Type.Array(Type.Object({ reason: Type.Enum(REFUSAL_REASONS), count }, closed)),
    /** The refusals that are to be logged. */
    lines: Type.Array(
      Type.Object(
        {
          address: Type.String(),
          reason: Type.Enum(REFUSAL_REASONS),
          detail: Type.String(),
          /** The ID that the credential claims, which is no secret. */
          key: Type.Optional(Type.String()),
        },
        closed,
      ),
    ),
    /** The requests that were delayed or rejected because of their address. */
    limited: Type.Integer({ minimum: 0 }),
  },
  closed,
);
/** See `CredentialReportSchema`. */
export type CredentialReport = Static<typeof CredentialReportSchema>;

/** What a command has changed directly in NATS, and who ran it. `id` names the member, the join secret or the data key. */
export const MembershipChangeSchema = Type.Object(
  {
    type: Type.Enum(['member.removed', 'join-secret.rotated', 'data-key.rotated']),
    id: Type.String({ maxLength: 64 }),
    name: Type.Optional(Type.String({ maxLength: 255 })),
    by: Type.String({ maxLength: 255 }),
  },
  closed,
);
/** See `MembershipChangeSchema`. */
export type MembershipChange = Static<typeof MembershipChangeSchema>;

/** The time of a revoked key's last use is deleted by its age. */
const KEPT_MS = 400 * 86_400_000;
const AT_ONCE = 16;

/** The name is hashed, so that nothing names a tenant after its erasure. */
function placeOf({ id, tenant }: KeyNames[number]): [space: string, key: string] {
  const key = hash('sha256', `${tenant}/${id}`).slice(0, 32);
  return [`skill/_key-uses/_${key[0]}`, key];
}

export class CredentialRecords {
  readonly refused = new Map<RefusalReason, number>(REFUSAL_REASONS.map((reason) => [reason, 0]));
  limited = 0;
  readonly #values: KeyValue;
  readonly #log: Pick<Log, 'warn'>;
  readonly #audit: (event: AuditEvent) => Promise<void>;
  readonly #inTurn = limitConcurrency(AT_ONCE);

  constructor(
    values: KeyValue,
    log: Pick<Log, 'warn'>,
    audit: (event: AuditEvent) => Promise<void>,
  ) {
    this.#values = values;
    this.#log = log;
    this.#audit = audit;
  }

  async recordChange({ type, ...body }: MembershipChange): Promise<Result<null>> {
    await this.#audit({ type, body });
    return success(null);
  }

  /** Fails if the store does. The refusals have been counted then. */
  report({ used, refused, lines, limited }: CredentialReport): Promise<Result<null>> {
    for (const { reason, count } of refused)
      this.refused.set(reason, (this.refused.get(reason) ?? 0) + count);
    this.limited += limited;
    for (const line of lines) this.#log.warn('the HTTP API refused a credential', line);
    const store = async (use: CredentialReport['used'][number]): Promise<unknown> =>
      valueIn(await this.#values.put(...placeOf(use), use.atMs, { expiresInMs: KEPT_MS }));
    return resultOf(async () => {
      await Promise.all(used.map((use) => this.#inTurn(() => store(use))));
      return null;
    });
  }

  /** Returns the time of each key's last use, or null if none is recorded. Fails if the store does. */
  lastUses(keys: KeyNames): Promise<Result<readonly (number | null)[]>> {
    const read = async (key: KeyNames[number]): Promise<number | null> =>
      (valueIn(await this.#values.get(...placeOf(key)))?.value as number | undefined) ?? null;
    return resultOf(() => Promise.all(keys.map((key) => this.#inTurn(() => read(key)))));
  }
}
