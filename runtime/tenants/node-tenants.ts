/** Creates, changes and follows the tenants that are managed at run time. */
import {
  type Failure,
  failure,
  type Json,
  KeyedMutex,
  type KeyValue,
  LIMITS,
  type Log,
  type Ports,
  type Result,
  reasonOf,
  resultOf,
  success,
  type TimerHandle,
  valueIn,
  within,
} from '../../contracts/index.ts';
import type { Sessions } from '../access/sessions.ts';
import { destinationsOf } from '../cluster-config/secret-cipher.ts';
import type { TenantState } from '../config-files/tenant-state.ts';
import type { AuditEvent } from '../policy/audit-operator.ts';
import {
  applyChange,
  auditedFields,
  newRecord,
  type StorableChange,
  type TenantChange,
} from './tenant-changes.ts';
import { TenantDirectory } from './tenant-directory.ts';
import type { TenantAccess, TenantRecord } from './tenant-record.ts';
import type { TenantSecrets } from './tenant-secret-encryption.ts';

export interface NodeTenantsParts {
  readonly values: KeyValue;
  readonly ports: Pick<Ports, 'clock' | 'timers'>;
  readonly log: Pick<Log, 'debug'>;
  readonly secrets: TenantSecrets;
  readonly sessions: Pick<Sessions, 'revokeTenant'>;
  readonly audit: (event: AuditEvent) => Promise<void>;
  /** Makes the other nodes call `sync`, and waits briefly for them. Undefined on a standalone node. */
  readonly announce: (() => Promise<void>) | undefined;
  /** Called when a tenant may no longer work, or may again. */
  readonly onState: (tenant: string) => void;
}

/** A tenant in a list. */
export interface TenantEntry {
  readonly name: string;
  readonly state: TenantState;
  readonly settings: TenantAccess['settings'];
  readonly keys: number;
}

/** A secret without its value. */
export interface SecretEntry {
  readonly name: string;
  readonly hosts: readonly string[];
  readonly bodyFields?: readonly string[];
  readonly plain: boolean;
  readonly changedAt: string;
}

const FIRST_READ_MS = 10_000;
/** A node that has missed the announcement of a change learns of it within this time. */
const POLL_MS = 2_000;
const POLLS_PER_VERIFICATION = 30;

