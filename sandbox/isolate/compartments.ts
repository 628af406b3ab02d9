/**
 * The compartments of a host process. A shared host has one for each lane and kind of actor of a deployment that has
 * used it. Each has its own isolate and memory limit, and only one executes at a time, so the CPU time and the growth of
 * the process still belong to a single run.
 *
 * The data limit of a shared host has address space for all its isolates. Code could fill the unused part with real
 * memory, so an untouched buffer takes the place of each isolate that does not exist.
 */
import type ivm from 'isolated-vm';
import { Compartment, type CompartmentOptions } from './compartment.ts';
import { MemoryShare } from './memory-share.ts';
import { ISOLATE_DATA_MIB } from './run-limits.ts';

const PLACEHOLDER_BYTES = ISOLATE_DATA_MIB * 1024 * 1024;

export class Compartments {
  readonly #options: CompartmentOptions;
  readonly #countMax: number;
  readonly #byId = new Map<number, Compartment>();
  readonly #placeholders: ArrayBuffer[] = [];
  #current: Compartment;

  /** `countMax` is the number of isolates for which the data limit has room. */
  constructor(options: CompartmentOptions, countMax: number) {
    this.#options = options;
    this.#countMax = countMax;
    this.#current = new Compartment(options);
  }

  /** The compartment of the latest run. */
  get current(): Compartment {
    return this.#current;
  }

  /** Returns the isolates that the compartments keep between runs. */
  async isolates(): Promise<readonly ivm.Isolate[]> {
    const all = await Promise.all(this.#byId.values().map((each) => each.isolate()));
    return all.filter((isolate) => isolate !== undefined);
  }

  /** Executes a collection, which frees the garbage of all compartments. */
  collect(collect: () => void): void {
    MemoryShare.collect([...this.#byId.values().map(({ share }) => share)], collect);
  }

  /** Returns the compartment with the first of these IDs, and discards those that are not listed. */
  async select(ids: readonly number[]): Promise<Compartment> {
    const [id = 0] = ids;
    if (this.#byId.size === 0) this.#byId.set(id, this.#current);
    for (const [other, compartment] of this.#byId) {
      if (ids.includes(other)) continue;
      this.#byId.delete(other);
      await compartment.dispose();
    }
    const selected = this.#byId.getOrInsertComputed(id, () => new Compartment(this.#options));
    if (selected !== this.#current) this.#current.share.leave();
    selected.share.enter();
    this.#current = selected;
    this.#adjustPlaceholders();
    return selected;
  }

  /** A discarded isolate releases its address space later, so its placeholder may have to wait for another run. */
  #adjustPlaceholders(): void {
    const { memory, dataLimitBytes } = this.#options;
    const wanted = dataLimitBytes === Infinity ? 0 : this.#countMax - this.#byId.size;
    for (const surplus of this.#placeholders.splice(wanted)) surplus.transfer(0);
    while (
      this.#placeholders.length < wanted &&
      memory.dataBytes() + PLACEHOLDER_BYTES <= dataLimitBytes
    )
      this.#placeholders.push(new ArrayBuffer(PLACEHOLDER_BYTES));
  }
}
