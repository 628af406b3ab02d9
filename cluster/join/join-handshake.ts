/**
 * The handshake that redeems an invitation. The joining group publishes its identity on a NATS
 * subject, signed with the invitation's key. The inviter binds the invitation to the first group
 * that does so, adds it to the member list, and sends it the encrypted cluster secret.
 */
import { hkdfSync } from 'node:crypto';
import {
  failure,
  type Json,
  type Ports,
  type Random,
  type Result,
  success,
  TokenBucket,
} from '../../contracts/index.ts';
import { SealedValues } from '../../store/index.ts';
import {
  type ExchangeKey,
  exchangeKeyOf,
  invitedSubject,
  keyText,
  type MemberLine,
  type Nats,
  nodeIdOf,
  nodeKeyOf,
  parseKeyText,
  readMemberLine,
  SEED_BYTES,
  sharedSecret,
  welcomeSubject,
  writeMemberLine,
} from '../../transport/index.ts';
import { readSigned, signed } from '../member-lists.ts';
import type { Applicant } from './join-guard.ts';

const JOIN_MS = 20_000;
const RETRY_MS = 250;
/**
 * How long the group that redeemed an invitation may repeat its request, in case the reply was
 * lost.
 */
const USED_MS = 60_000;
const USED = 'used';
/** The prefix of a refusal. The reason follows it. */
const REFUSED = 'refused ';
/** Longer join requests are dropped unread. */
const REQUEST_BYTES_MAX = 2_048;
/**
 * A joining group retries four times a second. Requests above this total rate are dropped unread.
 */
const REQUEST_RATE = { perSecond: 100, burst: 100 };

export interface RedeemOptions {
  readonly cluster: string;
  /** The secret seed of the invitation's key. */
  readonly invitation: Uint8Array;
  /** The inviter's public key. */
  readonly by: string;
  /** The secret seed of the joining group's own key. */
  readonly keySeed: Uint8Array;
  readonly name: string;
  /** The details that a cluster with cohorts requires. */
  readonly told?: Omit<Applicant, 'key'> | undefined;
  readonly nats: Nats;
  readonly ports: Ports;
}

/**
 * Resolves to the cluster secret once the inviter has added this group to its list. Fails with
 * INVITATION_REFUSED.
 */
export async function redeemInvitation(options: RedeemOptions): Promise<Result<string>> {
  const { cluster, invitation, by, keySeed, name, nats, ports } = options;
  const key = nodeKeyOf(invitation);
  const ticket = keyText(key.publicKey);
  const exchange = exchangeFor(keySeed, ticket);
  const guest = keyText(nodeKeyOf(keySeed).publicKey);
  const { seats, place } = options.told ?? {};
  const line = writeMemberLine({ kind: 'group', key: guest, name, seats });
  const where = place ? [place.device, place.network] : [];
  const text = [line, ...where, keyText(exchange.public)].join(' ');
  const claim = JSON.stringify(signed({ cluster, key }, placeOf(ticket), { number: 1, text }));
  const subject = invitedSubject(cluster, nodeIdOf(Buffer.from(by, 'base64url')), ticket);
  const answer = Promise.withResolvers<Result<string>>();
  const refuse = (reason: string): void =>
    answer.resolve(failure('INVITATION_REFUSED', { reason }));
  const subscription = nats.connection.subscribe(welcomeSubject(cluster, ticket), {
    callback: (_error, { data }) => {
      const said = readSigned(cluster, by, placeOf(ticket), jsonIn(data));
      if (said?.text === USED) return refuse('the invitation has already been used');
      if (said?.text.startsWith(REFUSED)) return refuse(said.text.slice(REFUSED.length));
      const secret = said && readWelcome(said.text, exchange, ports.random);
      if (secret !== undefined) answer.resolve(success(secret));
    },
  });
  const timeout = ports.timers.after(JOIN_MS, () =>
    refuse(
      `the inviter did not admit this node within ${JOIN_MS / 1_000} s: the invitation has expired or the inviter is not running. If the inviter was only paused, it may still reserve a seat, so retry with the same data directory`,
    ),
  );
  let retryTimer = ports.timers.after(0, function ask() {
    if (nats.isConnected()) nats.connection.publish(subject, claim);
    retryTimer = ports.timers.after(RETRY_MS, ask);
  });
  const joined = await answer.promise;
  timeout.cancel();
  retryTimer.cancel();
  subscription.unsubscribe();
  return joined;
}

export interface JoinListenerOptions {
  readonly cluster: string;
  readonly keySeed: Uint8Array;
  readonly ports: Ports;
  /** Returns the local group's list, including its invitations. */
  readonly own: () => readonly MemberLine[];
  readonly secret: () => string | undefined;
  /**
   * Replaces the invitation with the joining group. Returns true on success, false if the write
   * failed, or the reason for a refusal.
   */
  readonly admit: (invitation: MemberLine, guest: Applicant) => boolean | string;
}

/** Answers the join requests for one group's invitations. */
export class JoinListener {
  readonly #options: JoinListenerOptions;
  /** The group that redeemed each invitation. */
  readonly #used = new Map<string, { readonly guest: string; readonly line: MemberLine }>();
  readonly #requests: TokenBucket;

