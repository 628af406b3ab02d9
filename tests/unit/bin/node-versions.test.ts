import { minVersion } from 'semver';
import { expect, it } from 'vitest';
import { DOWNLOAD_RANGE, loadsLibrary, runsSandboxes } from '../../../bin/node-versions.js';

it.each([
  ['20.20.2', false, false],
  ['22.24.0', false, false],
  ['24.20.0', false, false],
  ['25.9.0', false, false],
  ['26.2.0', true, false],
  ['26.3.0', true, true],
  ['26.15.1', true, true],
  ['27.0.0', true, false],
])('on Node %s the library loads: %s; sandboxes run: %s', (version, library, sandboxes) => {
  expect([loadsLibrary(version), runsSandboxes(version)]).toEqual([library, sandboxes]);
});

it('downloads only a Node that the launcher accepts, so that it cannot restart itself forever', () => {
  expect(runsSandboxes(minVersion(DOWNLOAD_RANGE).version)).toBe(true);
});
