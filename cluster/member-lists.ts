/**
 * Decides who belongs to a cluster. Each node group keeps a member list and publishes it in the
 * shared state, signed with the group's key. Every key on a trusted list is a member, and the list
 * of a listed group is trusted in turn. One line therefore admits a group with all its nodes, and
 * removing the line evicts everything that it admitted. Only a list's owner can do either.
 */
import {
  type Clock,
  isSafeName,
  type Json,
  LIMITS,
  type Log,
  type Result,
  type SharedState,
  type StateChange,
  success,
  type TimerHandle,
  type Timers,
  valueIn,
} from '../contracts/index.ts';
import {
  CONTESTED,
  isSignedBy,
  keyText,
  type MemberLine,
  type NodeKey,
  parseKeyText,
  parseMemberList,
  type RefusedPackets,
  writeMemberLine,
  writeMemberLines,
} from '../transport/index.ts';

export interface MemberListsOptions {
  readonly cluster: string;
  /** The key of the local group, which signs its list. */
  readonly key: NodeKey;
  readonly state: SharedState;
  /** Returns the local group's current list. */
  readonly own: () => readonly MemberLine[];
  /** The key that signs the roster, if the local group has joined with a join secret. */
  readonly admissionKey?: string | undefined;
  /** Called with all members and invitations from the local list and the lists that it trusts. */
  readonly onMembers: (members: readonly MemberLine[]) => void;
  /**
   * The highest list version seen from each group before a restart. This prevents rollback to an
   * older list.
   */
  readonly seen?: ReadonlyMap<string, number>;
  /** Counts lists that are forged or replayed. */
  readonly refused: Pick<RefusedPackets, 'count'>;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Log;
}

/** The prefix of a published list's key. Its signer's public key follows. */
export const LIST_PREFIX = 'list.';
const DOMAIN = 'skein members 2\0';
/** How often to check that the local list is still published for nodes that start later. */
const REPUBLISH_CHECK_MS = 5_000;
/** Recomputation is debounced by this long, so a flood of list updates costs little. */
const RECOMPUTE_DELAY_MS = 100;

/**
 * Computes the members: the local entries plus, transitively, the entries of each listed group.
 * Each group on the local list contributes at most `MEMBERS_PER_GROUP`, so it cannot crowd out
 * others. Invitations are included, because the group that runs NATS must admit everyone's
 * invitees.
 */
export function membersBy(
  own: readonly MemberLine[],
  listOf: (group: string) => readonly MemberLine[] | undefined,
): readonly MemberLine[] {
  const members = new Map<string, MemberLine>();
  const named = new Map(own.map(({ key, kind }) => [key, kind]));
  const add = (line: MemberLine): void => {
    const known = members.get(line.key) ?? line;
    // Another group's list cannot demote, rename or take over a known member.
    const higher = RANK[line.kind] > RANK[known.kind] ? line : known;
    const through =
      named.has(line.key) || known.through === line.through ? known.through : CONTESTED;
    members.set(line.key, { ...higher, name: known.name, through });
  };
  for (const line of own) add({ ...line, through: line.kind === 'node' ? undefined : line.name });
  for (const { key, name: through, seats: first } of own.filter(({ kind }) => kind === 'group')) {
    const groups = new Map([[key, first]]);
    const introduced = new Set<string>();
    for (const [group, seats] of groups) {
      const list = listOf(group) ?? [];
      const nodes = () => list.filter(({ kind }) => kind === 'node').slice(0, seats);
      for (const line of seats === undefined ? list : nodes()) {
        if (introduced.size >= MEMBERS_PER_GROUP && !introduced.has(line.key)) continue;
        introduced.add(line.key);
        const isNew = named.get(line.key) !== 'group' && !groups.has(line.key);
        if (line.kind === 'group' && isNew) groups.set(line.key, line.seats);
        add({ ...line, through });
      }
    }
  }
  return [...members.values()];
}

/**
 * Returns the local entries of a group that has joined with a join secret. The members on the
 * roster have one operator, so their lists count as parts of the local one.
 */
export function withRoster(
  own: readonly MemberLine[],
  { self, admissionKey }: { readonly self: string; readonly admissionKey: string },
  listOf: (group: string) => readonly MemberLine[] | undefined,
): readonly MemberLine[] {
  const roster = listOf(admissionKey) ?? [];
  const settled = new Set([admissionKey, ...roster.map(({ key }) => key)]);
  const listed = [
    ...own,
    ...roster.flatMap(({ key, name }) => (key === self ? [] : qualified(listOf(key) ?? [], name))),
  ];
  return [
    ...roster.map(({ key, name }): MemberLine => ({ kind: 'node', key, name })),
    ...listed.filter(({ key }) => !settled.has(key)),
  ];
}

/** Every group calls its first node `n1`, so the nodes of another group get its name as a prefix. */
const qualified = (lines: readonly MemberLine[], group: string): readonly MemberLine[] =>
  lines.map((line) => {
    const name = `${group}.${line.name}`;
    return line.kind === 'node' && isSafeName(name) ? { ...line, name } : line;
  });

