/** How far a node has seen each stream of its cluster, and the file in which it remembers that. */
import fs from 'node:fs/promises';
import { uptime } from 'node:os';
import Type, { type Static } from 'typebox';
import { type Clock, checker } from '../../contracts/index.ts';

/** The name of the file in a node's data directory. */
export const MARKS_FILE = 'stream-marks.json';

const MarkSchema = Type.Object({
  sequence: Type.Integer({ minimum: 1 }),
  /** When the server stored that message. A later time shows that the sequence was used again. */
  storedAtMs: Type.Optional(Type.Number()),
});
export type Mark = Static<typeof MarkSchema>;

const FileSchema = Type.Object({
  clusterId: Type.String(),
  generation: Type.Integer({ minimum: 0 }),
  streams: Type.Record(Type.String(), MarkSchema),
  savedAtMs: Type.Number(),
  isStopped: Type.Boolean(),
});
const check = checker(FileSchema);

/** The last message that a node has seen of each stream, in one generation of the cluster's storage. */
export interface Marks {
  readonly generation: number;
  readonly streams: Readonly<Record<string, Mark>>;
}

export const NO_MARKS: Marks = { generation: 0, streams: {} };

/** Keeps a node's marks across restarts. */
export class MarksFile {
  readonly #file: string;
  readonly #clusterId: string;
  readonly #clock: Clock;

  constructor(file: string, clusterId: string, clock: Clock) {
    this.#file = file;
    this.#clusterId = clusterId;
    this.#clock = clock;
  }

  /**
   * Returns no marks if the file is missing or belongs to another cluster.
   * @throws if the file is unreadable or damaged.
   */
  async read(): Promise<Marks> {
    const text = await fs.readFile(this.#file, 'utf8').catch((thrown: NodeJS.ErrnoException) => {
      if (thrown.code !== 'ENOENT') throw thrown;
    });
    if (text === undefined) return NO_MARKS;
    const checked = check(JSON.parse(text));
    if (!checked.ok) throw new Error(`${this.#file} is damaged`);
    const { clusterId, generation, streams, savedAtMs, isStopped } = checked.value;
    if (clusterId !== this.#clusterId) return NO_MARKS;
    const bootedAtMs = this.#clock.wallMs() - uptime() * 1_000;
    if (isStopped || savedAtMs >= bootedAtMs) return { generation, streams };
    // This machine lost power, and NATS may have lost its unsynced writes at the same time. The nodes
    // repair that from their journals, so that the cluster returns without an operator.
    const used = Object.keys(streams).map((stream) => [stream, { sequence: 1 }]);
    return { generation, streams: Object.fromEntries(used) };
  }

  /** @throws the file system's error. */
  async write(marks: Marks, isStopped: boolean): Promise<void> {
    const savedAtMs = this.#clock.wallMs();
    const text = JSON.stringify({ clusterId: this.#clusterId, ...marks, savedAtMs, isStopped });
    await fs.writeFile(`${this.#file}.partial`, `${text}\n`, { mode: 0o600, flush: true });
    await fs.rename(`${this.#file}.partial`, this.#file);
  }
}
