/**
 * Watches the credentials that a gateway sees. It limits unauthenticated clients by address, and reports refusals and the
 * use of keys to a node. A valid credential is never limited here, because many clients may share one address.
 */
import type { IncomingMessage } from 'node:http';
import {
  type Failure,
  failure,
  keepNewest,
  type Ports,
  type Result,
  type SkeinError,
  sleep,
  type TimerHandle,
  TokenBucket,
} from '../../contracts/index.ts';
import { type CredentialReport, isSessionId, type RefusalReason } from '../../runtime/index.ts';
import type { ControlClient } from '../control/client.ts';
import type { Caller } from './api-keys.ts';
import { bearerOf } from './auth.ts';
import { type AddressOf, networkOf } from './client-address.ts';
import { isSessionToken } from './login/session-cache.ts';

type Request = Pick<IncomingMessage, 'headers'> & Partial<Pick<IncomingMessage, 'socket'>>;

/** What one address may have of refusals, and as much of logins. */
const RATE = { burst: 200, perSecond: 20 };
const PERSON_RATE = { burst: 100, perSecond: 1 / 60 };
/** An address that sends its bodies slowly must not hold the requests that all logins share. */
const LOGINS_AT_ONCE = 50;
/** A refusal beyond `RATE` keeps its status, because clients retry a 429, and is held for this long. */
const DELAY_MS = 1_000;
/** The refusals that are held for one address, and for all. Any more get a 429 at once. */
const HELD_MAX = { address: 256, all: 4_096 };
const ADDRESSES_MAX = 50_000;
/** An address is logged once in this time for each reason, and this many lines are. Failed logins differ in their causes. */
const LOG = { everyMs: 60_000, linesMax: 60, loginsMax: 5 };
/** The use of a key is stored once in this time. */
const USE_MS = 600_000;
const KEYS_MAX = 50_000;
const REPORT_DELAY_MS = 1_000;

export interface CredentialWatchParts {
  readonly node: Pick<ControlClient, 'post'>;
  readonly ports: Pick<Ports, 'clock' | 'timers'>;
  readonly addressOf: AddressOf;
}

const emptyReport = (): CredentialReport => ({ used: [], refused: [], lines: [], limited: 0 });
const tooMany = (what: string): Failure =>
  failure('OVERLOADED', { reason: `this address has sent too many ${what}` });

function reasonFor(
  { code }: SkeinError,
  credential: string | undefined,
): RefusalReason | undefined {
  if (code === 'LOGIN_FAILED') return 'login';
  if (code === 'TOKEN_INVALID' || code === 'TOKEN_EXPIRED') return 'token';
  if (code !== 'API_KEY_REFUSED') return undefined;
  if (credential === undefined) return 'missing';
  return isSessionToken(credential) ? 'session' : 'key';
}

export class CredentialWatch {
  readonly #parts: CredentialWatchParts;
  readonly #rates = new Map<string, TokenBucket>();
  readonly #held = new Map<string, number>();
  #heldCount = 0;
  readonly #logged = new Set<string>();
  #loggedUntilMs = -Infinity;
  /** When the use of each key was last reported. */
  readonly #uses = new Map<string, number>();
  #report = emptyReport();
  #timer: TimerHandle | undefined;

  constructor(parts: CredentialWatchParts) {
    this.#parts = parts;
  }

