/**
 * Who belongs to a cluster. Each group of nodes keeps a list, and tells it to the others through the shared state, signed with its
 * key. Whoever is on a list that counts is a member; of a group on it the list counts as well. So one line lets in a group with all
 * its nodes, and taking it out puts out all that came by it. Nobody else can do either.
 */
import {
  type Clock,
  type Json,
  LIMITS,
  type Log,
  type Result,
  type SharedState,
  type StateChange,
  success,
  type TimerHandle,
  type Timers,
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
  /** Of the group whose list this is. */
  readonly key: NodeKey;
  readonly state: SharedState;
  /** The group's own list, as it is now. */
  readonly own: () => readonly MemberLine[];
  /** Everybody who is a member or invited, by this list and those that count with it. */
  readonly onMembers: (members: readonly MemberLine[]) => void;
  /** The highest number of each group's list that an earlier life has seen: nobody puts an older one in its place. */
  readonly seen?: ReadonlyMap<string, number>;
  /** Counts what is signed by nobody who may. */
  readonly refused: Pick<RefusedPackets, 'count'>;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Log;
}

const PREFIX = 'list.';
const DOMAIN = 'skein members 2\0';
/** Between looks at whether the list is still there for those who begin later. */
const KEEP_MS = 5_000;
/** Whoever sends many lists costs little more than one that does not. */
const JUDGE_MS = 100;

/**
 * Own lines, and for each group on them those of its list, and so on; each brings in SHARE at most, and so takes no place of others.
 * Invitations come along: who runs the NATS of all lets their guests in.
 */
export function membersBy(
  own: readonly MemberLine[],
  listOf: (group: string) => readonly MemberLine[] | undefined,
): readonly MemberLine[] {
  const members = new Map<string, MemberLine>();
  const named = new Map(own.map(({ key, kind }) => [key, kind]));
  const add = (line: MemberLine): void => {
    const known = members.get(line.key) ?? line;
    // Nobody makes less of another, or another name, by what he calls him; nor makes him his own.
    const higher = RANK[line.kind] > RANK[known.kind] ? line : known;
    const through =
      named.has(line.key) || known.through === line.through ? known.through : CONTESTED;
    members.set(line.key, { ...higher, name: known.name, through });
  };
  for (const line of own) add({ ...line, through: line.kind === 'node' ? undefined : line.name });
  for (const { key, name: through, seats: first } of own.filter(({ kind }) => kind === 'group')) {
    const groups = new Map([[key, first]]);
    const brought = new Set<string>();
    for (const [group, seats] of groups) {
      const list = listOf(group) ?? [];
      const nodes = () => list.filter(({ kind }) => kind === 'node').slice(0, seats);
      for (const line of seats === undefined ? list : nodes()) {
        if (brought.size >= SHARE && !brought.has(line.key)) continue;
        brought.add(line.key);
        const isNew = named.get(line.key) !== 'group' && !groups.has(line.key);
        if (line.kind === 'group' && isNew) groups.set(line.key, line.seats);
        add({ ...line, through });
      }
    }
  }
  return [...members.values()];
}

/** A thousand guests, each with its node, and who has let them in. */
const SHARE = 2_500;
const RANK = { invited: 0, node: 1, group: 2 } as const;

interface SignedList {
  /** A later list has a higher one. */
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

/** `place`: what it is and where; nowhere else is it signed. */
export function signed({ cluster, key }: Signer, place: string, said: Signed): Json {
  const signature = Buffer.from(key.sign(signedBytes(cluster, place, said)));
  return { ...said, signature: signature.toString('base64url') };
}

const signList = (signer: Signer, { number, lines }: SignedList): Json => {
  const text = textOf(lines);
  return signed(signer, placeOf(keyText(signer.key.publicKey)), { number, text });
};

/** What a guest with seats is called is known where it was let in alone: so a thousand fit. */
const textOf = (lines: readonly MemberLine[]): string =>
  lines.map((line) => writeMemberLine(line.seats ? { ...line, name: 'guest' } : line)).join('\n');

/** Whether the others can be told such a list: it is one value of the shared state. */
export const isTellable = (lines: readonly MemberLine[]): boolean =>
  JSON.stringify(textOf(lines)).length + SIGNED_BYTES <= LIMITS.stateValueBytes;
/** Beside its text. */
const SIGNED_BYTES = 200;
const placeOf = (key: string): string => `${PREFIX}${key}`;

/** @returns undefined for what `by` did not sign for this place of this cluster */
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
  const said = { number: number as number, text };
  const isSigned = isSignedBy(
    key,
    signedBytes(cluster, place, said),
    Buffer.from(signature, 'base64url'),
  );
  return isSigned ? said : undefined;
}

function readList(cluster: string, by: string, value: Json): SignedList | undefined {
  const said = readSigned(cluster, by, placeOf(by), value);
  return said && { number: said.number, lines: parseMemberList(said.text).lines };
}

