/** Sets a key of a map that is bounded: with more than `max`, the one that was set longest ago is forgotten. */
export function keepNewest<K, V>(all: Map<K, V>, key: K, value: V, max: number): void {
  all.delete(key);
  all.set(key, value);
  if (all.size > max) all.delete(all.keys().next().value as K);
}
