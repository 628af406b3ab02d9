/** A node keeps the records of its own turns, so the commands that read them warn while a member is dead. */
import { afterEach, expect, it, vi } from 'vitest';
import { ControlClient } from '../../../api/control/client.ts';
import { traceCommand } from '../../../cli/observe/trace.ts';
import { failuresCommand } from '../../../cli/troubleshoot/failures.ts';
import { success } from '../../../contracts/index.ts';
import { ActorBrowser } from '../../../runtime/queries/actor-browser.ts';
import { world } from '../../support/virtual-world.ts';

const OPTIONS = { data: 'unused', limit: 10 };
const TRACE = 'a'.repeat(32);

afterEach(() => void vi.restoreAllMocks());

/** Answers the commands as a node whose peer `second` has this status. Returns a function that gives their warnings. */
async function clusterWhere(status: string): Promise<() => readonly string[]> {
  const { system, actors } = await world();
  const dead = () => (status === 'dead' ? ['n-b'] : []);
  const browser = new ActorBrowser({ system, virtual: actors, members: () => [], dead });
  const answers = {
    '/v1/status': () => ({ pid: 1 }),
    '/v1/cluster/names': () => [{ node: 'n-b', name: 'second', status }],
    '/v1/actor-queries/failures': (request) => browser.failures(request, request),
    '/v1/queries': () => [],
    '/v1/traces': () => ({ spans: [] }),
    [`/v1/traces/${TRACE}`]: () => [],
  };
  for (const method of ['get', 'post'])
    vi.spyOn(ControlClient.prototype, method).mockImplementation(async (path, body) =>
      success(await answers[path](body)),
    );
  vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  const stderr = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  return () =>
    stderr.mock.calls.map(([text]) => text.trim()).filter((text) => text.startsWith('warning:'));
}

it.each([
  ['dead', [expect.stringMatching(/^warning: second .* so its failed turns are missing$/)]],
  ['alive', []],
])('skein failures warns only of a dead member: %s', async (status, expected) => {
  const warnings = await clusterWhere(status);
  expect(await failuresCommand(OPTIONS)).toBe(0);
  expect(warnings()).toEqual(expected);
});

it.each([
  ['dead', ['warning: second is dead, so its actor turns are missing']],
  ['alive', []],
])('skein trace warns only of a dead member: %s', async (status, expected) => {
  const warnings = await clusterWhere(status);
  expect(await traceCommand(TRACE, OPTIONS)).not.toBe(0);
  expect(warnings()).toEqual(expected);
});