/** Hands the lists of members on to the other nodes, each signed by whoever keeps it. */
export class MemberLists {
  readonly #options: MemberListsOptions;
  readonly #self: string;
  /** Of the groups that count, by their key. */
  readonly #lists = new Map<string, SignedList>();
  readonly #seen: Map<string, number>;
  readonly #caughtUp = Promise.withResolvers<void>();
  /** Of the last list that was told. */
  #number = 0;
  #told: string | undefined;
  #shown: string | undefined;
  #keeper: TimerHandle | undefined;
  #judging: TimerHandle | undefined;
  /** Groups that count, as they were judged last. */
  #groups: ReadonlySet<string> = new Set();
  /** Those whose list was asked for. */
  readonly #asked = new Set<string>();
  #unwatch: () => void = () => undefined;
  #isClosed = false;

  /** Failure: STATE_UNAVAILABLE. */
  static start(options: MemberListsOptions): Result<MemberLists> {
    const lists = new MemberLists(options);
    const watched = options.state.watch(PREFIX, (change) => lists.#heard(change));
    if (!watched.ok) return watched;
    lists.#unwatch = watched.value;
    lists.#keep();
    return success(lists);
  }

  private constructor(options: MemberListsOptions) {
    this.#options = options;
    this.#self = keyText(options.key.publicKey);
    this.#seen = new Map(options.seen);
  }

  /** Of the lists that count, by their groups. */
  numbers(): ReadonlyMap<string, number> {
    return this.#seen;
  }

  /** Settles once the lists that were there have been read. */
  firstRead(): Promise<void> {
    return this.#caughtUp.promise;
  }

  /** The group's own list may have changed. */
  changed(): void {
    this.#judge();
    void this.#tell();
  }

  close(): void {
    this.#isClosed = true;
    this.#keeper?.cancel();
    this.#judging?.cancel();
    this.#unwatch();
  }

  #heard(change: StateChange): void {
    if (change.kind === 'entry') this.#take(change.key.slice(PREFIX.length), change.value);
    if (change.kind !== 'caught-up') return;
    this.changed();
    this.#caughtUp.resolve();
  }

  /** Lists of those who do not count are left where they are; when one begins to count, its list is asked for. */
  #take(by: string, value: Json): void {
    const { cluster, refused, timers } = this.#options;
    if (by !== this.#self && !this.#groups.has(by)) return;
    const list = readList(cluster, by, value);
    if (by === this.#self) {
      this.#number = Math.max(this.#number, list?.number ?? 0);
      return;
    }
    if (!list) return refused.count('forged', `list of ${by}`);
    if (list.number <= (this.#lists.get(by)?.number ?? 0)) return;
    if (list.number < (this.#seen.get(by) ?? 0)) return refused.count('replayed', `list of ${by}`);
    // The newest last: of those that are gone for long the numbers are forgotten.
    this.#seen.delete(by);
    this.#seen.set(by, list.number);
    for (const oldest of this.#seen.keys()) {
      if (this.#seen.size <= SHARE) break;
      this.#seen.delete(oldest);
    }
    this.#lists.set(by, list);
    this.#judging ??= timers.after(JUDGE_MS, () => this.#judge());
  }

  #judge(): void {
    this.#judging?.cancel();
    this.#judging = undefined;
    const members = membersBy(this.#options.own(), (group) => this.#lists.get(group)?.lines);
    this.#groups = new Set(members.flatMap(({ kind, key }) => (kind === 'group' ? [key] : [])));
    const shown = writeMemberLines(members).join('\n');
    if (shown !== this.#shown) this.#options.onMembers(members);
    this.#shown = shown;
    for (const known of [...this.#lists.keys(), ...this.#asked]) {
      if (this.#groups.has(known)) continue;
      this.#lists.delete(known);
      this.#asked.delete(known);
    }
    this.#askForLists();
  }

  /** Of groups that count and have not been heard. */
  #askForLists(): void {
    for (const key of this.#groups) {
      if (key === this.#self || this.#lists.has(key) || this.#asked.has(key)) continue;
      this.#asked.add(key);
      void this.#options.state.get(placeOf(key)).then((found) => {
        if (found.ok && found.value && !this.#isClosed) this.#take(key, found.value.value);
      });
    }
  }

  async #tell(): Promise<void> {
    const { state, own, clock, log } = this.#options;
    const text = textOf(own());
    if (text === this.#told) return;
    // Until the answer comes nobody knows which of the two is there.
    this.#told = undefined;
    this.#number = Math.max(Math.floor(clock.wallMs()), this.#number + 1);
    const value = signList(this.#options, { number: this.#number, lines: own() });
    const put = await state.put(`${PREFIX}${this.#self}`, value);
    if (put.ok) this.#told = text;
    else log.warn('the list of members is not told to the others yet', { error: put.error });
  }

  /** Whoever can write to the state can delete what is there. */
  #keep(): void {
    const { timers, state, cluster } = this.#options;
    this.#keeper = timers.after(KEEP_MS, async () => {
      const found = await state.get(`${PREFIX}${this.#self}`);
      if (this.#isClosed) return;
      if (found.ok) {
        const there = readList(cluster, this.#self, found.value?.value ?? null);
        this.#told = there && textOf(there.lines);
      }
      this.#asked.clear();
      this.changed();
      this.#keep();
    });
  }
}
