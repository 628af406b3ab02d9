/** One thing that can be asked by HTTP: its path, what it takes and answers, and who may ask it. */
import type { Static, TObject, TSchema } from 'typebox';
import type { Result } from '../../contracts/index.ts';
import type { ControlClient } from '../control/client.ts';
import type { Caller, Role } from './api-keys.ts';
import type { Quotas } from './quotas.ts';

/** A request that was checked. */
export interface Asked<Query = unknown, Body = unknown> {
  readonly caller: Caller;
  readonly node: ControlClient;
  readonly quotas: Quotas;
  readonly dataDir: string;
  /** What stands in the path. */
  readonly name: string;
  readonly query: Query;
  readonly body: Body;
  readonly idempotencyKey: string | undefined;
  /**
   * Asks the policy whether it may be done to that run, approval or actor, which is on the audit log from then on: before anything changes, and for nothing that is
   * not there. Failure: POLICY_DENIED.
   */
  readonly permit: (on?: string) => Promise<Result<unknown>>;
  /** Whoever asked is gone. */
  readonly left: AbortSignal;
}

/** One thing that can be asked. */
export interface Operation {
  readonly id: string;
  readonly method: 'GET' | 'POST';
  /** `{id}` takes anything. */
  readonly path: string;
  readonly summary: string;
  /** The least that a key has to be. */
  readonly role: Role;
  readonly query?: TObject;
  readonly body?: TSchema;
  /** Of the body; default: what an order takes. */
  readonly mostBytes?: number;
  readonly status: 200 | 201 | 202;
  /** Null: a stream of events. */
  readonly answer: TSchema | null;
  /** It keeps the node busy for a while. */
  readonly isCostly?: true;
  /** A POST that changes nothing. */
  readonly isQuestion?: true;
  readonly does: (asked: Asked<never, never>) => Promise<Result<unknown>>;
}

/** Of objects that have nothing else. */

/** Checks that what is done fits what is said of it. */
export const operation = <Q extends TObject, B extends TSchema>(
  id: string,
  {
    does,
    ...rest
  }: Omit<Operation, 'id' | 'does' | 'query' | 'body'> & {
    readonly query?: Q;
    readonly body?: B;
    readonly does: (asked: Asked<Static<Q>, Static<B>>) => Promise<Result<unknown>>;
  },
): Operation => ({ id, ...rest, does: does as Operation['does'] });
