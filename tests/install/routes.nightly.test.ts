/** Every way to install Skein ends in a working demo, on the newest Node 26 and on an old Node, where the launcher obtains Node 26. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { root } from '../support/skein-command.ts';
import { artifacts, machineWithNode } from './machines.ts';

const ROUTES = {
  tarball: (machine) => machine.install(artifacts.tarball),
  'git URL': (machine) => machine.install(artifacts.gitUrl),
  'create-skein': (machine) => machine.create(),
};

describe.each([20, 26])('on Node %i', (major) => {
  describe.each(Object.keys(ROUTES))('an install by %s', (route) => {
    const machine = machineWithNode(major);

    it('runs the demo with no further step', async () => {
      const installed = await ROUTES[route](machine);
      const demo = await machine.run(['npx', 'skein', 'demo', '--once', '--json']);
      expect(JSON.parse(demo.stdout)).toMatchObject({ ok: true });
      expect(demo.stderr).not.toContain('Warning');

      const doctor = await machine.run(['npx', 'skein', 'doctor']);
      const stderr = [installed?.stderr, demo.stderr, doctor.stderr].join('');
      expect(stderr.match(/Downloading node-/g) ?? []).toHaveLength(major === 20 ? 1 : 0);
      expect(doctor.stdout).toContain(major === 20 ? 'Node 26.' : `Node ${machine.node.version}`);
    });
  });
});

describe('with pnpm', () => {
  const { run, write } = machineWithNode(26);

  it('runs the demo and an example after the recipe of the install guide', async () => {
    const guide = readFileSync(join(root, 'docs/guides/install.md'), 'utf8');
    const pnpm = (...args) => run(['npx', '--yes', 'pnpm', ...args]);
    await run(['npm', 'init', '--yes']);
    write('pnpm-workspace.yaml', /^allowBuilds:.*/m.exec(guide)[0]);
    await pnpm('add', artifacts.tarball);
    const demo = await pnpm('exec', 'skein', 'demo', '--once', '--json');
    expect(JSON.parse(demo.stdout)).toMatchObject({ ok: true });
    await pnpm('exec', 'skein', 'examples', 'run', '11');
  });
});
