/** Finds deadlocks: cycles of actors in which each is blocked on an ask to the next. */

/** The wait-for graph: maps an actor's address to the addresses that it is waiting for. */
export type Waits = ReadonlyMap<string, readonly string[]>;

/** Returns each cycle once, starting from its first actor in the graph. */
export function ringsIn(waits: Waits): readonly (readonly string[])[] {
  const rings: (readonly string[])[] = [];
  for (const start of waits.keys()) {
    if (rings.some((ring) => ring.includes(start))) continue;
    const ring = wayBack(start, waits);
    if (ring) rings.push(ring);
  }
  return rings;
}

/** Describes a cycle, such as `a waits for b, which waits for a`. */
export function describeRing(ring: readonly string[]): string {
  const [first, ...others] = [...ring, ring[0]];
  return `${first} waits for ${others.join(', which waits for ')}`;
}

/** Finds the shortest cycle through `start` by breadth-first search. */
function wayBack(start: string, waits: Waits): readonly string[] | undefined {
  const seen = new Set<string>();
  let ways: (readonly string[])[] = [[start]];
  while (ways.length > 0) {
    const longer: (readonly string[])[] = [];
    for (const way of ways) {
      for (const next of waits.get(way.at(-1) as string) ?? []) {
        if (next === start) return way;
        if (!seen.has(next)) longer.push([...way, next]);
        seen.add(next);
      }
    }
    ways = longer;
  }
  return undefined;
}
