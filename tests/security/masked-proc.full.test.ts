/** In a container that masks parts of `/proc`, the kernel refuses to mount another. Hosts still get a network of their own. */
import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { root } from '../support/skein-command.ts';

const MASK =
  'mount --bind /dev/null /proc/uptime && exec unshare --map-user=1000 --map-group=1000 "$@"';
const masked = (...command) =>
  spawnSync('unshare', ['--map-root-user', '--mount', 'sh', '-c', MASK, 'sh', ...command], {
    cwd: root,
    encoding: 'utf8',
  });

const PROGRAM = `
import { startNode } from './entry/start.ts';
const { value: node } = await startNode({ dataDir: 'memory', threads: 1, control: false, log: { level: 'silent' } });
const target = { kind: 'code', source: 'return 6 * 7', tools: [] };
const { ok } = await node.execute({ target });
console.log(JSON.stringify({ ok, ...(await node.status()).sandboxes[0].level }));
await node.close();`;

test.skipIf(masked('true').status !== 0)(
  'a node with a masked /proc runs code in namespaces without mounts',
  () => {
    const { stdout, stderr } = masked(
      process.execPath,
      '--conditions=skein-source',
      '--input-type=module',
      '-e',
      PROGRAM,
    );
    expect(stdout, stderr).not.toBe('');
    expect(JSON.parse(stdout)).toMatchObject({
      ok: true,
      enclosure: 'unshare',
      namespaces: ['net', 'pid', 'ipc', 'uts', 'user'],
    });
  },
  180_000,
);
