/** Every way to install Skein ends in a working demo, on an old Node and on the newest of each supported major version. */

import { describe, expect, it } from 'vitest';
import { IS_EXHAUSTIVE } from '../support/rounds.ts';
import { artifacts, userMachine } from './user-machine.ts';

const ROUTES = {
  tarball: (machine) => machine.install(artifacts.tarball),
  'git URL': (machine) => machine.install(artifacts.gitUrl),
  'create-skein': (machine) => machine.create(),
};

/**
 * An install takes up to three CPU minutes. By default, the tarball is tried on every version, and each other route
 * on Node 20, where it must also obtain a newer Node. The remaining pairs are listed as skipped.
 */
const isSkipped = (major, route) => !IS_EXHAUSTIVE && major !== 20 && route !== 'tarball';

describe.each([20, 24, 26])('on Node %i', (major) => {
  describe.each(Object.keys(ROUTES))('an install by %s', (route) => {
    const machine = userMachine(major);

    it.skipIf(isSkipped(major, route))('runs the demo with no further step', async () => {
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
