/**
 * How an invitation is used. The guest says on a subject of NATS who comes, signed with the key of the invitation; whoever gave it binds it to the
 * first who says so, puts him on the list, and tells him alone the secret of the cluster.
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
const ASK_MS = 250;
/** For so long whoever used an invitation may ask again for an answer that he did not hear. */
const USED_MS = 60_000;
const USED = 'used';
/** Before the reason. */
const REFUSED = 'refused ';
/** Whatever an invitation is used for: nothing longer is read. */
const CLAIM_BYTES_MAX = 2_048;
/** Guests ask four times a second; what comes faster in all is not read. */
const CLAIMS = { perSecond: 100, burst: 100 };

export interface Invited {
  readonly cluster: string;
  /** The secret of the invitation's key. */
  readonly invitation: Uint8Array;
  /** The key of whoever gave it. */
  readonly by: string;
  /** Of the guest's own key. */
  readonly keySeed: Uint8Array;
  readonly name: string;
  /** What a cluster with cohorts asks for. */
  readonly told?: Omit<Applicant, 'key'> | undefined;
  readonly nats: Nats;
  readonly ports: Ports;
}

/** Settles with the secret of the cluster, when the guest is on the list of whoever invited him. Failure: INVITATION_REFUSED. */
export async function takeInvitation(invited: Invited): Promise<Result<string>> {
  const { cluster, invitation, by, keySeed, name, nats, ports } = invited;
  const key = nodeKeyOf(invitation);
  const ticket = keyText(key.publicKey);
  const exchange = exchangeFor(keySeed, ticket);
  const guest = keyText(nodeKeyOf(keySeed).publicKey);
  const { seats, place } = invited.told ?? {};
  const line = writeMemberLine({ kind: 'group', key: guest, name, seats });
  const where = place ? [place.device, place.network] : [];
  const text = [line, ...where, keyText(exchange.public)].join(' ');
  const claim = JSON.stringify(signed({ cluster, key }, placeOf(ticket), { number: 1, text }));
  const subject = invitedSubject(cluster, nodeIdOf(Buffer.from(by, 'base64url')), ticket);
  const answer = Promise.withResolvers<Result<string>>();
  const refuse = (reason: string): void =>
    answer.resolve(failure('INVITATION_REFUSED', { reason }));
  const heard = nats.connection.subscribe(welcomeSubject(cluster, ticket), {
    callback: (_error, { data }) => {
      const said = readSigned(cluster, by, placeOf(ticket), jsonIn(data));
      if (said?.text === USED) return refuse('somebody else has used it');
      if (said?.text.startsWith(REFUSED)) return refuse(said.text.slice(REFUSED.length));
      const secret = said && readWelcome(said.text, exchange, ports.random);
      if (secret !== undefined) answer.resolve(success(secret));
    },
  });
  const late = ports.timers.after(JOIN_MS, () =>
    refuse(
      `whoever gave it has not let this node in within ${JOIN_MS / 1_000} s: it has ended, or they do not run. If they only stood still they may yet keep a seat for it: try again on the same data directory`,
    ),
  );
  let asking = ports.timers.after(0, function ask() {
    if (nats.isConnected()) nats.connection.publish(subject, claim);
    asking = ports.timers.after(ASK_MS, ask);
  });
  const joined = await answer.promise;
  late.cancel();
  asking.cancel();
  heard.unsubscribe();
  return joined;
}

export interface DoorOptions {
  readonly cluster: string;
  readonly keySeed: Uint8Array;
  readonly ports: Ports;
  /** The list of the group, with its invitations. */
  readonly own: () => readonly MemberLine[];
  readonly secret: () => string | undefined;
  /** Puts the guest on the list in the place of the invitation. @returns whether he is there, or why he will not be */
  readonly letIn: (invitation: MemberLine, guest: Applicant) => boolean | string;
}

/** Where guests of a group say that they come. */
export class Door {
  readonly #options: DoorOptions;
  /** Who has used which invitation. */
  readonly #used = new Map<string, { readonly guest: string; readonly line: MemberLine }>();
  readonly #claims: TokenBucket;

  constructor(options: DoorOptions) {
    this.#options = options;
    this.#claims = new TokenBucket(CLAIMS, options.ports.clock.monotonicMs());
  }

