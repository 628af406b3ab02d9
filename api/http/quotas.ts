/** Quotas of tenants: how many runs each may have and begin, and what these may do. `tenants.yaml` is read anew whenever it changes. */
import {
  type Ceiling,
  type Failure,
  failure,
  KeyedMutex,
  type Ports,
  type Result,
  type SkeinError,
  type TenantId,
} from '../../contracts/index.ts';
import type { RunSummary } from '../../runs/index.ts';
import { type Tenant, TenantTerms } from '../../runtime/index.ts';
import type { ControlClient } from '../control/client.ts';

/** Lets runs of tenants begin, or says that they have enough. */
export class Quotas {
  readonly #terms: TenantTerms;
  readonly #ports: Pick<Ports, 'clock'>;
  /** By tenant: when its last runs began. */
  readonly #begunMs = new Map<string, readonly number[]>();
  /** Runs of one tenant begin one after the other, where they are counted. */
  readonly #turns = new KeyedMutex();

  /** `onBroken`: the file cannot be read, and what was sound holds. */
  constructor(
    dataDir: string,
    ports: Pick<Ports, 'clock'>,
    onBroken: (error: SkeinError) => void = () => undefined,
  ) {
    this.#terms = new TenantTerms(dataDir, onBroken);
    this.#ports = ports;
  }

  /** Failures: those of `readTenants`. */
  termsOf(tenant: string): Result<Tenant> {
    return this.#terms.of(tenant);
  }

  /** `begin` gives what the run may have, under that of the node. Failures of its own: QUOTA_EXCEEDED, and those of `termsOf`. */
  async admit<T>(
    { tenant, node }: { readonly tenant: TenantId; readonly node: ControlClient },
    begin: (profile: Ceiling) => Promise<Result<T>>,
  ): Promise<Result<T>> {
    const terms = this.termsOf(tenant);
    // What is wrong is the operator's matter, and they were told.
    if (!terms.ok) return failure('NODE_AWAY', { reason: 'its operator has something to mend' });
    const { runsAtOnce } = terms.value;
    const profile = this.#terms.ceilingOf(tenant);
    const busy = this.pace(tenant);
    if (busy) return busy;
    if (runsAtOnce === undefined) return begin(profile);
    return this.#turns.take(tenant, async () => {
      const query = { kind: 'runs', tenant, isOpen: true, isWhole: true, limit: runsAtOnce + 1 };
      const open = await node.post<readonly RunSummary[]>('/v1/queries', query);
      if (!open.ok) return open;
      if (open.value.length >= runsAtOnce)
        return failure('QUOTA_EXCEEDED', { tenant, quota: 'runs at once', limit: runsAtOnce });
      return begin(profile);
    });
  }

  /** Counts something that begins now. Failure: QUOTA_EXCEEDED. */
  pace(tenant: TenantId): Failure | undefined {
    const terms = this.termsOf(tenant);
    const limit = terms.ok ? terms.value.runsPerSecond : undefined;
    return limit === undefined || this.#hasRoom(tenant, limit)
      ? undefined
      : failure('QUOTA_EXCEEDED', { tenant, quota: 'runs begun a second', limit });
  }

  /** So many in any span as come to that a second: exactly, however they come. */
  #hasRoom(tenant: string, perSecond: number): boolean {
    const nowMs = this.#ports.clock.monotonicMs();
    const most = Math.max(1, Math.floor(perSecond));
    const spanMs = (1_000 * most) / perSecond;
    const begun = (this.#begunMs.get(tenant) ?? []).filter((atMs) => atMs > nowMs - spanMs);
    const hasRoom = begun.length < most;
    this.#begunMs.set(tenant, hasRoom ? [...begun, nowMs] : begun);
    return hasRoom;
  }
}
