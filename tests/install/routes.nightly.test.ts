/** Every way to install Skein ends in a working demo, on an old Node and on the newest of each supported major version. */

import { describe, expect, it } from 'vitest';
import { artifacts, machineWithNode } from './machines.ts';

const ROUTES = {
  tarball: (machine) => machine.install(artifacts.tarball),
  'git URL': (machine) => machine.install(artifacts.gitUrl),
  'create-skein': (machine) => machine.create(),
};

describe.each([20, 24, 26])('on Node %i', (major) => {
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