  /** On a connection of its own: whoever shouts at the door keeps nobody else from hearing. */
  open({ connection }: Nats): void {
    const { cluster, keySeed, ports } = this.#options;
    const subject = invitedSubject(cluster, nodeKeyOf(keySeed).id, '*');
    connection.subscribe(subject, {
      callback: (_error, { subject: said, data }) => {
        if (data.byteLength > CLAIM_BYTES_MAX) return;
        if (!this.#claims.take(ports.clock.monotonicMs())) return;
        const ticket = said.slice(said.lastIndexOf('.') + 1);
        const answer = this.#answerTo(ticket, data);
        if (answer) connection.publish(welcomeSubject(cluster, ticket), JSON.stringify(answer));
      },
    });
  }

  /** Invitations whose guests may still ask. */
  used(): readonly MemberLine[] {
    const nowMs = this.#options.ports.clock.wallMs();
    for (const [key, { line }] of this.#used)
      if ((line.untilMs ?? 0) <= nowMs) this.#used.delete(key);
    return Array.from(this.#used.values(), ({ line }) => line);
  }

  #answerTo(ticket: string, data: Uint8Array): Json | undefined {
    const { cluster, keySeed, ports, own, secret, letIn } = this.#options;
    const { random, clock } = ports;
    const line =
      own().find(({ kind, key }) => kind === 'invited' && key === ticket) ??
      this.#used.get(ticket)?.line;
    const nowMs = clock.wallMs();
    if (!line || (line.untilMs ?? 0) <= nowMs) return undefined;
    const said = readSigned(cluster, ticket, placeOf(ticket), jsonIn(data));
    const [, its = '', device, network = '', half = ''] = CLAIM.exec(said?.text ?? '') ?? [];
    const guest = readMemberLine(its);
    if (!guest) return undefined;
    const answer = (text: string): Json =>
      signed({ cluster, key: nodeKeyOf(keySeed) }, placeOf(ticket), { number: 1, text });
    const before = this.#used.get(ticket);
    if (before && before.guest !== guest.key) return answer(USED);
    const exchange = exchangeFor(keySeed, ticket);
    const told = secret();
    const welcome = told === undefined ? undefined : writeWelcome(told, exchange, half, random);
    if (welcome === undefined) return undefined;
    // Bound to him before he is told anything.
    if (!before) {
      const place = device === undefined ? undefined : { device, network };
      const isIn = letIn(line, { key: guest.key, seats: guest.seats, place });
      if (isIn !== true) return isIn === false ? undefined : answer(`${REFUSED}${isIn}`);
      const untilMs = Math.min(nowMs + USED_MS, line.untilMs ?? 0);
      this.#used.set(ticket, { guest: guest.key, line: { ...line, untilMs } });
    }
    return answer(welcome);
  }
}

/** The line of the guest; its device and network, if it tells them; its half of the exchange. */
const CLAIM = /^(group \S+ \S+(?: \d+)?)(?: ([\w-]{43}) ([\w-]{43}))? (\S+)$/;

const placeOf = (ticket: string): string => `invitation ${ticket}`;

function jsonIn(data: Uint8Array): Json {
  try {
    return JSON.parse(Buffer.from(data).toString('utf8')) as Json;
  } catch {
    return null;
  }
}

/** The same at each try, and nobody else's: what is said in answer to an invitation is of no use to whoever finds the invitation later. */
const exchangeFor = (keySeed: Uint8Array, invitation: string): ExchangeKey =>
  exchangeKeyOf(
    new Uint8Array(hkdfSync('sha256', keySeed, invitation, 'skein invitation 1', SEED_BYTES)),
  );

const WELCOME = 'welcome';
const welcomeValues = (secret: Uint8Array, random: Random): SealedValues =>
  new SealedValues({ secret, random, onForeign: () => undefined });

/** @returns undefined when the guest's half is none */
function writeWelcome(
  secret: string,
  exchange: ExchangeKey,
  word: string,
  random: Random,
): string | undefined {
  const half = parseKeyText(word);
  if (!half) return undefined;
  try {
    const values = welcomeValues(sharedSecret(exchange, half), random);
    const sealed = Buffer.from(values.seal(WELCOME, JSON.stringify(secret)));
    return `${keyText(exchange.public)} ${sealed.toString('base64url')}`;
  } catch {
    return undefined;
  }
}

function readWelcome(said: string, exchange: ExchangeKey, random: Random): string | undefined {
  const [word = '', sealed = ''] = said.split(' ');
  const half = parseKeyText(word);
  if (!half) return undefined;
  const values = welcomeValues(sharedSecret(exchange, half), random);
  const secret = values.open(WELCOME, Buffer.from(sealed, 'base64url'));
  return typeof secret === 'string' ? secret : undefined;
}
