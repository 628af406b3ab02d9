/** The list of all nodes that have a log. Each record holds the whole list. */
import {
  type LogRecord,
  type LogStore,
  type Result,
  success,
  valueIn,
} from '../../contracts/index.ts';
import { logOf } from './batches.ts';
import { SECTIONS } from './node-streams.ts';

const DIRECTORY = 'directory';

const nodesIn = (record: LogRecord | undefined): readonly string[] =>
  Buffer.from(record?.bytes ?? [])
    .toString()
    .split(' ')
    .filter((name) => /^[\w-]+$/.test(name));

async function read(store: LogStore) {
  const last = await store.last(DIRECTORY);
  if (!last.ok) return last;
  const sequence = last.value?.sequence ?? 0;
  let nodes = nodesIn(last.value);
  // A record that no member wrote must not hide the list before it.
  for (let after = 0; last.value && !last.value.bytes && after < sequence;) {
    const next = await store.next(DIRECTORY, after);
    if (!next.ok) return next;
    if (next.value?.bytes) nodes = nodesIn(next.value);
    after = next.value?.sequence ?? sequence;
  }
  return success({ nodes, sequence });
}

/** Fails with STATE_UNAVAILABLE. */
export async function listNodes(store: LogStore): Promise<Result<readonly string[]>> {
  const found = await read(store);
  return found.ok ? success(found.value.nodes) : found;
}

/** Adds a node unless it is listed. Fails with STATE_UNAVAILABLE. */
export const registerNode = (store: LogStore, node: string): Promise<Result<unknown>> =>
  change(store, (nodes) => (nodes.includes(node) ? nodes : [...nodes, node]));

/** A node that is running lists itself again. Fails with STATE_UNAVAILABLE. */
export const unregisterNode = (store: LogStore, node: string): Promise<Result<unknown>> =>
  change(store, (nodes) => nodes.filter((each) => each !== node));

async function change(
  store: LogStore,
  update: (nodes: readonly string[]) => readonly string[],
): Promise<Result<unknown>> {
  for (;;) {
    const found = await read(store);
    if (!found.ok) return found;
    const { nodes, sequence } = found.value;
    const next = update(nodes);
    if (next.length === nodes.length) return found;
    const added = await store.append(DIRECTORY, Buffer.from(next.join(' ')), sequence);
    // The previous list stays, in case the store loses its latest write.
    if (added.ok) await store.trim(DIRECTORY, sequence);
    if (added.ok || added.error.code !== 'JOURNAL_CONFLICT') return added;
  }
}

/** @throws SkeinException with STATE_UNAVAILABLE */
export async function hasRecords(store: LogStore, node: string): Promise<boolean> {
  const ends = await Promise.all(SECTIONS.map((section) => store.last(logOf(node, section))));
  return ends.some((last) => valueIn(last) !== undefined);
}
