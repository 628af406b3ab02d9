/**
 * Follows a supervised actor through its restarts. A death watch alone cannot: it also fires when
 * the actor's thread is lost or its supervisor restarts, although the actor then starts again.
 */
import type { ActorContext, ActorRef, ActorSystem } from '../kernel/index.ts';
import type { ChildSpec } from './child-spec.ts';

interface Child {
  readonly spec: ChildSpec;
  readonly ref: ActorRef;
}

const childrenOf = new WeakMap<ActorContext, ReadonlyMap<string, Child>>();

/** Called by a supervisor at each start, with the table that it keeps up to date. */
export function exposeChildren(ctx: ActorContext, children: ReadonlyMap<string, Child>): void {
  childrenOf.set(ctx, children);
}

const parentOf = (path: string): string => path.slice(0, Math.max(0, path.lastIndexOf('/')));

function childAt(system: ActorSystem, ref: ActorRef): Child | undefined {
  const parent = system.cells.find(parentOf(ref.path));
  const child = parent && childrenOf.get(parent.context)?.get(ref.name);
  return child?.ref.node === ref.node ? child : undefined;
}

function isAncestorRestarting(system: ActorSystem, ref: ActorRef): boolean {
  for (let path = parentOf(ref.path); path !== ''; path = parentOf(path))
    if (system.cells.find(path)?.lifecycle === 'restarting') return true;
  return false;
}

/**
 * Returns a function that gives the latest ref of a supervisor's child, and undefined once the child
 * will not be restarted. Returns undefined if `ref` is no child of a supervisor on this thread.
 */
export function followChild(
  system: ActorSystem,
  ref: ActorRef,
): (() => ActorRef | undefined) | undefined {
  const first = childAt(system, ref);
  if (first?.ref.thread !== ref.thread) return undefined;
  if (ref.incarnation !== 0 && ref.incarnation !== first.ref.incarnation) return undefined;
  let latest = first.ref;
  return () => {
    const child = childAt(system, latest);
    // A child with the same name and another spec is a different actor.
    if (child?.spec !== first.spec)
      return isAncestorRestarting(system, latest) ? latest : undefined;
    latest = child.ref;
    return latest;
  };
}
