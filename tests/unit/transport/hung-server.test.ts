import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import {
  SimulatedLife,
  seededRandom,
  simulatedProcesses,
  simulatedTime,
} from '../../../chaos/environment/index.ts';
import { type NatsServer, startNatsServer } from '../../../transport/index.ts';
import { recordingLog } from '../../support/systems.ts';
import { until } from '../../support/until.ts';

const STARTUP_LOG = 'Listening for client connections on 127.0.0.1:4222\nServer is ready\n';

it('a nats-server that is unresponsive for 30 s is killed and restarted, and each change is logged once', async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'skein-hung-'));
  const time = simulatedTime();
  const random = seededRandom('nats');
  let hanging: number | undefined;
  const processes = simulatedProcesses({
    time,
    random,
    owner: new SimulatedLife(),
    main: (process) => process.writeStderr(STARTUP_LOG),
  });
  const { log, lines } = recordingLog();
  let server: NatsServer | undefined;
  void startNatsServer({
    program: '/bin/nats-server',
    dataDir,
    processes,
    random,
    log,
    clock: time.clock,
    timers: time.timers,
    isAlive: async () => server?.pid() !== hanging,
  }).then((started) => {
    server = started.ok ? started.value : undefined;
  });
  // The configuration is written to a real disk, so advancing virtual time is not enough.
  await until('it has started', async () => {
    await time.advance(1);
    return server;
  });
  const first = server?.pid();
  await time.advance(5_000);
  expect(server?.isAnswering()).toBe(true);
  hanging = first;
  await time.advance(2_000);
  expect(server?.isAnswering()).toBe(false);
  await time.advance(40_000);
  expect(server?.pid()).not.toBe(first);
  expect(server?.isAnswering()).toBe(true);
  expect(lines.map(({ message }) => message)).toEqual([
    'nats-server is not responding',
    'nats-server is hung; killing it',
    'nats-server exited; restarting',
  ]);
  rmSync(dataDir, { recursive: true });
});
