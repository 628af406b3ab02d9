/**
 * The entry point of the membership thread. It has its own NATS connection, so the node's workload
 * cannot delay gossip.
 */
import type { ThreadMain } from '../../host/index.ts';
import { createLog } from '../../telemetry/index.ts';
import { connectNats, knownKeysOf, nodeKeyOf } from '../../transport/index.ts';
import { type GossipBoot, runGossipThread } from './run-gossip-thread.ts';

const main: ThreadMain = async (start) => {
  const { self, nats, keySeed, memberKeysFile, log: logging } = start.boot as GossipBoot;
  const bindings = { node: self, thread: 'gossip' };
  const log = createLog({ ...logging, clock: start.ports.clock, bindings });
  const name = `${self}/gossip`;
  const bus = await connectNats({ ...nats, name, log, isPatient: true, isSecond: true });
  if (!bus.ok) throw new Error(bus.error.message);
  const identity = { key: nodeKeyOf(keySeed), book: knownKeysOf(memberKeysFile) };
  try {
    await runGossipThread(start, { log, bus: bus.value, identity });
  } finally {
    // The leave message must be sent before the connection closes.
    await bus.value.close();
  }
};

export default main;
