/**
 * The sessions of people who have logged in, and the links that a platform gives its customers. Both are in the
 * key-value store, so every gateway of the cluster knows them. Only the hash of a token reaches a node.
 */
import Type, { type Static } from 'typebox';
import {
  type Clock,
  closed,
  type Json,
  type KeyValue,
  type Result,
  resultOf,
  valueIn,
} from '../../contracts/index.ts';
import { PERSON_NAME_MAX, PERSON_ROLES } from '../config-files/login-file.ts';
import type { AuditEvent } from '../policy/audit-operator.ts';
import type { TenantAccess } from '../tenants/tenant-record.ts';

/** The SHA-256 of a token, in hex. */
export const TokenHashSchema = Type.String({ pattern: '^[0-9a-f]{64}$' });

/** Who a session belongs to, and what it may do. */
export const SessionGrantSchema = Type.Object(
  {
    name: Type.String({ minLength: 1, maxLength: PERSON_NAME_MAX }),
    role: Type.Enum(PERSON_ROLES),
    tenant: Type.String({ minLength: 1, maxLength: 64 }),
    /** The person is a customer, and the session ends with the tenant. */
    isHosted: Type.Boolean(),
    lifetimeMs: Type.Integer({ minimum: 1 }),
    /** The identity provider, or the caller that created the link. */
    by: Type.String(),
    /** The provider's ID for the person, which never changes. */
    subject: Type.Optional(Type.String()),
  },
  closed,
);
/** See `SessionGrantSchema`. */
export type SessionGrant = Static<typeof SessionGrantSchema>;

/** A session that has been opened. */
export interface LoginSession extends SessionGrant {
  readonly id: string;
  readonly createdAtMs: number;
  readonly expiresAtMs: number;
}

interface Stored extends LoginSession {
  readonly hash: string;
  /** When the record of a customer's tenant was created. A node of an earlier release deletes a tenant without its sessions. */
  readonly tenantSinceMs?: number;
  /** Set for a link, which opens one session and is no credential itself. */
  readonly link?: 'open' | 'used';
}

/** The ID of a key has 8 digits, so the two cannot be confused. */
const ID_LENGTH = 16;
const DIGITS = [...'0123456789abcdef'];
const LISTED_MAX = 1_000;

/** Whether the ID of a caller is that of a session, and not of an API key. */
export const isSessionId = (id: string): boolean => id.length === ID_LENGTH;
const idOf = (hash: string): string => hash.slice(0, ID_LENGTH);
/** A namespace holds 10,000 values, so there is one for each first digit. No tenant's name starts with `_`. */
const spaceOf = (id: string): string => `skill/_sessions/_${id[0]}`;
const withoutSecrets = ({
  hash: _,
  link: __,
  tenantSinceMs: ___,
  ...session
}: Stored): LoginSession => session;

interface SessionsParts {
  readonly values: KeyValue;
  readonly clock: Clock;
  readonly audit: (event: AuditEvent) => Promise<void>;
  readonly findTenant: (
    tenant: string,
  ) => Result<Pick<TenantAccess, 'state' | 'createdAtMs'> | null>;
}

/** Every method fails if the store does. */
export class Sessions {
  readonly #values: KeyValue;
  readonly #clock: Clock;
  readonly #audit: SessionsParts['audit'];
  readonly #findTenant: SessionsParts['findTenant'];

  constructor({ values, clock, audit, findTenant }: SessionsParts) {
    this.#findTenant = findTenant;
    this.#values = values;
    this.#clock = clock;
    this.#audit = audit;
  }