/** Enough for a thousand admitted groups with one node each, and the group that admitted them. */
const MEMBERS_PER_GROUP = 2_500;
const RANK = { invited: 0, node: 1, group: 2 } as const;

interface SignedList {
  /** The list's version, which increases with each update. */
  readonly number: number;
  readonly lines: readonly MemberLine[];
}

export interface Signed {
  readonly number: number;
  readonly text: string;
}

const signedBytes = (cluster: string, place: string, { number, text }: Signed): Uint8Array =>
  Buffer.from(`${DOMAIN}${cluster}\0${place}\0${number}\0${text}`);

type Signer = Pick<MemberListsOptions, 'cluster' | 'key'>;

/**
 * Signs a versioned text. The signature is valid only for `place`, which names the value's purpose
 * and location.
 */
export function signed({ cluster, key }: Signer, place: string, content: Signed): Json {
  const signature = Buffer.from(key.sign(signedBytes(cluster, place, content)));
  return { ...content, signature: signature.toString('base64url') };
}

const signList = (signer: Signer, { number, lines }: SignedList): Json => {
  const text = textOf(lines);
  return signed(signer, placeOf(keyText(signer.key.publicKey)), { number, text });
};

/**
 * Groups with seats are published under a placeholder name, so that a thousand of them fit in one
 * value.
 */
const textOf = (lines: readonly MemberLine[]): string =>
  lines.map((line) => writeMemberLine(line.seats ? { ...line, name: 'guest' } : line)).join('\n');

/** Returns whether a list is small enough to publish as one value of the shared state. */
export const isPublishable = (lines: readonly MemberLine[]): boolean =>
  JSON.stringify(textOf(lines)).length + SIGNED_BYTES <= LIMITS.stateValueBytes;
/** The size of a signed list without its text. */
const SIGNED_BYTES = 200;
const placeOf = (key: string): string => `${LIST_PREFIX}${key}`;

/**
 * Verifies a signed value. Returns undefined unless the key `by` signed it for this place and
 * cluster.
 */
export function readSigned(
  cluster: string,
  by: string,
  place: string,
  value: Json,
): Signed | undefined {
  const { number, text, signature } = (value ?? {}) as Readonly<Record<string, unknown>>;
  const key = parseKeyText(by);
  if (!key || !Number.isSafeInteger(number)) return undefined;
  if (typeof text !== 'string' || typeof signature !== 'string') return undefined;
  const content = { number: number as number, text };
  const isSigned = isSignedBy(
    key,
    signedBytes(cluster, place, content),
    Buffer.from(signature, 'base64url'),
  );
  return isSigned ? content : undefined;
}

function readList(cluster: string, by: string, value: Json): SignedList | undefined {
  const content = readSigned(cluster, by, placeOf(by), value);
  return content && { number: content.number, lines: parseMemberList(content.text).lines };
}

/**
 * Reads the list that a group has published, if any.
 * @throws SkeinException when JetStream fails
 */
export async function fetchList(
  state: SharedState,
  cluster: string,
  by: string,
): Promise<readonly MemberLine[] | undefined> {
  const entry = valueIn(await state.get(placeOf(by)));
  return entry && readList(cluster, by, entry.value)?.lines;
}

/** Publishes the local member list and follows the signed lists of other groups. */
export class MemberLists {
  readonly #options: MemberListsOptions;
  readonly #self: string;
  /** The lists of trusted groups, by group key. */
  readonly #lists = new Map<string, SignedList>();
  readonly #seen: Map<string, number>;
  readonly #firstRead = Promise.withResolvers<void>();
  #hasCaughtUp = false;
  /** The version of the last published list. */
  #version = 0;
  #published: string | undefined;
  #lastReported: string | undefined;
  #republishTimer: TimerHandle | undefined;
  #recomputeTimer: TimerHandle | undefined;
  /** The trusted groups, as of the last recomputation. */
  #groups: ReadonlySet<string> = new Set();
  /** The groups whose lists have been requested. */
  readonly #requested = new Set<string>();
  /** The requested lists that have not been read yet. One whose request has failed stays here until it is retried. */
  readonly #unread = new Set<string>();
  #unwatch: () => void = () => undefined;
  #isClosed = false;

