/** The drills of the production guide and of the files in `deploy/`. They need root. */
import { spawnSync } from 'node:child_process';
import { it } from 'vitest';
import { AN_HOUR, expectDrillToPass, HALF_AN_HOUR } from '../support/drill.ts';
import { withNats } from '../support/with-nats.ts';

const hasNamespaces = spawnSync('unshare', ['--net', 'ip', 'link']).status === 0;
const has = (program: string): boolean =>
  process.getuid?.() === 0 && !spawnSync(program, ['--version']).error;

withNats.it('the drill production passes', HALF_AN_HOUR, async ({ signal, skip }) => {
  skip(!hasNamespaces, 'it needs root and iproute2, for network namespaces');
  await expectDrillToPass('production', signal);
});

it('the drill guest passes', AN_HOUR, async ({ signal, skip }) => {
  const isReady = ['runc', 'debootstrap', 'qemu-system-x86_64'].every(has);
  skip(!isReady, 'it needs root, runc, debootstrap and qemu-system-x86');
  await expectDrillToPass('guest', signal);
});
