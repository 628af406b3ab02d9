/**
 * The registry of a thread's actors by path. A local ref caches its cell, so an actor is indexed
 * only if it has an explicit name or its address leaves the thread. Others are found by walking the
 * tree.
 */
import type { Cell } from './cell.ts';

export class CellRegistry {
  readonly #byPath = new Map<string, Cell>();
  /** Actors whose parent is on another thread. Tree walks start from these and from the root. */
  readonly #adopted = new Set<Cell>();
  /** Maps the path of a registered name to the path of its actor. */
  readonly #aliases = new Map<string, string>();
  #root: Cell | undefined;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  add(cell: Cell): void {
    this.#size++;
    if (!cell.parent) this.#root = cell;
    else if (cell.parent.thread !== cell.ref.thread) this.#adopted.add(cell);
    if (cell.ref.label !== undefined) this.publish(cell);
  }

  /** Indexes an actor before its address leaves the thread. */
  publish(cell: Cell): void {
    if (cell.isPublished || cell.lifecycle === 'stopped') return;
    cell.isPublished = true;
    this.#byPath.set(cell.ref.path, cell);
  }

  find(path: string): Cell | undefined {
    return this.#byPath.get(path) ?? this.#aliased(path) ?? this.#walk(path);
  }

  alias(path: string, target: string): void {
    this.#aliases.set(path, target);
  }

  isAlias(path: string): boolean {
    return this.#aliases.has(path);
  }

  remove(cell: Cell): void {
    this.#size--;
    this.#adopted.delete(cell);
    if (!cell.isPublished) return;
    const { path } = cell.ref;
    if (this.#byPath.get(path) === cell) this.#byPath.delete(path);
  }

  /** Lists parents before their children, and older siblings first. */
  list(): readonly Cell[] {
    const all: Cell[] = this.#root ? [this.#root, ...this.#adopted] : [...this.#adopted];
    for (let at = 0; at < all.length; at++) all.push(...(all[at] as Cell).localChildren());
    return all;
  }

  #aliased(path: string): Cell | undefined {
    const target = this.#aliases.get(path);
    return target === undefined ? undefined : this.#byPath.get(target);
  }

  /** Only actors with generated names can be missing from the index. */
  #walk(path: string): Cell | undefined {
    const cut = path.lastIndexOf('/');
    if (cut < 0 || path[cut + 1] !== '$') return undefined;
    const name = path.slice(cut + 1);
    return this.find(path.slice(0, cut))
      ?.localChildren()
      .find(({ ref }) => ref.name === name);
  }
}
