/**
 * What a journal keeps of values that have moved to the operator's store. The note is written before the object, and the name goes on the list of
 * garbage before the note is forgotten: whenever a node ends, no object is left that it knows nothing of.
 *
 *     stored/<hash>   a note: where the value is, and the secret that it takes to read it
 *     garbage         names of objects that nobody needs any more
 */
import { failure, type Journal, type Random, type Result, success } from '../../contracts/index.ts';
import type { BlobStore, Content } from './blob-store.ts';

/** A journal, with the store that its node has now. */
export type ValueSource = Pick<Journal, 'read'> & { readonly store?: BlobStore | undefined };

type Note = {
  readonly store: string;
  readonly name: string;
  readonly secret: string;
  readonly bytes: number;
};

const GARBAGE = 'garbage';
const noteStream = (hash: string): string => `stored/${hash}`;
const contentOf = ({ name, secret }: Note): Content => ({
  name,
  secret: Buffer.from(secret, 'base64url'),
});

async function noteOf(hash: string, journal: ValueSource): Promise<Result<Note | undefined>> {
  const read = await journal.read(noteStream(hash));
  return read.ok ? success(read.value[0]?.body as Note | undefined) : read;
}

/** Undefined: it has never moved. Failures: STORE_UNAVAILABLE, CONTENT_DAMAGED, and those of the journal. */
export async function movedText(
  hash: string,
  journal: ValueSource,
): Promise<Result<string | undefined>> {
  const note = await noteOf(hash, journal);
  if (!note.ok || !note.value) return note.ok ? success(undefined) : note;
  const reason = 'a value has moved there, and the node was last started without --store';
  if (!journal.store) return failure('STORE_UNAVAILABLE', { store: note.value.store, reason });
  const got = await journal.store.get(contentOf(note.value), note.value.bytes);
  return got.ok ? success(got.value.toString()) : got;
}

/** The side of a node that writes: one call at a time. */
export class MovedValues {
  readonly #journal: Journal;
  readonly #random: Random;
  /** Of the garbage: so many are removed. */
  #removed = 0;

  constructor(journal: Journal, random: Random) {
    this.#journal = journal;
    this.#random = random;
  }

  /** The journal may forget the value when this succeeds. `name`: for its object, unless it has one from before. */
  async copy(
    { hash, text, name }: Readonly<Record<'hash' | 'text' | 'name', string>>,
    store: BlobStore,
  ): Promise<Result<void>> {
    const known = await noteOf(hash, this.#journal);
    if (!known.ok) return known;
    const bytes = Buffer.from(text);
    const secret = Buffer.from(this.#random.bytes(32));
    const body = known.value ?? {
      store: store.shown,
      name,
      secret: secret.toString('base64url'),
      bytes: bytes.byteLength,
    };
    const noted = known.value
      ? known
      : await this.#journal.append(noteStream(hash), [{ type: 'stored', body }]);
    return noted.ok ? store.put(contentOf(body), bytes) : noted;
  }

  /** Forgets the secrets of those that have moved, whether the store is there or not. */
  async forget(hashes: readonly string[]): Promise<Result<unknown>> {
    const notes = await Promise.all(hashes.map((hash) => noteOf(hash, this.#journal)));
    const unread = notes.find((note) => !note.ok && note.error.code !== 'JOURNAL_CORRUPT');
    if (unread) return unread;
    const events = notes.flatMap((note) =>
      note.ok && note.value ? { type: 'unneeded', body: note.value.name } : [],
    );
    if (events.length === 0) return success(undefined);
    const listed = await this.#journal.append(GARBAGE, events);
    return listed.ok ? this.#journal.forget(hashes.map(noteStream)) : listed;
  }

  /** Removes one object that nobody needs. @returns whether there was one */
  async sweep(store: BlobStore): Promise<Result<boolean>> {
    const next = await this.#journal.read(GARBAGE, {
      afterStreamSequence: this.#removed,
      limit: 1,
    });
    if (!next.ok) return next;
    const [event] = next.value;
    if (!event && this.#removed === 0) return success(false);
    const done = await (event ? store.remove(`${event.body}`) : this.#journal.forget([GARBAGE]));
    if (!done.ok) return done;
    this.#removed = event ? this.#removed + 1 : 0;
    return success(event !== undefined);
  }
}