export class NodeTenants {
  readonly #parts: NodeTenantsParts;
  readonly #directory: TenantDirectory;
  readonly #changes = new KeyedMutex();
  /** The record with which the latest deletion of each tenant began. */
  readonly #deletions = new Map<string, TenantRecord>();
  #timer: TimerHandle | undefined;
  /** Has the cause once a read has failed, such as a loss of data that the operator must accept. */
  #notLoaded: Failure = failure('NODE_AWAY', {
    reason: 'the node has not read the tenants of its cluster yet',
  });
  #hasCurrentKeys = false;
  #isClosed = false;

  constructor(parts: NodeTenantsParts) {
    this.#parts = parts;
    this.#directory = new TenantDirectory(parts.values, parts.ports.timers, (name, now, before) => {
      if (now?.state === 'deleting') this.#deletions.set(name, now);
      else if (!now) this.#deletions.delete(name);
      parts.secrets.install(name, now?.secrets ?? []);
      if ((now?.state ?? 'active') !== (before?.state ?? 'active')) parts.onState(name);
    });
  }

  /** A node starts even if the store is unavailable, but works for no tenant until it has read them. */
  async start(): Promise<void> {
    await within(this.#parts.ports.timers, FIRST_READ_MS, this.#poll(1));
  }

  get isLoaded(): boolean {
    return this.#directory.isLoaded;
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  /** Takes the changes of other nodes. */
  async sync(): Promise<void> {
    if (this.#directory.isLoaded) await resultOf(() => this.#directory.sync());
  }

  /** Returns null for a tenant without a record. Until the records have been read, it fails with NODE_AWAY or CLUSTER_UNAVAILABLE. */
  readonly find = (tenant: string): Result<TenantRecord | null> =>
    this.#directory.isLoaded
      ? success(this.#directory.records.get(tenant) ?? null)
      : this.#notLoaded;

  /** Like `find`, without the secrets. */
  accessOf(tenant: string): Result<TenantAccess | null> {
    const found = this.find(tenant);
    if (!found.ok || !found.value) return found;
    const { secrets: _, actorKinds: __, ...access } = found.value;
    return success(access);
  }

  /** Fails like `find`. */
  secretsOf(tenant: string): Result<readonly SecretEntry[]> {
    const found = this.find(tenant);
    if (!found.ok) return found;
    const entries = (found.value?.secrets ?? []).map(
      ({ name, item: { hosts, plain }, changedAtMs }) => ({
        name,
        ...destinationsOf(hosts),
        plain,
        changedAt: new Date(changedAtMs).toISOString(),
      }),
    );
    return success(entries.sort(byName));
  }

  /** Lists the tenants that have a record, by name. Fails like `find`. */
  list({ prefix = '', after = '', limit = 100 }): Result<readonly TenantEntry[]> {
    const loaded = this.find('');
    if (!loaded.ok) return loaded;
    const wanted = ({ name, state }: TenantEntry): boolean =>
      state !== 'deleted' && name > after && name.startsWith(prefix);
    return success(this.#entries().filter(wanted).sort(byName).slice(0, limit));
  }

  /** Returns the tenants whose data is being erased. */
  deleting(): readonly string[] {
    return this.#entries().flatMap(({ name, state }) => (state === 'deleting' ? name : []));
  }

  /** Creates the record if there is none. Fails as `applyChange`, `TenantSecrets.encrypt` and the store do. */
  change(tenant: string, change: TenantChange, by: string): Promise<Result<TenantAccess | null>> {
    const { secrets, audit } = this.#parts;
    return resultOf(async () => {
      this.#requireRoomFor(tenant);
      const storable: StorableChange =
        change.kind === 'secret.changed'
          ? { ...change, item: valueIn(secrets.encrypt(tenant, change.name, change.secret)) }
          : change;
      await this.#apply(tenant, storable);
      await audit({ type: change.kind, body: { ...auditedFields(change), tenant, by } as Json });
      return valueIn(this.accessOf(tenant));
    });
  }

  readonly sharedKindsOf = (tenant: string): readonly string[] =>
    this.#directory.records.get(tenant)?.actorKinds ?? [];

  /** Rejects as `change` fails. */
  async addSharedKinds(tenant: string, kinds: readonly string[]): Promise<void> {
    if (kinds.some((kind) => !this.sharedKindsOf(tenant).includes(kind)))
      await this.#apply(tenant, { kind: 'actors.added', kinds });
  }

  /** Returns a check for slow work, which throws TENANT_SUSPENDED if the tenant has been deleted since this call. */
  guardAgainstDeletion(tenant: string): () => void {
    const before = this.#deletions.get(tenant);
    return () => {
      if (
        this.#deletions.get(tenant) !== before ||
        this.#directory.records.get(tenant)?.state === 'deleting'
      )
        valueIn(failure('TENANT_SUSPENDED', { tenant, isDeleting: true }));
    };
  }

  /** Stops a tenant's work, and deletes its keys, sessions and secrets. Fails as the store does. */
  markDeleting(tenant: string): Promise<Result<void>> {
    const deleting = ({ createdAtMs } = newRecord(this.#nowMs())): TenantRecord => ({
      ...newRecord(createdAtMs),
      state: 'deleting',
    });
    return resultOf(async () => {
      await this.#write(tenant, deleting);
      valueIn(await this.#parts.sessions.revokeTenant(tenant));
    });
  }

  /** Frees the name of a tenant that has been erased. One that has been created again since then stays. */
  forget(tenant: string): Promise<Result<void>> {
    const deleted = (stored?: TenantRecord): TenantRecord =>
      stored && stored.state !== 'deleting' ? stored : { ...newRecord(0), state: 'deleted' };
    return resultOf(() => this.#write(tenant, deleted));
  }

  #apply(tenant: string, change: StorableChange): Promise<void> {
    return this.#write(tenant, (stored) =>
      valueIn(applyChange(tenant, stored, change, this.#nowMs())),
    );
  }

  async #write(tenant: string, change: (stored?: TenantRecord) => TenantRecord): Promise<void> {
    await this.#changes.take(tenant, () => this.#directory.change(tenant, change));
    await this.#parts.announce?.();
  }

  #requireRoomFor(tenant: string): void {
    if (valueIn(this.find(tenant)) || this.#directory.records.size < LIMITS.tenants) return;
    const expected = `at most ${LIMITS.tenants} tenants in a cluster`;
    valueIn(failure('ARGUMENT_INVALID', { argument: 'tenant', found: 'a new one', expected }));
  }

  async #poll(count: number): Promise<void> {
    const { ports, log } = this.#parts;
    try {
      await this.#directory.sync();
      if (count % POLLS_PER_VERIFICATION === 0) await this.#directory.verifyNextShard();
      if (!this.#hasCurrentKeys) await this.#encryptForCluster();
    } catch (thrown) {
      const reason = reasonOf(thrown);
      if (this.#parts.announce)
        this.#notLoaded = failure('CLUSTER_UNAVAILABLE', {
          reason: `the node cannot read the tenants: ${reason}`,
        });
      // An outage of the store has alerts of its own.
      log.debug('cannot read the tenants', { reason });
    }
    if (!this.#isClosed)
      this.#timer = ports.timers.after(POLL_MS, () => void this.#poll(count + 1));
  }

  /** The other nodes cannot read the secrets that this one stored while it was standalone. */
  async #encryptForCluster(): Promise<void> {
    for (const [tenant, known] of this.#directory.records) {
      const renew = (stored = known): TenantRecord => ({
        ...stored,
        secrets: stored.secrets.map((each) => this.#parts.secrets.withCurrentKey(tenant, each)),
      });
      if (renew().secrets.some((each) => !known.secrets.includes(each)))
        await this.#write(tenant, renew);
    }
    this.#hasCurrentKeys = true;
  }

  #entries(): TenantEntry[] {
    return Array.from(this.#directory.records, ([name, { state, settings, keys }]) => ({
      name,
      state,
      settings,
      keys: keys.length,
    }));
  }

  #nowMs(): number {
    return Math.floor(this.#parts.ports.clock.wallMs());
  }
}

const byName = (a: { name: string }, b: { name: string }): number => (a.name < b.name ? -1 : 1);
