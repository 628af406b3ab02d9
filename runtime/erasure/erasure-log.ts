/**
 * The log from which every node learns which of its copies to erase, also after it has been down. It holds
 * only generated IDs and the names of tenants. Every method rejects with a `SkeinException` if the store fails.
 */
import { type Clock, type KeyValue, limitConcurrency, valueIn } from '../../contracts/index.ts';
import type { ErasedRun } from '../../runs/index.ts';
import { changeValue } from '../../store/index.ts';

export type ErasureNotice =
  /** These runs are about to be deleted. */
  | { readonly kind: 'runs'; readonly runs: readonly ErasedRun[] }
  /** The data of an erasure has left the cluster's streams. */
  | { readonly kind: 'purged'; readonly tenant: string; readonly isDeleted: boolean };

/** A restored backup reuses sequences, so the time is a part of a position. */
export type LogPosition = { readonly sequence: number; readonly atMs: number };
export type LogEntry = ErasureNotice & LogPosition;

export const LOG_START: LogPosition = { sequence: 0, atMs: 0 };

const HEAD = { space: 'erasures', key: 'head' };
const NODES = 'erasures/nodes';
const ENTRIES_PER_SPACE = 1_000;

const placeOf = (sequence: number) =>
  [`erasures/log/${Math.floor(sequence / ENTRIES_PER_SPACE)}`, `${sequence}`] as const;
const isSame = (a: LogPosition, b: LogPosition): boolean =>
  a.sequence === b.sequence && a.atMs === b.atMs;

export class ErasureLog {
  readonly #values: KeyValue;
  readonly #clock: Clock;
  readonly #keepMs: number;
  readonly #inTurn = limitConcurrency(1);

  constructor(values: KeyValue, clock: Clock, keepMs: number) {
    this.#values = values;
    this.#clock = clock;
    this.#keepMs = keepMs;
  }

  append(notice: ErasureNotice): Promise<LogPosition> {
    return this.#inTurn(async () => {
      const options = { expectedRevision: 0, expiresInMs: this.#keepMs };
      for (let sequence = (await this.#head()).sequence + 1; ; sequence++) {
        const position = { sequence, atMs: this.#clock.wallMs() };
        const written = await this.#values.put(
          ...placeOf(sequence),
          { ...notice, ...position },
          options,
        );
        if (!written.ok && written.error.code === 'JOURNAL_CONFLICT') continue;
        valueIn(written);
        await changeValue<LogPosition>(this.#values, HEAD, (head = LOG_START) =>
          head.sequence > sequence ? head : position,
        );
        return position;
      }
    });
  }

  /** Returns the entries after a position, oldest first, or all if the log does not have that position. */
  async after(position: LogPosition): Promise<readonly LogEntry[]> {
    const head = await this.#head();
    const entries: LogEntry[] = [];
    for (let { sequence } = head; sequence > 0 && !isSame(head, position); sequence--) {
      const entry = await this.#read<LogEntry>(...placeOf(sequence));
      if (!entry || isSame(entry, position)) break;
      entries.push(entry);
    }
    return entries.reverse();
  }

  /** Records that a node has erased its copies up to a position. */
  async confirm(node: string, { sequence }: LogPosition): Promise<void> {
    valueIn(await this.#values.put(NODES, node, sequence, { expiresInMs: this.#keepMs }));
  }

  /** Returns the nodes that have not confirmed a position. */
  async behind<Node extends string>(
    nodes: readonly Node[],
    { sequence }: LogPosition,
  ): Promise<readonly Node[]> {
    const confirmed = await Promise.all(nodes.map((node) => this.#read<number>(NODES, node)));
    return nodes.filter((_, at) => (confirmed[at] ?? 0) < sequence);
  }

  async #head(): Promise<LogPosition> {
    return (await this.#read<LogPosition>(HEAD.space, HEAD.key)) ?? LOG_START;
  }

  async #read<T>(space: string, key: string): Promise<T | undefined> {
    return valueIn(await this.#values.get(space, key))?.value as T | undefined;
  }
}
