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

const SAID = 'Listening for client connections on 127.0.0.1:4222\nServer is ready\n';

it('a nats-server that gives no sign of life for half a minute is killed and started again, and each change is said once', async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'skein-hung-'));
  const time = simulatedTime();
  const random = seededRandom('nats');
  let hanging: number | undefined;
  const processes = simulatedProcesses({
    time,
    random,
    owner: new SimulatedLife(),
    main: (process) => process.writeStderr(SAID),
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
  // Its configuration is written to a real disk, which virtual time does not move.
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
    'nats-server does not answer',
    'nats-server hangs and is killed',
    'nats-server ended and is started again',
  ]);
  rmSync(dataDir, { recursive: true });
});
