/** Delta debugging (Zeller and Hildebrandt 2002): removes parts of a failing list for as long as it keeps failing. */
export async function minimize<T>(
  items: readonly T[],
  stillFails: (candidate: readonly T[]) => Promise<boolean>,
): Promise<readonly T[]> {
  let smallest = items;
  for (let parts = 2; smallest.length > 0;) {
    const size = Math.ceil(smallest.length / parts);
    let found = false;
    for (let at = 0; at < smallest.length && !found; at += size) {
      const rest = smallest.toSpliced(at, size);
      found = await stillFails(rest);
      if (found) smallest = rest;
    }
    if (found) parts = Math.max(2, parts - 1);
    else if (size === 1) break;
    else parts = Math.min(smallest.length, parts * 2);
  }
  return smallest;
}
