/**
 * The shared state on virtual time, with one server for all members. It models the failures of
 * JetStream: replies lost after the write was applied, requests that arrive after the caller timed
 * out, writes that stay in flight, watches that restart, and acknowledged writes lost in a crash, whose revisions are then
 * reused.
 */

import {
  type ClusterLogs,
  failure,
  LIMITS,
  type Random,
  type Result,
  type SharedState,
  sharedStateOver,
  success,
} from '../../contracts/index.ts';
import type { BucketWrite } from '../../store/index.ts';
import { type LogTransport, memoryLogStore, WRITE_IN_FLIGHT } from '../../store/index.ts';
import type { SimulatedTime } from './simulated-clock.ts';
import type { SimulatedLife } from './simulated-life.ts';
import type { SimulatedQuorum } from './simulated-quorum.ts';
import {
  emptyLane,
  type LogRequest,
  type Member,
  SimulatedStateServer,
  type StateFaults,
} from './simulated-state-server.ts';
import { simulatedWatch } from './simulated-state-watch.ts';

export type { LogRequest, StateFaults } from './simulated-state-server.ts';

export interface SimulatedState {
  /** Opens one process's connection to the state. */
  readonly join: (member: string, life: SimulatedLife) => SharedState;
  /** Opens one process's connection to the replicated logs, which are on the same server. */
  readonly joinLogs: (member: string, life: SimulatedLife) => ClusterLogs;
  readonly faults: StateFaults;
  /**
   * Silently drops all traffic between the member and the server. Returns a function that heals the
   * partition.
   */
  readonly cut: (member: string) => () => void;
  /** Holds back the member's requests. Returns a function that delivers them, however late. */
  readonly stall: (member: string) => () => void;
  /** Keeps writes in flight. Returns a function that commits or discards them. */
  readonly loseQuorum: SimulatedStateServer['loseQuorum'];
  /** Makes the server unavailable, or available again. All members notice immediately. */
  readonly setDown: (isDown: boolean) => void;
  /**
   * Takes the server down and discards up to `lostWrites` acknowledged but unflushed writes, whose
   * revisions will be reused, from the state and from each log stream. Returns the number that the
   * state lost.
   */
  readonly crash: (lostWrites: number) => number;
  /** Heals all partitions and brings the server back. */
  readonly heal: () => void;
  /** Reports every write when it is applied, in order, for checkers. */
  readonly onWrite: (listener: (write: BucketWrite) => void) => () => void;
  /** Reports every request to the partitions' logs when it has been served. */
  readonly onLogRequest: (listener: (request: LogRequest) => void) => void;
  /** Calls a listener before each crash, and the function that it returns after the crash. */
  readonly onCrash: (listener: () => () => void) => void;
  /** The server's data, for checkers. */
  readonly logs: SimulatedStateServer['logs'];
  readonly has: (key: string) => boolean;
  readonly counts: {
    requests: number;
    requestsLost: number;
    answersLost: number;
    cut: number;
    writesLost: number;
  };
}

export function simulatedState(time: SimulatedTime, random: Random): SimulatedState {
  const faults: StateFaults = {
    requestLoss: 0,
    answerLoss: 0,
    delayMs: 0.5,
    jitterMs: 0.5,
    watchLagMs: 0,
    timeoutMs: LIMITS.stateTimeoutMs,
    flushMs: 120_000,
  };
  const server = new SimulatedStateServer(time, random, faults);
  return {
    faults,
    counts: server.counts,
    cut: (member) => server.cut(member),
    stall: (member) => server.stall(member),
    loseQuorum: (streams) => server.loseQuorum(streams),
    setDown: (isDown) => server.setDown(isDown),
    crash: (lostWrites) => server.crash(lostWrites),
    heal: () => server.heal(),
    onWrite: (listener) => server.bucket.onWrite(listener),
    onLogRequest: (listener) => void server.logListeners.push(listener),
    onCrash: (listener) => void server.crashListeners.push(listener),
    logs: server.logs,
    has: (key) => server.bucket.keys(key).includes(key),
    joinLogs: (name, life) =>
      logConnection(server, { name, life, requests: emptyLane(), answers: emptyLane() }),
    join: (name, life) =>
      connection(server, { name, life, requests: emptyLane(), answers: emptyLane() }),
  };
}

