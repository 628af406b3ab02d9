/** The tutorial for chaos engineers, from its first command to its last. */
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { afterAll, expect } from 'vitest';
import { containsLine } from '../../cli/troubleshoot/runbook.ts';
import { runProgram } from '../../host/index.ts';
import { dataDir, root } from '../support/skein-command.ts';
import { until } from '../support/until.ts';
import { withNats } from '../support/with-nats.ts';

const data = dataDir();
const written = readFileSync(join(root, 'docs/tutorials/chaos-test-a-skill.md'), 'utf8');
const over = new AbortController();
afterAll(async () => {
  await shell('npx skein drain n1 > /dev/null; kill -INT $(cat .skein/supervisor.pid)').catch(
    () => 0,
  );
  over.abort();
  data.remove();
});

const shell = (command: string, signal?: AbortSignal) =>
  runProgram({
    file: 'sh',
    args: ['-c', `${command} 2>&1`],
    cwd: data.path,
    timeoutMs: 300_000,
    env: { PATH: `${data.path}:${process.env.PATH}`, NO_COLOR: '1', SKEIN_DATA_DIR: '.skein' },
    ...(signal ? { signal } : {}),
  });

withNats.it(
  'does what it says',
  async () => {
    const launcher = `'${process.execPath}' --disable-warning=ExperimentalWarning '${root}bin/skein.js'`;
    writeFileSync(join(data.path, 'npx'), `#!/bin/sh\nshift\nexec ${launcher} "$@"\n`, {
      mode: 0o755,
    });
    // Something else may have the port of the page.
    const server = createServer().listen(0, 'localhost');
    await once(server, 'listening');
    const page = written.replaceAll('8080', String((server.address() as AddressInfo).port));
    server.close();
    for (const [, named, block = ''] of page.matchAll(/(?:^`(\S+)`:\n\n)?^```\w+\n(.*?)^```$/gms)) {
      const [, file = named] = /^(?:\/\/|#) (\S+)\n/.exec(block) ?? [];
      if (file) {
        mkdirSync(dirname(join(data.path, file)), { recursive: true });
        writeFileSync(join(data.path, file), block);
        continue;
      }
      for (const [, command = '', expected = ''] of block.matchAll(
        /^\$ (.*)\n((?:(?!\$ ).*\n)*)/gm,
      )) {
        if (command.endsWith('&')) {
          void shell(command.slice(0, -1), over.signal);
          if (command.includes('up'))
            await until(
              'the nodes are ready',
              async () => (await shell('npx skein status --wait 2m')).exitCode === 0,
              150_000,
            );
          continue;
        }
        const { output } = await shell(command);
        for (const line of expected.split('\n').filter(Boolean))
          expect(containsLine(output, line), `${command} says ${line}, not:\n${output}`).toBe(true);
      }
    }
  },
  600_000,
);