  constructor(options: JoinListenerOptions) {
    this.#options = options;
    this.#requests = new TokenBucket(REQUEST_RATE, options.ports.clock.monotonicMs());
  }

  /**
   * Starts listening. Use a dedicated connection, so that a flood of requests cannot delay other
   * traffic.
   */
  open({ connection }: Nats): void {
    const { cluster, keySeed, ports } = this.#options;
    const subject = invitedSubject(cluster, nodeKeyOf(keySeed).id, '*');
    connection.subscribe(subject, {
      callback: (_error, { subject: said, data }) => {
        if (data.byteLength > REQUEST_BYTES_MAX) return;
        if (!this.#requests.take(ports.clock.monotonicMs())) return;
        const ticket = said.slice(said.lastIndexOf('.') + 1);
        const answer = this.#answerTo(ticket, data);
        if (answer) connection.publish(welcomeSubject(cluster, ticket), JSON.stringify(answer));
      },
    });
  }

  /** Returns the redeemed invitations whose requests may still be repeated. */
  used(): readonly MemberLine[] {
    const nowMs = this.#options.ports.clock.wallMs();
    for (const [key, { line }] of this.#used)
      if ((line.untilMs ?? 0) <= nowMs) this.#used.delete(key);
    return Array.from(this.#used.values(), ({ line }) => line);
  }

  #answerTo(ticket: string, data: Uint8Array): Json | undefined {
    const { cluster, keySeed, ports, own, secret, admit } = this.#options;
    const { random, clock } = ports;
    const line =
      own().find(({ kind, key }) => kind === 'invited' && key === ticket) ??
      this.#used.get(ticket)?.line;
    const nowMs = clock.wallMs();
    if (!line || (line.untilMs ?? 0) <= nowMs) return undefined;
    const said = readSigned(cluster, ticket, placeOf(ticket), jsonIn(data));
    const [, memberLine = '', device, network = '', remotePublicKey = ''] =
      JOIN_REQUEST.exec(said?.text ?? '') ?? [];
    const guest = readMemberLine(memberLine);
    if (!guest) return undefined;
    const answer = (text: string): Json =>
      signed({ cluster, key: nodeKeyOf(keySeed) }, placeOf(ticket), { number: 1, text });
    const before = this.#used.get(ticket);
    if (before && before.guest !== guest.key) return answer(USED);
    const exchange = exchangeFor(keySeed, ticket);
    const clusterSecret = secret();
    const welcome =
      clusterSecret === undefined
        ? undefined
        : writeWelcome(clusterSecret, exchange, remotePublicKey, random);
    if (welcome === undefined) return undefined;
    // Bind the invitation to this group before revealing the secret.
    if (!before) {
      const place = device === undefined ? undefined : { device, network };
      const isIn = admit(line, { key: guest.key, seats: guest.seats, place });
      if (isIn !== true) return isIn === false ? undefined : answer(`${REFUSED}${isIn}`);
      const untilMs = Math.min(nowMs + USED_MS, line.untilMs ?? 0);
      this.#used.set(ticket, { guest: guest.key, line: { ...line, untilMs } });
    }
    return answer(welcome);
  }
}

/**
 * A join request: the group's member line, optional device and network hashes, and its X25519
 * public key.
 */
const JOIN_REQUEST = /^(group \S+ \S+(?: \d+)?)(?: ([\w-]{43}) ([\w-]{43}))? (\S+)$/;

const placeOf = (ticket: string): string => `invitation ${ticket}`;

function jsonIn(data: Uint8Array): Json {
  try {
    return JSON.parse(Buffer.from(data).toString('utf8')) as Json;
  } catch {
    return null;
  }
}

/**
 * Derives the exchange key from the group's own secret. It is the same on every retry, and someone
 * who later finds the invitation cannot decrypt the reply.
 */
const exchangeFor = (keySeed: Uint8Array, invitation: string): ExchangeKey =>
  exchangeKeyOf(
    new Uint8Array(hkdfSync('sha256', keySeed, invitation, 'skein invitation 1', SEED_BYTES)),
  );

const WELCOME = 'welcome';
const welcomeValues = (secret: Uint8Array, random: Random): SealedValues =>
  new SealedValues({ secret, random, onForeign: () => undefined });

/**
 * Encrypts the cluster secret for the joining group. Returns undefined if its public key is
 * invalid.
 */
function writeWelcome(
  secret: string,
  exchange: ExchangeKey,
  encodedKey: string,
  random: Random,
): string | undefined {
  const remotePublicKey = parseKeyText(encodedKey);
  if (!remotePublicKey) return undefined;
  try {
    const values = welcomeValues(sharedSecret(exchange, remotePublicKey), random);
    const sealed = Buffer.from(values.seal(WELCOME, JSON.stringify(secret)));
    return `${keyText(exchange.public)} ${sealed.toString('base64url')}`;
  } catch {
    return undefined;
  }
}

function readWelcome(said: string, exchange: ExchangeKey, random: Random): string | undefined {
  const [encodedKey = '', sealed = ''] = said.split(' ');
  const remotePublicKey = parseKeyText(encodedKey);
  if (!remotePublicKey) return undefined;
  const values = welcomeValues(sharedSecret(exchange, remotePublicKey), random);
  const secret = values.open(WELCOME, Buffer.from(sealed, 'base64url'));
  return typeof secret === 'string' ? secret : undefined;
}
