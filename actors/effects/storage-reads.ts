/** Answers the storage reads of a turn. The requests come from the sandbox, so they are validated here. */
import Type from 'typebox';
import type { VirtualContext } from '../../cluster/index.ts';
import {
  type ConnectionFacts,
  checker,
  errorOf,
  failure,
  type Json,
  LIMITS,
  type Result,
  type StorageRead,
  success,
  type VirtualStorage,
} from '../../contracts/index.ts';
import { StorageReadSchema } from '../../contracts/schemas.ts';
import type { ActorSystem } from '../../kernel/index.ts';

/** The part of an actor's stored data that answers reads. */
export interface ReadableStorage extends Pick<VirtualStorage, 'get' | 'range'> {
  readonly lastEvent: () => number;
  /** Yields the open connections in a fixed order, after the one with this ID. */
  readonly connections: (afterId: string | undefined) => Iterable<ConnectionFacts>;
}

/** Returns what a turn may read. A node sets all these members of the context. */
export const readableIn = ({ storage, lastEvent, connections }: VirtualContext): ReadableStorage =>
  ({
    get: storage?.get,
    range: storage?.range,
    lastEvent,
    connections: (afterId) => connections?.list(afterId),
  }) as ReadableStorage;

/** An answer ends with the entry that reaches this length, and a batch with the answer that does. */
export const ANSWER_LENGTH = 256 * 1024;
/** A range is loaded in parts that stay within the limit of one read even with the largest values. */
const CHUNK_ENTRIES = LIMITS.actorTurnBytes / LIMITS.actorValueBytes - 2;

const checkRequests = checker(
  Type.Array(Type.String(), { minItems: 1, maxItems: LIMITS.actorReadBatch }),
);
const checkRead = checker(StorageReadSchema);

/**
 * Answers the first requests, as many as fit into one batch and at least one. Fails with
 * ARGUMENT_INVALID or an error of the storage.
 */
export function answerReads(storage: ReadableStorage, given: unknown): Result<string[]> {
  const requests = checkRequests(given);
  if (!requests.ok) return failure('ARGUMENT_INVALID', { argument: 'reads', ...requests.mismatch });
  const answers: string[] = [];
  let length = 0;
  try {
    for (const request of requests.value) {
      const read = checkRead(parsed(request));
      if (!read.ok) return failure('ARGUMENT_INVALID', { argument: 'read', ...read.mismatch });
      const answer = answerOf(storage, read.value);
      answers.push(answer);
      length += answer.length;
      if (length >= ANSWER_LENGTH) break;
    }
  } catch (thrown) {
    return { ok: false, error: errorOf(thrown) };
  }
  return success(answers);
}

function parsed(request: string): unknown {
  try {
    return JSON.parse(request);
  } catch {
    // The schema rejects the text itself.
    return request;
  }
}

function answerOf(storage: ReadableStorage, read: StorageRead): string {
  if ('lastEvent' in read) return String(storage.lastEvent());
  if ('key' in read) {
    const value = storage.get(read.key);
    return JSON.stringify(value === undefined ? [] : [value]);
  }
  return 'connectionsAfter' in read
    ? pageOf(storage.connections(read.connectionsAfter ?? undefined), Infinity)
    : pageOf(entriesOf(storage, read), read.limit);
}

function pageOf(all: Iterable<unknown>, limit: number): string {
  const entries: string[] = [];
  let length = 0;
  const page = (isLast: boolean): string => `{"entries":[${entries.join()}],"isLast":${isLast}}`;
  for (const entry of all) {
    const text = JSON.stringify(entry);
    entries.push(text);
    length += text.length;
    if (entries.length >= limit || length >= ANSWER_LENGTH) return page(false);
  }
  return page(true);
}

function* entriesOf(
  storage: ReadableStorage,
  { after: first, limit, ...range }: Extract<StorageRead, { limit: number }>,
): Generator<[string, Json]> {
  // One more entry is loaded because `start` is inclusive.
  const size = Math.min(limit, CHUNK_ENTRIES) + 1;
  for (let after = first; ;) {
    const rest = after === undefined ? {} : range.reverse ? { end: after } : { start: after };
    const chunk = storage.range({ ...range, ...rest, limit: size });
    yield* chunk.filter(([key]) => key !== after);
    if (chunk.length < size) return;
    after = chunk.at(-1)?.[0];
  }
}

/** The storages of the sandboxed turns that may read through host calls right now. */
export class OpenStorages {
  readonly #open = new Map<number, ReadableStorage>();
  #lastId = 0;

  static of(system: ActorSystem): OpenStorages {
    return system.extension('open-storages', () => ({
      value: new OpenStorages(),
      close: async () => undefined,
    }));
  }

  /** Makes a storage readable while `turn` runs. The ID is never shown to the sandbox. */
  async during<T>(storage: ReadableStorage, turn: (id: number) => Promise<T>): Promise<T> {
    const id = ++this.#lastId;
    this.#open.set(id, storage);
    try {
      return await turn(id);
    } finally {
      this.#open.delete(id);
    }
  }

  /** Fails as `answerReads` does, or with CAPABILITY_DENIED after the turn. */
  read(id: number, requests: Json): Result<Json> {
    const storage = this.#open.get(id);
    if (storage) return answerReads(storage, requests);
    return failure('CAPABILITY_DENIED', { capability: 'storage', reason: 'the turn has ended' });
  }
}
