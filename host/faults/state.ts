/**
 * Cuts a node off from the shared state: requests time out, and watchers resynchronize afterwards.
 */
import {
  failure,
  LIMITS,
  type LogStore,
  type Result,
  type SharedState,
  success,
  type Timers,
} from '../../contracts/index.ts';

export interface StateFaultOptions {
  readonly isCut: () => boolean;
  /** Subscribes to changes of `isCut`. */
  readonly onChange: (changed: () => void) => () => void;
  readonly hit: (what: string) => void;
  readonly timers: Timers;
}

type Reaching = <T>(
  operation: string,
  key: string,
  ask: () => Promise<Result<T>>,
) => Promise<Result<T>>;

/** Returns a function that makes a request, or lets it time out while the node is cut off. */
function unlessCut({ isCut, hit, timers }: Omit<StateFaultOptions, 'onChange'>): Reaching {
  return (operation, key, ask) => {
    if (!isCut()) return ask();
    hit('requests to the shared state cut off');
    const reason = `no response within ${LIMITS.stateTimeoutMs} ms because of an injected fault`;
    const lost = { operation, key, reason, mayHaveHappened: false };
    return new Promise((resolve) => {
      timers.after(LIMITS.stateTimeoutMs, () => resolve(failure('STATE_UNAVAILABLE', lost)));
    });
  };
}

/** Wraps a log store so that a fault can cut this node off from it. */
export function breakableLogs(
  logs: LogStore,
  options: Omit<StateFaultOptions, 'onChange'>,
): LogStore {
  const reaching = unlessCut(options);
  const { list } = logs;
  return {
    recordBytes: logs.recordBytes,
    append: (log, bytes, expected) =>
      reaching('append', log, () => logs.append(log, bytes, expected)),
    last: (log) => reaching('read', log, () => logs.last(log)),
    next: (log, after) => reaching('read', log, () => logs.next(log, after)),
    trim: (log, before) => reaching('trim', log, () => logs.trim(log, before)),
    remove: (log, sequence) => reaching('remove', log, () => logs.remove(log, sequence)),
    list: list && ((prefix) => reaching('list', prefix, () => list(prefix))),
    usage: () => reaching('usage', '', logs.usage),
  };
}

/** Wraps a shared state so that a fault can cut this node off from it. */
export function breakableState(state: SharedState, options: StateFaultOptions): SharedState {
  const { isCut, onChange } = options;
  const reaching = unlessCut(options);
  return {
    ...state,
    get: (key) => reaching('get', key, () => state.get(key)),
    create: (key, value) => reaching('create', key, () => state.create(key, value)),
    update: (key, value, revision) =>
      reaching('update', key, () => state.update(key, value, revision)),
    put: (key, value) => reaching('put', key, () => state.put(key, value)),
    delete: (key, revision) => reaching('delete', key, () => state.delete(key, revision)),
    keys: (prefix) => reaching('keys', prefix, () => state.keys(prefix)),
    room: () => reaching('room', '', state.room),
    watch: (prefix, notify) => {
      let isBehind = false;
      const follow = (): Result<() => void> =>
        state.watch(prefix, (change) => {
          isBehind ||= isCut();
          if (!isBehind) notify(change);
        });
      let watched = follow();
      if (!watched.ok) return watched;
      const end = onChange(() => {
        if (isCut() || !isBehind) return;
        if (watched.ok) watched.value();
        isBehind = false;
        watched = follow();
      });
      const stop = (): void => {
        end();
        if (watched.ok) watched.value();
      };
      return success(stop);
    },
  };
}