  /** Notes the use of a valid credential. */
  accepted({ id, tenant, scope }: Caller): void {
    if (scope || isSessionId(id)) return;
    const [name, atMs] = [tenant + id, this.#parts.ports.clock.wallMs()];
    if (atMs - (this.#uses.get(name) ?? -Infinity) < USE_MS) return;
    keepNewest(this.#uses, name, atMs, KEYS_MAX);
    this.#pending().used.push({ id, tenant, atMs: Math.floor(atMs) });
  }

  /** Returns the failure to send, after a delay if the client has had many. Other failures than refusals pass unchanged. */
  async refused(request: Request, failed: Failure): Promise<Failure> {
    const credential = bearerOf(request.headers);
    const reason = reasonFor(failed.error, credential);
    if (reason === undefined) return failed;
    const address = this.#addressOf(request);
    const key = /^skein_([0-9a-f]{8})_/.exec(credential ?? '')?.[1];
    this.#record({ address, reason, detail: failed.error.message, ...(key && { key }) });
    const network = networkOf(address);
    if (this.#take(network)) return failed;
    const held = this.#held.get(network) ?? 0;
    if (held >= HELD_MAX.address || this.#heldCount >= HELD_MAX.all)
      return tooMany('requests without a valid credential');
    this.#hold(network, 1);
    await sleep(this.#parts.ports.timers, DELAY_MS);
    this.#hold(network, -1);
    return failed;
  }

  /** Serves a step of a login, which causes requests to the identity provider. Fails with OVERLOADED. */
  async admitLogin<T>(request: Request, serve: () => Promise<Result<T>>): Promise<Result<T>> {
    const name = `login ${networkOf(this.#addressOf(request))}`;
    if (!this.#take(name) || (this.#held.get(name) ?? 0) >= LOGINS_AT_ONCE)
      return tooMany('logins');
    this.#hold(name, 1);
    return serve().finally(() => this.#hold(name, -1));
  }

  /** Keeps one person from filling the store of sessions. Fails with OVERLOADED. */
  admitPerson(subject: string): Failure | undefined {
    if (this.#take(`person ${subject}`, PERSON_RATE)) return undefined;
    return failure('OVERLOADED', { reason: 'this person has logged in too often' });
  }

  /** Sends what has not been reported yet. */
  async flush(): Promise<void> {
    if (!this.#timer) return;
    const report = this.#report;
    this.#timer.cancel();
    [this.#report, this.#timer] = [emptyReport(), undefined];
    const sent = await this.#parts.node.post('/v1/credential-reports', report);
    // The next use of each key is then reported again.
    if (!sent.ok) for (const { id, tenant } of report.used) this.#uses.delete(tenant + id);
  }

  /** A request on a request socket has no connection of its own. */
  #addressOf({ headers, socket }: Request): string {
    return socket ? this.#parts.addressOf({ headers, socket }) : '';
  }

  #take(name: string, rate = RATE): boolean {
    const nowMs = this.#parts.ports.clock.monotonicMs();
    const bucket = this.#rates.get(name) ?? new TokenBucket(rate, nowMs);
    keepNewest(this.#rates, name, bucket, ADDRESSES_MAX);
    const isWithin = bucket.take(nowMs);
    if (!isWithin) this.#pending().limited++;
    return isWithin;
  }

  #hold(network: string, change: number): void {
    const held = (this.#held.get(network) ?? 0) + change;
    if (held === 0) this.#held.delete(network);
    else this.#held.set(network, held);
    this.#heldCount += change;
  }

  #record(line: CredentialReport['lines'][number]): void {
    const { address, reason } = line;
    const { refused, lines } = this.#pending();
    const counted = refused.find((each) => each.reason === reason);
    if (counted) counted.count++;
    else refused.push({ reason, count: 1 });
    const nowMs = this.#parts.ports.clock.monotonicMs();
    if (nowMs >= this.#loggedUntilMs) {
      this.#logged.clear();
      this.#loggedUntilMs = nowMs + LOG.everyMs;
    }
    const kind = `${networkOf(address)} ${reason}`;
    const name = reason === 'login' ? `${kind} ${line.detail}` : kind;
    if (this.#logged.has(name) || this.#logged.size >= LOG.linesMax) return;
    if ([...this.#logged].filter((each) => each.startsWith(kind)).length >= LOG.loginsMax) return;
    this.#logged.add(name);
    lines.push(line);
  }

  #pending(): CredentialReport {
    this.#timer ??= this.#parts.ports.timers.after(REPORT_DELAY_MS, () => void this.flush());
    return this.#report;
  }
}
