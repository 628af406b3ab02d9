import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { realPorts, realProcesses } from '../../../host/index.ts';
import { startNatsServer } from '../../../transport/index.ts';
import { dataDir } from '../../support/skein-command.ts';
import { recordingLog } from '../../support/systems.ts';

it.each([
  ['2.9.10', 'index.db', 'version 2.9.10, which would corrupt'],
  ['2.9.10', '1.idx', 'nats-server exited'],
  ['2.9.22', 'index.db', 'nats-server exited'],
])('nats-server %s, on a stream with the file %s: %s', async (version, file, expected) => {
  const { path, remove } = dataDir();
  onTestFinished(remove);
  const stream = join(path, 'jetstream/jetstream/KEPT/streams/LOG/msgs');
  mkdirSync(stream, { recursive: true });
  writeFileSync(join(stream, file), '');
  const program = join(path, 'nats-server');
  const script = `#!/bin/sh
[ "$1" = --version ] && echo nats-server: v${version} && exit
exit 1`;
  writeFileSync(program, script, { mode: 0o700 });
  const { log } = recordingLog();
  const options = { ...realPorts, processes: realProcesses, program, dataDir: path, log };
  expect((await startNatsServer(options)).error.message).toContain(expected);
});
