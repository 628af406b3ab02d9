/** A real nats-server with a temporary data directory. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findProgram, realClock, realProcesses, realRandom, realTimers } from '../../host/index.ts';
import { type NatsServer, startNatsServer } from '../../transport/index.ts';
import { recordingLog } from './systems.ts';

export interface TestNats extends NatsServer {
  readonly dataDir: string;
  readonly program: string;
}

/** Starts an empty server, on a free port unless one is given. */
export async function startTestNats(port?: number): Promise<TestNats> {
  const found = await findProgram({ program: 'nats-server', debianPackage: 'nats-server' });
  if (!found.ok) throw new Error(found.error.message);
  const dataDir = await mkdtemp(join(tmpdir(), 'skein-nats-'));
  const server = await startNatsServer({
    program: found.value,
    dataDir,
    ...(port === undefined ? {} : { port }),
    processes: realProcesses,
    clock: realClock,
    timers: realTimers,
    random: realRandom,
    log: recordingLog().log,
  });
  if (!server.ok) throw new Error(server.error.message);
  const { close } = server.value;
  return {
    ...server.value,
    dataDir,
    program: found.value,
    close: async () => {
      // Its data is discarded, so it need not stop in order.
      server.value.restart();
      await close();
      await rm(dataDir, { recursive: true, force: true });
    },
  };
}
