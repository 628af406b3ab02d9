/** Nodes with replicated logs, over an in-memory log store on virtual time. */
import { hash } from 'node:crypto';
import { simulatedTime } from '../../chaos/environment/index.ts';
import { failure, type Journal, type Json, success, valueIn } from '../../contracts/index.ts';
import {
  LogStream,
  type LogTransport,
  memoryJournal,
  memoryLogStore,
  NodeLog,
} from '../../store/index.ts';
import { silentLog } from '../../telemetry/index.ts';
import { nodeKeyOf } from '../../transport/index.ts';
import { runOn } from './virtual-run.ts';

export const keyOf = (name: string) => nodeKeyOf(hash('sha256', name, 'buffer'));
export const ALPHA = keyOf('alpha').id;
export const WAIT = { timeoutMs: 2_000 };

export function cluster() {
  const time = simulatedTime();
  const server = { stream: new LogStream(), isDown: false, losesReplies: 0, reads: 0, appends: 0 };
  const send: LogTransport = async (operation, key, serve) => {
    const away = { operation, key, reason: 'away', mayHaveHappened: true };
    if (server.isDown) return failure('STATE_UNAVAILABLE', away);
    server[operation === 'append' ? 'appends' : 'reads']++;
    const answer = serve();
    const isLost = operation === 'append' && server.losesReplies-- > 0;
    return isLost ? failure('STATE_UNAVAILABLE', away) : answer;
  };
  const current = new Proxy({} as LogStream, {
    get: (_, name) => server.stream[name].bind?.(server.stream) ?? server.stream[name],
  });
  const nodes = memoryLogStore(current, send);
  const start = async (name: string, journal: Journal = memoryJournal(time)) => {
    const open = async () => success({ nodes, isConnected: () => true, close: async () => {} });
    const parts = { journal, key: keyOf(name), open, log: silentLog(time.clock) };
    const log = new NodeLog({ ...parts, clock: time.clock, timers: time.timers });
    await runOn(time, log.start());
    const write = (stream: string, body: Json) => log.journal.append(stream, [{ type: 't', body }]);
    return { log, journal, write, confirm: () => runOn(time, log.confirm(WAIT)) };
  };
  /** Reads alpha's stream as a node without a cache does. */
  const replicated = async (stream: string) => {
    const { log } = await start('reader');
    const bodies = await bodiesIn(valueIn(await log.recordsOf(ALPHA)), stream);
    await runOn(time, log.close());
    return bodies;
  };
  return { time, server, start, replicated };
}

export const bodiesIn = async (source: Pick<Journal, 'read'>, stream: string) =>
  valueIn(await source.read(stream)).map(({ body }) => body);