  /** Starts watching the lists. Fails with STATE_UNAVAILABLE. */
  static start(options: MemberListsOptions): Result<MemberLists> {
    const lists = new MemberLists(options);
    const watched = options.state.watch(LIST_PREFIX, (change) => lists.#onStateChange(change));
    if (!watched.ok) return watched;
    lists.#unwatch = watched.value;
    lists.#scheduleRepublish();
    return success(lists);
  }

  private constructor(options: MemberListsOptions) {
    this.#options = options;
    this.#self = keyText(options.key.publicKey);
    this.#seen = new Map(options.seen);
  }

  /** Returns the highest list version seen from each group. */
  numbers(): ReadonlyMap<string, number> {
    return this.#seen;
  }

  /** Resolves once `onMembers` has reported the members of every trusted list that exists, however indirect the trust. */
  firstRead(): Promise<void> {
    return this.#firstRead.promise;
  }

  /** Recomputes the members and republishes the local list if it has changed. */
  changed(): void {
    this.#recompute();
    void this.#publish();
  }

  close(): void {
    this.#isClosed = true;
    this.#republishTimer?.cancel();
    this.#recomputeTimer?.cancel();
    this.#unwatch();
  }

  #onStateChange(change: StateChange): void {
    if (change.kind === 'entry')
      this.#acceptList(change.key.slice(LIST_PREFIX.length), change.value);
    if (change.kind !== 'caught-up') return;
    this.#hasCaughtUp = true;
    this.changed();
  }

  /**
   * Lists of untrusted groups are ignored. A group's list is fetched when the group becomes
   * trusted.
   */
  #acceptList(by: string, value: Json): void {
    const { cluster, refused, timers } = this.#options;
    if (by !== this.#self && !this.#groups.has(by)) return;
    const list = readList(cluster, by, value);
    if (by === this.#self) {
      this.#version = Math.max(this.#version, list?.number ?? 0);
      return;
    }
    if (!list) return refused.count('forged', `list of ${by}`);
    if (list.number <= (this.#lists.get(by)?.number ?? 0)) return;
    if (list.number < (this.#seen.get(by) ?? 0)) return refused.count('replayed', `list of ${by}`);
    // Keep the most recently updated groups last, so that groups that left long ago are evicted
    // first.
    this.#seen.delete(by);
    this.#seen.set(by, list.number);
    for (const oldest of this.#seen.keys()) {
      if (this.#seen.size <= MEMBERS_PER_GROUP) break;
      this.#seen.delete(oldest);
    }
    this.#lists.set(by, list);
    this.#recomputeTimer ??= timers.after(RECOMPUTE_DELAY_MS, () => this.#recompute());
  }

  #recompute(): void {
    this.#recomputeTimer?.cancel();
    this.#recomputeTimer = undefined;
    const { own, admissionKey } = this.#options;
    const listOf = (group: string) => this.#lists.get(group)?.lines;
    const members = membersBy(
      admissionKey ? withRoster(own(), { self: this.#self, admissionKey }, listOf) : own(),
      listOf,
    );
    const roster = admissionKey ? (listOf(admissionKey) ?? []) : [];
    const groups = [...members, ...roster, ...own()].filter(({ kind }) => kind === 'group');
    this.#groups = new Set(groups.map(({ key }) => key));
    const current = writeMemberLines(members).join('\n');
    if (current !== this.#lastReported) this.#options.onMembers(members);
    this.#lastReported = current;
    for (const known of [...this.#lists.keys(), ...this.#requested]) {
      if (this.#groups.has(known)) continue;
      this.#lists.delete(known);
      this.#requested.delete(known);
    }
    this.#fetchMissingLists();
    if (this.#hasCaughtUp && this.#unread.size === 0) this.#firstRead.resolve();
  }

  /** Fetches the lists of trusted groups that have not been received yet. */
  #fetchMissingLists(): void {
    for (const key of this.#groups) {
      if (key === this.#self || this.#lists.has(key) || this.#requested.has(key)) continue;
      this.#requested.add(key);
      void this.#fetchList(key);
    }
  }

  async #fetchList(by: string): Promise<void> {
    this.#unread.add(by);
    const found = await this.#options.state.get(placeOf(by));
    if (!found.ok || this.#isClosed) return;
    if (found.value) this.#acceptList(by, found.value.value);
    if (this.#unread.delete(by) && this.#unread.size === 0) this.#recompute();
  }

  async #publish(): Promise<void> {
    const { state, own, clock, log } = this.#options;
    const text = textOf(own());
    if (text === this.#published) return;
    // Until the write is acknowledged, either version may be the stored one.
    this.#published = undefined;
    this.#version = Math.max(Math.floor(clock.wallMs()), this.#version + 1);
    const value = signList(this.#options, { number: this.#version, lines: own() });
    const put = await state.put(`${LIST_PREFIX}${this.#self}`, value);
    if (put.ok) this.#published = text;
    else log.warn('member list could not be published; will retry', { error: put.error });
  }

  /**
   * Periodically restores the published list, because any member can delete it from the shared
   * state.
   */
  #scheduleRepublish(): void {
    const { timers, state, cluster } = this.#options;
    this.#republishTimer = timers.after(REPUBLISH_CHECK_MS, async () => {
      const found = await state.get(`${LIST_PREFIX}${this.#self}`);
      if (this.#isClosed) return;
      if (found.ok) {
        const stored = readList(cluster, this.#self, found.value?.value ?? null);
        this.#published = stored && textOf(stored.lines);
      }
      this.#requested.clear();
      this.#unread.clear();
      this.changed();
      this.#scheduleRepublish();
    });
  }
}