  open(hash: string, grant: SessionGrant): Promise<Result<LoginSession>> {
    return resultOf(() => this.#open(hash, grant));
  }

  /** Stores a link that can be redeemed once within `validMs`. */
  offer(hash: string, grant: SessionGrant, validMs: number): Promise<Result<LoginSession>> {
    return resultOf(() => this.#store(hash, grant, validMs, { link: 'open' }));
  }

  /** Opens the session of a link. Returns null if the link is unknown, expired or used. */
  redeem(linkHash: string, hash: string): Promise<Result<LoginSession | null>> {
    return resultOf(async () => {
      const found = await this.#read(linkHash);
      if (found?.stored.link !== 'open') return null;
      const { id, createdAtMs, expiresAtMs, ...grant } = withoutSecrets(found.stored);
      const used = await this.#values.put(
        spaceOf(id),
        id,
        { ...found.stored, link: 'used' },
        {
          expectedRevision: found.revision,
          expiresInMs: expiresAtMs - createdAtMs,
        },
      );
      if (!used.ok && used.error.code === 'JOURNAL_CONFLICT') return null;
      valueIn(used);
      return this.#open(hash, grant);
    });
  }

  /** Returns null if the session is unknown, expired or revoked. */
  find(hash: string): Promise<Result<LoginSession | null>> {
    return resultOf(async () => {
      const stored = (await this.#read(hash))?.stored;
      return stored && !stored.link ? withoutSecrets(stored) : null;
    });
  }

  /** Returns the open sessions, oldest first. */
  list(): Promise<Result<readonly LoginSession[]>> {
    return resultOf(async () =>
      (await this.#all())
        .filter(({ link }) => !link)
        .map(withoutSecrets)
        .sort((a, b) => a.createdAtMs - b.createdAtMs),
    );
  }

  /** Ends the session with this ID, or all sessions and links of the person with this name. Returns what it has ended. */
  revoke(wanted: string, by: string): Promise<Result<readonly LoginSession[]>> {
    return resultOf(async () => {
      const entry = /^[0-9a-f]{16}$/.test(wanted)
        ? valueIn(await this.#values.get(spaceOf(wanted), wanted))
        : undefined;
      // Providers treat an email address as the same in any case.
      const isNamed = ({ name }: Stored): boolean => name.toLowerCase() === wanted.toLowerCase();
      if (entry) return this.#end([entry.value as unknown as Stored], by);
      // A person whose name has changed at the provider is still the same subject.
      const all = await this.#all();
      const personOf = (each: Stored): string | undefined =>
        each.subject && `${each.by} ${each.subject}`;
      const people = new Set(all.filter(isNamed).flatMap((each) => personOf(each) ?? []));
      return this.#end(
        all.filter((each) => isNamed(each) || people.has(personOf(each) ?? '')),
        by,
      );
    });
  }

  /** Ends the sessions and links of a tenant's customers, so that none reaches a later tenant of the same name. */
  revokeTenant(tenant: string): Promise<Result<unknown>> {
    const isCustomer = (each: Stored): boolean => each.isHosted && each.tenant === tenant;
    return resultOf(async () =>
      this.#end((await this.#all()).filter(isCustomer), 'the deletion of the tenant'),
    );
  }

  async #open(hash: string, grant: SessionGrant): Promise<LoginSession> {
    const session = await this.#store(hash, grant, grant.lifetimeMs);
    const { id, name, role, tenant, by, subject = null, expiresAtMs } = session;
    const body = { id, name, role, tenant, by, subject, expiresAtMs };
    await this.#audit({ type: 'session.created', body });
    return session;
  }

  async #store(
    hash: string,
    grant: SessionGrant,
    expiresInMs: number,
    more: Pick<Stored, 'link'> = {},
  ): Promise<LoginSession> {
    const createdAtMs = Math.floor(this.#clock.wallMs());
    const session = {
      ...grant,
      id: idOf(hash),
      createdAtMs,
      expiresAtMs: createdAtMs + expiresInMs,
    };
    const tenant = grant.isHosted ? valueIn(this.#findTenant(grant.tenant)) : null;
    const stamp = tenant && tenant.state !== 'deleted' && { tenantSinceMs: tenant.createdAtMs };
    const stored = { ...session, ...more, ...stamp, hash } as Json;
    valueIn(await this.#values.put(spaceOf(hash), session.id, stored, { expiresInMs }));
    return session;
  }

  async #end(found: readonly Stored[], by: string): Promise<readonly LoginSession[]> {
    for (const { id, name, tenant, link } of found) {
      const wasStored = valueIn(await this.#values.delete(spaceOf(id), id));
      if (wasStored && !link)
        await this.#audit({ type: 'session.ended', body: { id, name, tenant, by } });
    }
    return found.filter(({ link }) => link !== 'used').map(withoutSecrets);
  }

  async #read(hash: string): Promise<{ stored: Stored; revision: number } | undefined> {
    const entry = valueIn(await this.#values.get(spaceOf(hash), idOf(hash)));
    const stored = entry?.value as Stored | undefined;
    const isValid = entry && stored?.hash === hash && !this.#hasLostTenant(stored);
    return isValid ? { stored, revision: entry.revision } : undefined;
  }

  #hasLostTenant({ tenant, tenantSinceMs }: Stored): boolean {
    if (tenantSinceMs === undefined) return false;
    const now = valueIn(this.#findTenant(tenant));
    return now?.createdAtMs !== tenantSinceMs || now.state === 'deleting';
  }

  /** A listing has no cursor, so one that is full is divided by the next digit. */
  async #all(prefix = ''): Promise<readonly Stored[]> {
    const parts = DIGITS.map(async (digit) => {
      const options = { prefix: prefix + digit, limit: LISTED_MAX };
      const listed = valueIn(await this.#values.list(spaceOf(options.prefix), options));
      return listed.length < LISTED_MAX
        ? listed.map(({ value }) => value as unknown as Stored)
        : this.#all(options.prefix);
    });
    return (await Promise.all(parts)).flat();
  }
}
