/** Presents the keys under a prefix as a separate bucket. Callers never see the prefix. */
import type { SharedState, StateChange } from '../../contracts/index.ts';

export function prefixedState(state: SharedState, prefix: string): SharedState {
  const own = <T extends { readonly key: string }>(entry: T): T => ({
    ...entry,
    key: entry.key.slice(prefix.length),
  });
  const unprefixed = (change: StateChange): StateChange => ('key' in change ? own(change) : change);
  return {
    get: async (key) => {
      const found = await state.get(prefix + key);
      return found.ok && found.value ? { ok: true, value: own(found.value) } : found;
    },
    create: (key, value) => state.create(prefix + key, value),
    update: (key, value, revision) => state.update(prefix + key, value, revision),
    put: (key, value) => state.put(prefix + key, value),
    delete: (key, revision) => state.delete(prefix + key, revision),
    keys: async (within) => {
      const found = await state.keys(prefix + within);
      if (!found.ok) return found;
      return { ok: true, value: found.value.map((key) => key.slice(prefix.length)) };
    },
    watch: (within, onChange) =>
      state.watch(prefix + within, (change) => onChange(unprefixed(change))),
    room: state.room,
    close: state.close,
  };
}
