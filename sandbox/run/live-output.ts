/** What passes while a skill executes: the items that it emits, and the parts of its responses. */
import { type Json, LIMITS } from '../../contracts/index.ts';
import type { Demand } from '../capabilities/live-response.ts';
import { ITEM_UNITS, ITEMS_BYTES } from '../guest/emit.ts';
import type { RunRequest } from './run-request.ts';

export class LiveOutput {
  partBytes = 0;
  /** The parts that the execution in the current host has been given. */
  partsInHost = 0;
  readonly #request: RunRequest;
  #parts = 0;
  #items = 0;
  #itemsInHost = 0;
  #unitsInHost = 0;

  constructor(request: RunRequest) {
    this.#request = request;
  }

  /** The skill executes from its beginning. */
  restart(): void {
    this.partsInHost = this.#itemsInHost = this.#unitsInHost = 0;
  }

  /** Passes an item on, unless an earlier execution has. Returns the protocol violation, if any. */
  emit(item: Json): string | undefined {
    const { length } = JSON.stringify(item);
    this.#unitsInHost += length + ITEM_UNITS;
    if (length > LIMITS.streamItemBytes || this.#unitsInHost > ITEMS_BYTES)
      return 'more stream items than allowed';
    if (++this.#itemsInHost <= this.#items) return undefined;
    this.#items++;
    this.#request.onItem?.(item, length);
    return undefined;
  }

  countPart(bytes: number): Demand {
    this.partBytes += bytes;
    return { hasEmitted: this.#items > 0, parts: ++this.#parts };
  }
}
