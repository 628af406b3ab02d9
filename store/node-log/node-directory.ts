/** The list of all nodes that have ever had a log. Each record holds the whole list. */
import { type LogRecord, type LogStore, type Result, success } from '../../contracts/index.ts';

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
  for (let after = 0; last.value && !last.value.bytes && after < sequence; ) {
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
export async function registerNode(store: LogStore, node: string): Promise<Result<unknown>> {
  for (;;) {
    const found = await read(store);
    if (!found.ok || found.value.nodes.includes(node)) return found;
    const { nodes, sequence } = found.value;
    const added = await store.append(DIRECTORY, Buffer.from([...nodes, node].join(' ')), sequence);
    if (added.ok || added.error.code !== 'JOURNAL_CONFLICT') return added;
  }
}
