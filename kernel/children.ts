/**
 * The children of one actor, in start order. They are stopped one at a time in reverse order. The
 * list is intrusive, so a child costs its parent no allocation. Only named children and those on
 * other threads are also in a map.
 */
import type { AnyDefinition, ChildExit } from './actor.ts';
import type { ActorRef } from './actor-ref.ts';

/** Locates an actor definition so that another thread can import it. */
export interface ActorModule {
  /** The absolute URL of an ES module. */
  readonly url: string;
  /** The export that holds the definition; default `default`. */
  readonly exportName?: string;
}

export interface ModuleOrigin {
  readonly kind: 'module';
  readonly module: ActorModule;
  readonly args: unknown;
}
export type Origin =
  | { readonly kind: 'local'; readonly definition: AnyDefinition; readonly args: unknown }
  | ModuleOrigin;

/** A child as its parent sees it: a local cell, or a proxy for an actor on another thread. */
export abstract class Child {
  abstract readonly ref: ActorRef;
  /** The child's thread has ended, so a restart must spawn it there again. */
  abstract isLost: boolean;
  siblings: Children | undefined = undefined;
  elder: Child | undefined = undefined;
  younger: Child | undefined = undefined;
}

export class RemoteChild extends Child {
  readonly ref: ActorRef;
  readonly origin: ModuleOrigin;
  isLost = false;

  constructor(ref: ActorRef, origin: ModuleOrigin) {
    super();
    this.ref = ref;
    this.origin = origin;
  }
}

export class Children {
  /**
   * The failure that the parent escalated, and any later ones. They wait until the parent's
   * supervisor has decided.
   */
  #held: ChildExit[] = [];
  #byName: Map<string, Child> | undefined;
  #youngest: Child | undefined;
  #stopping: Child | undefined;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  add(child: Child): void {
    const { ref } = child;
    child.siblings = this;
    child.elder = this.#youngest;
    if (this.#youngest) this.#youngest.younger = child;
    this.#youngest = child;
    this.#size++;
    if (ref.label === undefined && !(child instanceof RemoteChild)) return;
    this.#byName ??= new Map();
    this.#byName.set(ref.name, child);
  }

  /** Finds the child that a ref points to. A stale ref finds nothing. */
  find(ref: ActorRef): Child | undefined {
    const child = ref.cell?.siblings === this ? ref.cell : this.named(ref.name);
    return child?.ref.incarnation === ref.incarnation ? child : undefined;
  }

  /**
   * Finds a child by name. A generated name needs a linear search, but only hand-written addresses
   * cause one.
   */
  named(name: string): Child | undefined {
    const known = this.#byName?.get(name);
    if (known || !name.startsWith('$')) return known;
    return this.list().find(({ ref }) => ref.name === name);
  }

  has(name: string): boolean {
    return this.#byName?.has(name) ?? false;
  }

  remove(child: Child): void {
    if (child.siblings !== this) return;
    const { elder, younger } = child;
    if (younger) younger.elder = elder;
    else this.#youngest = elder;
    if (elder) elder.younger = younger;
    child.siblings = undefined;
    child.elder = undefined;
    child.younger = undefined;
    // A retained ref must not keep a stopped actor in memory.
    child.ref.cell = undefined;
    this.#size--;
    if (this.#stopping === child) this.#stopping = undefined;
    if (child.ref.label !== undefined || child instanceof RemoteChild)
      this.#byName?.delete(child.ref.name);
  }

  /** Lists the children, oldest first. */
  list(): readonly Child[] {
    const all: Child[] = [];
    for (let each = this.#youngest; each; each = each.elder) all.push(each);
    return all.reverse();
  }

  hold(exit: ChildExit): void {
    this.#held.push(exit);
  }

  takeHeld(): readonly ChildExit[] {
    return this.#held.splice(0);
  }

  /** Returns the youngest child, or undefined while another child is still stopping. */
  nextToStop(): Child | undefined {
    if (this.#stopping) return undefined;
    this.#stopping = this.#youngest;
    return this.#youngest;
  }
}
