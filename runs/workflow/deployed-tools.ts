/**
 * Records the name of every tool that a node of the data directory or cluster has had. A call of such a
 * name waits on a node that lacks the tool, whereas a misspelt name fails at once.
 */
import { isToolName } from '../../actors/index.ts';
import { type KeyValue, type Result, success, type Timers } from '../../contracts/index.ts';

const SPACE = 'deployed-tools';
const RETRY_MS = 1_000;

/** The names of all tools that have been deployed. */
export class DeployedTools {
  readonly #values: KeyValue;
  readonly #timers: Timers;
  readonly #stopping: AbortSignal;
  /** The names that are stored, or on their way to the store. */
  readonly #names = new Set<string>();

  constructor(values: KeyValue, timers: Timers, stopping: AbortSignal) {
    this.#values = values;
    this.#timers = timers;
    this.#stopping = stopping;
  }

  /** Settles after one attempt to store the names. A failed write is retried until the node stops. */
  async add(names: readonly string[]): Promise<void> {
    const added = names.filter((name) => !this.#names.has(name));
    for (const name of added) this.#names.add(name);
    await Promise.all(added.map((name) => this.#store(name)));
  }

  /** Returns whether any node has had a tool. Fails if the store is unavailable. */
  async has(name: string): Promise<Result<boolean>> {
    if (this.#names.has(name)) return success(true);
    if (!isToolName(name)) return success(false);
    const entry = await this.#values.get(SPACE, name);
    return entry.ok ? success(entry.value !== undefined) : entry;
  }

  async #store(name: string): Promise<void> {
    if (this.#stopping.aborted) return;
    const entry = await this.#values.get(SPACE, name);
    const stored = entry.ok && !entry.value ? await this.#values.put(SPACE, name, true) : entry;
    if (!stored.ok) this.#timers.after(RETRY_MS, () => void this.#store(name));
  }
}
