/** Limits on concurrent requests and on the size of their bodies. */
import type { ServerResponse } from 'node:http';
import { type Failure, failure } from '../../contracts/index.ts';
import type { BodyBound } from '../control/socket.ts';
import type { Caller } from './api-keys.ts';

/** Of one tenant, those that listen or wait among them. */
const REQUESTS_MAX = 1_000;
/** Of all requests that are not answered yet. */
const BODIES_BYTES = 128 * 1024 * 1024;

/** Keeps one tenant from taking all the room, and all of them from taking all the memory. */
export class Crowd {
  readonly #open = new Map<string, number>();
  /** Of bodies, by tenant. */
  readonly #bytes = new Map<string, number>();

  /** Counts a request until it is answered. Failure: QUOTA_EXCEEDED. */
  enter({ tenant }: Pick<Caller, 'tenant'>, response: ServerResponse): Failure | undefined {
    const open = this.#open.get(tenant) ?? 0;
    if (open >= REQUESTS_MAX)
      return failure('QUOTA_EXCEEDED', { tenant, quota: 'requests at once', limit: REQUESTS_MAX });
    this.#open.set(tenant, open + 1);
    response.once('close', () => {
      const left = (this.#open.get(tenant) ?? 1) - 1;
      if (left === 0) this.#open.delete(tenant);
      else this.#open.set(tenant, left);
    });
    return undefined;
  }

  /** How much of a body may come. Failure: OVERLOADED, when all together, or those of this tenant, are too large. */
  bound(
    { tenant }: Pick<Caller, 'tenant'>,
    response: ServerResponse,
    mostBytes: number,
  ): BodyBound {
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
      return failure('OVERLOADED', { reason: 'requests that are open are too large together' });
    };
    return { mostBytes, take };
  }
}

/** Values in one request: more hold up whoever looks at them. */
const VALUES_MAX = 200_000;
/** Lists in lists: whoever looks at them calls himself for each. */
const DEPTH_MAX = 200;

/** Failure: ARGUMENT_INVALID. */
export function refuseMany(body: unknown): Failure | undefined {
  const refused = (found: string, expected: string) =>
    failure('ARGUMENT_INVALID', { argument: 'body', found, expected });
  // Level by level.
  for (let level = [body], seen = 0, depth = 0; level.length > 0; depth++) {
    seen += level.length;
    if (seen > VALUES_MAX)
      return refused(`more than ${VALUES_MAX} values`, 'fewer: much data goes as text');
    if (depth > DEPTH_MAX) return refused(`more than ${DEPTH_MAX} levels`, 'fewer');
    level = level.flatMap((each) => (typeof each === 'object' && each ? Object.values(each) : []));
  }
  return undefined;
}
