/** Finds deadlocks: cycles of actors in which each is blocked on an ask to the next. */

/** The wait-for graph: maps an actor's address to the addresses that it is waiting for. */
export type Waits = ReadonlyMap<string, readonly string[]>;

/** Returns each cycle once, starting from its first actor in the graph. */
export function findDeadlocks(waits: Waits): readonly (readonly string[])[] {
  const cycles: (readonly string[])[] = [];
  for (const start of waits.keys()) {
    if (cycles.some((cycle) => cycle.includes(start))) continue;
    const ring = shortestCycle(start, waits);
    if (ring) cycles.push(ring);
  }
  return cycles;
}

/** Describes a cycle, such as `a waits for b, which waits for a`. */
export function describeDeadlock(cycle: readonly string[]): string {
  const [first, ...others] = [...cycle, cycle[0]];
  return `${first} waits for ${others.join(', which waits for ')}`;
}

/** Finds the shortest cycle through `start` by breadth-first search. */
function shortestCycle(start: string, waits: Waits): readonly string[] | undefined {
  const seen = new Set<string>();
  let paths: (readonly string[])[] = [[start]];
  while (paths.length > 0) {
    const longer: (readonly string[])[] = [];
    for (const path of paths) {
      for (const next of waits.get(path.at(-1) as string) ?? []) {
        if (next === start) return path;
        if (!seen.has(next)) longer.push([...path, next]);
        seen.add(next);
      }
    }
    paths = longer;
  }
  return undefined;
}
