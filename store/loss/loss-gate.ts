/** Keeps a node from reading or writing a stream that has lost data, or that has not been checked yet. */
import {
  failure,
  LIMITS,
  type LogStore,
  type Result,
  type SharedState,
  type StateChange,
  type StateWrite,
  success,
  type Timers,
  within,
} from '../../contracts/index.ts';
import type { LossMonitor } from './loss-monitor.ts';
import { RESTORE_UNFINISHED } from './storage-record.ts';
import { isDataLost } from './verdict.ts';

/** One stream, and the monitor that decides whether it may be used. */
export interface LossGate {
  readonly monitor: Pick<LossMonitor, 'loss' | 'isIntact' | 'wrote' | 'onChecked'>;
  readonly stream: string;
  /** Whether the connection of the guarded store is up. If not, the store reports that itself. */
  readonly isConnected: () => boolean;
  readonly timers: Timers;
}

/** The start of the reason why a node refuses to use its cluster's streams. */
export const STATE_LOST = 'the cluster state in JetStream is missing or was rolled back';

/** Returns the reason why a node refuses to use its cluster's streams, with the next step. */
export function describeLoss(loss: string): string {
  if (loss === RESTORE_UNFINISHED)
    return `${STATE_LOST}: ${loss}. If it was interrupted, stop the nodes and repeat it with --replace`;
  if (!isDataLost(loss))
    return `${loss}. Check the server's log, raise its max_file_store and restart it, and the cluster resumes. Only if they were deleted, see skein restore or skein accept-loss`;
  const hint = loss.includes('is missing')
    ? ' First check store_dir and max_file_store of NATS.'
    : '';
  return `${STATE_LOST}: ${loss}.${hint} Run skein restore, or skein accept-loss to continue with what is left`;
}

/** Makes a request if the stream is intact. After a reconnection it first waits for the check. */
async function pass<T>(
  { monitor, stream, isConnected, timers }: LossGate,
  operation: string,
  key: string,
  ask: () => Promise<Result<T>>,
): Promise<Result<T>> {
  if (monitor.isIntact(stream) || !isConnected()) return ask();
  const isDecided = (): boolean => monitor.isIntact(stream) || monitor.loss !== undefined;
  if (!isDecided()) {
    const decided = Promise.withResolvers<void>();
    const stop = monitor.onChecked(() => isDecided() && decided.resolve());
    await within(timers, LIMITS.stateTimeoutMs, decided.promise).finally(stop);
  }
  if (monitor.isIntact(stream)) return ask();
  const reason =
    monitor.loss === undefined ? `${stream} does not answer yet` : describeLoss(monitor.loss);
  return failure('STATE_UNAVAILABLE', { operation, key, reason, mayHaveHappened: false });
}

/** Returns a log store whose requests fail with STATE_UNAVAILABLE unless its stream is intact. */
export function gatedLogs(logs: LogStore, gate: LossGate): LogStore {
  const { list } = logs;
  return {
    recordBytes: logs.recordBytes,
    append: async (log, bytes, expected) => {
      const appended = await pass(gate, 'append', log, () => logs.append(log, bytes, expected));
      if (appended.ok) gate.monitor.wrote(gate.stream, appended.value);
      return appended;
    },
    last: (log) => pass(gate, 'read', log, () => logs.last(log)),
    next: (log, after) => pass(gate, 'read', log, () => logs.next(log, after)),
    trim: (log, before) => pass(gate, 'trim', log, () => logs.trim(log, before)),
    remove: (log, sequence) => pass(gate, 'remove', log, () => logs.remove(log, sequence)),
    list: list && ((prefix) => pass(gate, 'list', prefix, () => list(prefix))),
    usage: () => pass(gate, 'usage', gate.stream, logs.usage),
  };
}

/** Returns a shared state whose requests fail with STATE_UNAVAILABLE unless its stream is intact. */
export function gatedState(state: SharedState, gate: LossGate): SharedState {
  const write = async (operation: string, key: string, ask: () => Promise<Result<StateWrite>>) => {
    const written = await pass(gate, operation, key, ask);
    if (written.ok) gate.monitor.wrote(gate.stream, written.value.revision);
    return written;
  };
  return {
    get: (key) => pass(gate, 'get', key, () => state.get(key)),
    create: (key, value) => write('create', key, () => state.create(key, value)),
    update: (key, value, revision) =>
      write('update', key, () => state.update(key, value, revision)),
    put: (key, value) => write('put', key, () => state.put(key, value)),
    delete: (key, revision) => write('delete', key, () => state.delete(key, revision)),
    keys: (prefix) => pass(gate, 'keys', prefix, () => state.keys(prefix)),
    room: () => pass(gate, 'room', '', state.room),
    watch: (prefix, notify) => gatedWatch(state, gate, prefix, notify),
    close: state.close,
  };
}

/** Withholds the changes of a stream that is not intact, and starts again once it is. */
function gatedWatch(
  state: SharedState,
  { monitor, stream }: LossGate,
  prefix: string,
  notify: (change: StateChange) => void,
): Result<() => void> {
  let isBehind = false;
  let isLive = false;
  const deliver = (change: StateChange): void => {
    if (isBehind) return;
    isBehind = change.kind !== 'lost' && !monitor.isIntact(stream);
    if (isBehind && isLive) notify({ kind: 'lost', reason: `${stream} may have lost data` });
    isLive = !isBehind && change.kind !== 'lost';
    if (!isBehind) notify(change);
  };
  let watched = state.watch(prefix, deliver);
  if (!watched.ok) return watched;
  const stopListening = monitor.onChecked(() => {
    if (!isBehind || !monitor.isIntact(stream)) return;
    if (watched.ok) watched.value();
    isBehind = false;
    watched = state.watch(prefix, deliver);
  });
  return success(() => {
    stopListening();
    if (watched.ok) watched.value();
  });
}
