/** The tokens of sessions and links, and a gateway's copy of the sessions that use it. */
import { hash } from 'node:crypto';
import {
  keepNewest,
  type Ports,
  RequestCoalescer,
  type Result,
  success,
  type TenantId,
  within,
} from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import type { LoginSession } from '../../../runtime/index.ts';
import type { ControlClient } from '../../control/client.ts';
import type { Caller } from '../api-keys.ts';

/** A revocation through another gateway applies here within this time. */
const VALID_MS = 1_000;
/** A person must still be able to inspect a node that hangs. */
const PATIENCE_MS = 1_000;
/** A session that was not in use may have been revoked long before an outage, so it is not believed during one. */
const IN_USE_MS = 60_000;
const SESSIONS_MAX = 50_000;

export const isSessionToken = (credential = ''): boolean =>
  /^skein_session_[0-9a-f]{64}$/.test(credential);
export const hashOfToken = (token: string): string => hash('sha256', token);

export function newToken(kind: 'session' | 'link'): { token: string; hash: string } {
  const token = `skein_${kind}_${Buffer.from(realPorts.random.bytes(32)).toString('hex')}`;
  return { token, hash: hashOfToken(token) };
}

export class SessionCache {
  readonly #node: Pick<ControlClient, 'postFrequent'>;
  readonly #ports: Pick<Ports, 'clock' | 'timers'>;
  readonly #reads: RequestCoalescer;
  /** By the hash of the token. Unknown tokens are not kept, so they cannot displace sessions. */
  readonly #known = new Map<string, { readonly session: LoginSession; readonly atMs: number }>();

  constructor(node: Pick<ControlClient, 'postFrequent'>, ports: Pick<Ports, 'clock' | 'timers'>) {
    this.#node = node;
    this.#ports = ports;
    this.#reads = new RequestCoalescer(ports.timers);
  }

  /** Prepares `callerOf`. While the store is unavailable, a session that is in use stays in effect, and any other fails. */
  async load(token: string): Promise<Result<unknown> | undefined> {
    const { clock, timers } = this.#ports;
    const key = hashOfToken(token);
    const known = this.#known.get(key);
    const ageMs = clock.monotonicMs() - (known?.atMs ?? -Infinity);
    if (ageMs >= IN_USE_MS) {
      this.#known.delete(key);
      return this.#read(key);
    }
    if (ageMs >= VALID_MS) await within(timers, PATIENCE_MS, this.#read(key));
    return undefined;
  }

  /** Returns undefined if the session is unknown, expired or revoked. */
  callerOf(token: string): Caller | undefined {
    const session = this.#known.get(hashOfToken(token))?.session;
    if (!session || session.expiresAtMs <= this.#ports.clock.wallMs()) return undefined;
    // An open connection checks its token repeatedly, and so learns of a revocation.
    void this.load(token);
    const { id, name, role, tenant, isHosted } = session;
    return { id, name, role, tenant: tenant as TenantId, ...(isHosted && { isHosted }) };
  }

  /** Applies a revocation through this gateway at once. */
  drop(revoked: readonly Pick<LoginSession, 'id'>[]): void {
    const ids = new Set(revoked.map(({ id }) => id));
    for (const [key, { session }] of this.#known) if (ids.has(session.id)) this.#known.delete(key);
  }

  #read(key: string): Promise<Result<unknown>> {
    return this.#reads.ask(key, async () => {
      const atMs = this.#ports.clock.monotonicMs();
      const found = await this.#node.postFrequent<LoginSession | null>('/v1/sessions/find', {
        hash: key,
      });
      const session = found.ok ? found.value : this.#known.get(key)?.session;
      if (session) keepNewest(this.#known, key, { session, atMs }, SESSIONS_MAX);
      else this.#known.delete(key);
      return found.ok ? success(undefined) : found;
    });
  }
}
