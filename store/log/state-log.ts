/**
 * A log store in a shared state, for programs that give `VirtualActors.open` nothing else. It takes
 * several requests for each append, and shares the state's capacity.
 *
 * `<prefix><log>.head` points to the last record, and is replaced by compare-and-set. Before that,
 * the writer copies it to `<prefix><log>.at.<sequence>`. A record's bytes are in `…data.<id>.<n>`.
 */
import {
  failure,
  LIMITS,
  type LogRecord,
  type LogStore,
  type Random,
  resultOf,
  type SharedState,
  valueIn,
} from '../../contracts/index.ts';

type Pointer = { readonly sequence: number; readonly id: string; readonly chunks: number };

const CHUNK_BYTES = 48 * 1024;
const ID_BYTES = 8;

/** Presents the keys of a shared state that start with `prefix` as a log store. */
export function stateLogStore(state: SharedState, prefix: string, random: Random): LogStore {
  const keyOf = (log: string, ...parts: (string | number)[]) => [prefix + log, ...parts].join('.');
  const pointerAt = async (key: string): Promise<Pointer | undefined> =>
    valueIn(await state.get(key))?.value as Pointer | undefined;
  const chunkKeys = (log: string, { id, chunks }: Pointer): string[] =>
    Array.from({ length: chunks }, (_, at) => keyOf(log, 'data', id, at));
  const read = async (
    log: string,
    pointer: Pointer | undefined,
  ): Promise<LogRecord | undefined> => {
    if (!pointer) return undefined;
    const chunks = await Promise.all(chunkKeys(log, pointer).map((key) => state.get(key)));
    const texts = chunks.map((chunk) => valueIn(chunk)?.value);
    const isWhole = texts.every((text) => typeof text === 'string');
    const bytes = isWhole ? Buffer.from(texts.join(''), 'base64') : undefined;
    return { sequence: pointer.sequence, bytes };
  };
  const drop = async (log: string, pointer: Pointer): Promise<void> => {
    for (const key of chunkKeys(log, pointer)) valueIn(await state.delete(key));
  };
  const dropAt = async (log: string, key: string): Promise<void> => {
    const pointer = await pointerAt(key);
    valueIn(await state.delete(key));
    if (pointer) await drop(log, pointer);
  };
  const earlier = async (log: string): Promise<number[]> => {
    const start = keyOf(log, 'at', '');
    const keys = valueIn(await state.keys(start));
    return keys.map((key) => Number(key.slice(start.length))).sort((a, b) => a - b);
  };

  const append = async (log: string, bytes: Uint8Array, expected: number): Promise<number> => {
    const headKey = keyOf(log, 'head');
    const head = valueIn(await state.get(headKey));
    const current = (head?.value as Pointer | undefined)?.sequence ?? 0;
    if (current !== expected)
      valueIn(failure('JOURNAL_CONFLICT', { stream: log, expected, current }));
    const id = Buffer.from(random.bytes(ID_BYTES)).toString('hex');
    const pointer = { sequence: current + 1, id, chunks: Math.ceil(bytes.length / CHUNK_BYTES) };
    const writes = chunkKeys(log, pointer).map((key, at) => {
      const chunk = bytes.subarray(at * CHUNK_BYTES, (at + 1) * CHUNK_BYTES);
      return state.put(key, Buffer.from(chunk).toString('base64'));
    });
    if (head) writes.push(state.put(keyOf(log, 'at', current), head.value));
    for (const written of await Promise.all(writes)) valueIn(written);
    const written = await (head
      ? state.update(headKey, pointer, head.revision)
      : state.create(headKey, pointer));
    if (!written.ok && written.error.code === 'JOURNAL_CONFLICT') await drop(log, pointer);
    valueIn(written);
    return pointer.sequence;
  };
  const next = async (log: string, after: number): Promise<LogRecord | undefined> => {
    const head = await pointerAt(keyOf(log, 'head'));
    if (!head || head.sequence <= after) return undefined;
    if (head.sequence === after + 1) return read(log, head);
    const following = await pointerAt(keyOf(log, 'at', after + 1));
    if (following) return read(log, following);
    const sequence = (await earlier(log)).find((each) => each > after);
    return read(log, sequence === undefined ? head : await pointerAt(keyOf(log, 'at', sequence)));
  };

  return {
    append: (log, bytes, expected) => resultOf(() => append(log, bytes, expected)),
    last: (log) => resultOf(async () => read(log, await pointerAt(keyOf(log, 'head')))),
    next: (log, after) => resultOf(() => next(log, after)),
    trim: (log, before) =>
      resultOf(async () => {
        for (const sequence of await earlier(log))
          if (sequence < before) await dropAt(log, keyOf(log, 'at', sequence));
      }),
    remove: (log, sequence) =>
      resultOf(async () => {
        const head = keyOf(log, 'head');
        const isHead = (await pointerAt(head))?.sequence === sequence;
        await dropAt(log, isHead ? head : keyOf(log, 'at', sequence));
      }),
    usage: () =>
      resultOf(async () => {
        const maxBytes = LIMITS.stateBytes;
        return { identity: prefix, bytes: (1 - valueIn(await state.room())) * maxBytes, maxBytes };
      }),
  };
}
