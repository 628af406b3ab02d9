/** A gateway's copy of the records of the tenants that use it. */
import {
  keepNewest,
  type Ports,
  RequestCoalescer,
  type Result,
  success,
  within,
} from '../../contracts/index.ts';
import type { TenantAccess } from '../../runtime/index.ts';
import type { ControlClient } from '../control/client.ts';
import { isUnknownRoute } from '../control/protocol.ts';

/** A change through another gateway applies here within this time. */
const VALID_MS = 500;
/** A request that does not depend on the record must still reach a node that hangs. */
const PATIENCE_MS = 1_000;
const TENANTS_MAX = 50_000;

export class TenantCache {
  readonly #node: Pick<ControlClient, 'postFrequent'>;
  readonly #ports: Pick<Ports, 'clock' | 'timers'>;
  readonly #reads: RequestCoalescer;
  readonly #known = new Map<
    string,
    { readonly record: TenantAccess | null; readonly atMs: number }
  >();

  constructor(node: Pick<ControlClient, 'postFrequent'>, ports: Pick<Ports, 'clock' | 'timers'>) {
    this.#node = node;
    this.#ports = ports;
    this.#reads = new RequestCoalescer(ports.timers);
  }

  /** Returns the last known record, or null. */
  of(tenant: string): TenantAccess | null {
    return this.#known.get(tenant)?.record ?? null;
  }

  /** Reads a record again if it is old. While the node is unavailable, the last known one stays in effect. */
  refreshIfOld(tenant: string): Promise<unknown> | undefined {
    const { clock, timers } = this.#ports;
    const known = this.#known.get(tenant);
    if (known && clock.monotonicMs() - known.atMs < VALID_MS) return undefined;
    return within(timers, PATIENCE_MS, this.refresh(tenant));
  }

  /** Reads a record again. Fails if the node is unavailable. */
  refresh(tenant: string): Promise<Result<TenantAccess | null>> {
    return this.#reads.ask(tenant, async () => {
      const atMs = this.#ports.clock.monotonicMs();
      const answer = await this.#node.postFrequent<TenantAccess | null>('/v1/tenant-access', {
        tenant,
      });
      const found = !answer.ok && isUnknownRoute(answer.error) ? success(null) : answer;
      if (found.ok) keepNewest(this.#known, tenant, { record: found.value, atMs }, TENANTS_MAX);
      return found;
    });
  }
}