/** Returns a function that carries one request of a member to the server, and the reply back. */
function requester(
  server: SimulatedStateServer,
  member: Member,
  quorum: SimulatedQuorum,
  isClosed: () => boolean,
) {
  const { time, faults } = server;
  return <T>(
    operation: string,
    key: string,
    isWrite: boolean,
    serve: () => Result<T>,
  ): Promise<Result<T>> => {
    const { promise, resolve } = Promise.withResolvers<Result<T>>();
    const settle = (result: Result<T>) => member.life.act(() => resolve(result));
    const failed = (reason: string, mayHaveHappened: boolean): void =>
      settle(failure('STATE_UNAVAILABLE', { operation, key, reason, mayHaveHappened }));
    if (!member.life.isAlive) return promise;
    if (isClosed()) {
      failed('it is closed', false);
      return promise;
    }
    if (server.isDown) {
      time.timers.after(faults.delayMs, () => failed('the server is away', false));
      return promise;
    }
    const { timeoutMs } = faults;
    const timer = time.timers.after(timeoutMs, () =>
      failed(`no answer in ${timeoutMs} ms`, isWrite),
    );
    server.toServer(member, (start) => {
      const isProposal = isWrite && quorum.isLost;
      if (isProposal && quorum.propose(key, serve)) return;
      const result = isProposal
        ? failure('STATE_UNAVAILABLE', {
            operation,
            key,
            reason: WRITE_IN_FLIGHT,
            mayHaveHappened: false,
          })
        : serve();
      server.toMember(member, { start, lane: member.answers }, () => {
        timer.cancel();
        settle(result);
      });
    });
    return promise;
  };
}

function logConnection(server: SimulatedStateServer, member: Member): ClusterLogs {
  let isClosed = false;
  const sendTo = (stream: keyof typeof server.logs): LogTransport => {
    const call = requester(server, member, server.quorums[stream], () => isClosed);
    return (operation, log, serve) => call(operation, log, operation === 'append', serve);
  };
  const toPartitions = sendTo('partitions');
  const observed: LogTransport = (operation, log, serve) =>
    toPartitions(operation, log, () => {
      const result = serve();
      const code = result.ok ? undefined : result.error.code;
      for (const listener of server.logListeners)
        listener({ member: member.name, operation, log, code });
      return result;
    });
  return {
    partitions: memoryLogStore(server.logs.partitions, observed),
    data: memoryLogStore(server.logs.data, sendTo('data')),
    nodes: memoryLogStore(server.logs.nodes, sendTo('nodes')),
    isConnected: () => !server.isDown,
    close: async () => {
      isClosed = true;
    },
  };
}

function connection(server: SimulatedStateServer, member: Member): SharedState {
  const { time, faults, bucket } = server;
  const watches = new Set<() => void>();
  let isClosed = false;

  const call = requester(server, member, server.quorums.state, () => isClosed);

  return sharedStateOver({
    get: (key) => call('get', key, false, () => success(bucket.get(key))),
    write: (wanted) =>
      call(wanted.operation, wanted.key, true, () => {
        const nowMs = time.clock.monotonicMs();
        bucket.flush(nowMs - faults.flushMs);
        return bucket.write(wanted, nowMs);
      }),
    room: () => call('room', '', false, () => success(bucket.room())),
    keys: (prefix) => call('keys', prefix, false, () => success(bucket.keys(prefix))),
    watch: (prefix, onChange) => {
      if (isClosed) {
        const reason = 'it is closed';
        const details = { operation: 'watch', key: prefix, reason, mayHaveHappened: false };
        return failure('STATE_UNAVAILABLE', details);
      }
      const stop = simulatedWatch(server, member, prefix, onChange);
      watches.add(stop);
      return success(() => {
        watches.delete(stop);
        stop();
      });
    },
    close: async () => {
      isClosed = true;
      for (const stop of watches) stop();
      watches.clear();
    },
  });
}
