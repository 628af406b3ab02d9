/** Limits on concurrent requests and on the size of their bodies. */
import { type Failure, failure, tenantOverload } from '../../contracts/index.ts';
import type { BodyLimit } from '../control/socket.ts';
import type { Caller } from './api-keys.ts';

/** A response, which closes when it has been sent or its client has left. */
export interface OpenResponse {
  once(event: 'close', listener: () => void): unknown;
}

/** Stands for the response of a request that has none of its own, such as a call on a connection. */
export class Exchange implements OpenResponse {
  readonly #listeners: (() => void)[] = [];

  once(_event: 'close', listener: () => void): void {
    this.#listeners.push(listener);
  }

  close(): void {
    for (const listener of this.#listeners.splice(0)) listener();
  }
}

/** Open requests per tenant, including event streams and long polls. */
const REQUESTS_MAX = 1_000;
/** The total size of the bodies of all open requests. */
const BODIES_BYTES = 128 * 1024 * 1024;

/** Stops one tenant from taking all capacity, and all tenants together from taking all memory. */
export class RequestLimits {
  readonly #open = new Map<string, number>();
  /** Body bytes of open requests, by tenant. */
  readonly #bytes = new Map<string, number>();

  /** Counts a request until its response closes. Fails with OVERLOADED. */
  enter({ tenant }: Pick<Caller, 'tenant'>, response: OpenResponse): Failure | undefined {
    const open = this.#open.get(tenant) ?? 0;
    if (open >= REQUESTS_MAX) return tenantOverload(tenant, REQUESTS_MAX, 'concurrent requests');
    this.#open.set(tenant, open + 1);
    response.once('close', () => {
      const remaining = (this.#open.get(tenant) ?? 1) - 1;
      if (remaining === 0) this.#open.delete(tenant);
      else this.#open.set(tenant, remaining);
    });
    return undefined;
  }

  /**
   * Returns the limit for one body. It fails with OVERLOADED when all open bodies, or this
   * tenant's, are too large together.
   */
  bodyLimit(
    { tenant }: Pick<Caller, 'tenant'>,
    response: OpenResponse,
    mostBytes: number,
  ): BodyLimit {
    let taken = 0;
    const add = (bytes: number): void => {
      taken += bytes;
      const own = (this.#bytes.get(tenant) ?? 0) + bytes;
      if (own === 0) this.#bytes.delete(tenant);
      else this.#bytes.set(tenant, own);
    };
    response.once('close', () => add(-taken));
    const take = (bytes: number): Failure | undefined => {
      add(bytes);
      const all = [...this.#bytes.values()].reduce((sum, each) => sum + each, 0);
      const own = this.#bytes.get(tenant) ?? 0;
      if (all <= BODIES_BYTES && own <= BODIES_BYTES / 2) return undefined;
      return failure('OVERLOADED', {
        reason: 'the bodies of the open requests are too large in total',
      });
    };
    return { mostBytes, take };
  }
}
