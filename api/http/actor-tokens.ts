/**
 * Short-lived credentials for one actor or one run's stream. A token is its claims and their HMAC, so no
 * node stores it, and every node that has the signing key can verify it.
 */

import { createHmac, timingSafeEqual } from 'node:crypto';
import {
  type Failure,
  failure,
  type Ports,
  type Result,
  success,
  type TenantId,
} from '../../contracts/index.ts';
import { RUN_KIND } from '../client/protocol.ts';
import type { ControlClient } from '../control/client.ts';
import type { Caller, TokenScope } from './api-keys.ts';
import type { TenantCache } from './tenant-cache.ts';

const PREFIX = 'skein_token_';
/** The key changes with the cluster's data key, and when the node joins a cluster, which a gateway in its own process outlives. */
const KEY_CACHE_MS = 1_000;

/** `id` and `name` identify the API key that created the token, for the policy and the audit log. */
interface Claims extends TokenScope {
  readonly id: string;
  readonly name: string;
  readonly tenant: TenantId;
  /** Set if its creator had less than the role `runner`. */
  readonly role?: 'reader';
  /** When its tenant was created, if that has a record. The token is not valid for a later tenant of the same name. */
  readonly bornAtMs?: number;
}

/** The first key signs, and all verify. */
type Keys = readonly [string, ...string[]];

export const isActorToken = (credential: string | undefined): credential is string =>
  credential?.startsWith(PREFIX) === true;

const signatureOf = (key: string, text: string): string =>
  createHmac('sha256', Buffer.from(key, 'base64url')).update(text).digest('base64url');

export const tokenExpired = ({ expiresAtMs }: TokenScope): Failure =>
  failure('TOKEN_EXPIRED', { expiredAt: new Date(expiresAtMs).toISOString() });

/** Creates and verifies tokens with the signing key of the node or its cluster. */
export class ActorTokens {
  readonly #node: Pick<ControlClient, 'get'>;
  readonly #clock: Ports['clock'];
  readonly #tenants: Pick<TenantCache, 'of' | 'refreshIfOld'>;
  #keys: Promise<Result<Keys>> | undefined;
  #lastKeys: Keys | undefined;
  #validUntilMs = 0;

  constructor(
    node: Pick<ControlClient, 'get'>,
    clock: Ports['clock'],
    tenants: Pick<TenantCache, 'of' | 'refreshIfOld'>,
  ) {
    this.#tenants = tenants;
    this.#node = node;
    this.#clock = clock;
  }

  /** Fails if the node has not been reachable since the gateway started. */
  async create(
    { id, name, tenant, role }: Caller,
    scope: Omit<TokenScope, 'expiresAtMs'>,
    lifetimeMs: number,
  ): Promise<Result<{ readonly token: string; readonly expiresAtMs: number }>> {
    const keys = await this.#currentKeys();
    if (!keys.ok) return keys;
    const expiresAtMs = Math.floor(this.#clock.wallMs()) + lifetimeMs;
    const record = this.#tenants.of(tenant);
    const claims: Claims = {
      id,
      name,
      tenant,
      ...(role === 'reader' && { role }),
      ...(record && record.state !== 'deleted' && { bornAtMs: record.createdAtMs }),
      ...scope,
      expiresAtMs,
    };
    const text = `${PREFIX}${Buffer.from(JSON.stringify(claims)).toString('base64url')}`;
    return success({ token: `${text}.${signatureOf(keys.value[0], text)}`, expiresAtMs });
  }

  /** Fails with TOKEN_INVALID or TOKEN_EXPIRED, or as `create` does. No error quotes the token. */
  async callerOf(token: string): Promise<Result<Caller>> {
    const [, text, signature] = /^([\w-]+)\.([\w-]{43})$/.exec(token) ?? [];
    if (text === undefined || signature === undefined || !isActorToken(text))
      return failure('TOKEN_INVALID', { reason: 'it is malformed' });
    const keys = await this.#currentKeys();
    if (!keys.ok) return keys;
    const isSignedWith = (key: string): boolean =>
      timingSafeEqual(Buffer.from(signature), Buffer.from(signatureOf(key, text)));
    if (!keys.value.some(isSignedWith))
      return failure('TOKEN_INVALID', {
        reason: 'it was altered, or another cluster created it, or the data key has been rotated',
      });
    const json = Buffer.from(text.slice(PREFIX.length), 'base64url').toString();
    const {
      id,
      name,
      tenant,
      role = 'runner',
      bornAtMs = Infinity,
      ...scope
    } = JSON.parse(json) as Claims;
    if (scope.expiresAtMs <= this.#clock.wallMs()) return tokenExpired(scope);
    await this.#tenants.refreshIfOld(tenant);
    if ((this.#tenants.of(tenant)?.createdAtMs ?? 0) > bornAtMs)
      return failure('TOKEN_INVALID', { reason: 'its tenant has been deleted' });
    return success({ id, name, tenant, role, scope });
  }

  #currentKeys(): Promise<Result<Keys>> {
    if (this.#keys && this.#clock.monotonicMs() < this.#validUntilMs) return this.#keys;
    this.#validUntilMs = Number.POSITIVE_INFINITY;
    this.#keys = this.#fetchKeys().finally(() => {
      this.#validUntilMs = this.#lastKeys ? this.#clock.monotonicMs() + KEY_CACHE_MS : 0;
    });
    return this.#keys;
  }

  async #fetchKeys(): Promise<Result<Keys>> {
    const fetched = await this.#node.get<Keys>('/v1/token-keys');
    if (fetched.ok) this.#lastKeys = fetched.value;
    return this.#lastKeys ? success(this.#lastKeys) : fetched;
  }
}

/** The failure of a token that is used for `wanted`, which it does not allow. */
export function outOfScope({ kind, key, methods, events }: TokenScope, wanted: string): Failure {
  if (kind === RUN_KIND)
    return failure('TOKEN_OUT_OF_SCOPE', { wanted, allowed: `reading the stream of ${key}` });
  const calls = methods ? methods.map((method) => `calling ${method}`) : ['calling any method'];
  const actions = [...calls, ...(events ? ['subscribing'] : [])].join(', ') || 'nothing';
  return failure('TOKEN_OUT_OF_SCOPE', { wanted, allowed: `${actions} on ${kind}/${key}` });
}

/**
 * Fails with TOKEN_OUT_OF_SCOPE unless the caller has an API key, or a token for this method of
 * this actor. Without a method, the request is a subscription.
 */
export function checkScope(
  { scope }: Caller,
  { kind, key, method }: { readonly kind: string; readonly key: string; readonly method?: string },
): Failure | undefined {
  if (!scope) return undefined;
  const isAllowed = method === undefined ? scope.events : (scope.methods?.includes(method) ?? true);
  if (isAllowed && kind === scope.kind && key === scope.key) return undefined;
  const action = method === undefined ? 'subscribing to' : `calling ${method} on`;
  return outOfScope(scope, `${action} ${kind}/${key}`);
}
