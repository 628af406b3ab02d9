/** Returns a map that outlives hot reloads, and that all bundled copies of this module share. */
export function processMap<Value>(name: string): Map<string, Value> {
  const key = Symbol.for(`skein.app.${name}`);
  if (!(key in globalThis)) Reflect.set(globalThis, key, new Map());
  return Reflect.get(globalThis, key);
}
