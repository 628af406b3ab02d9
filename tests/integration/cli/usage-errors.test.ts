/**
 * Usage errors and completion, tested in process. `e2e/command.test.ts` checks the exit code of a
 * real process.
 */
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { dataDir } from '../../support/skein-command.ts';

const data = dataDir();
afterAll(data.remove);
const run = (args: readonly string[]) => skeinInProcess(args, data.path);

describe('usage errors', () => {
  it.each([
    [['rnu', 'x'], 2, /Did you mean run\?/],
    [['run'], 2, /missing required argument/],
    [['run', 'no-such.yaml'], 2, /FILE_UNREADABLE/],
    [['run', 'helo'], 2, /did you mean hello\?/],
    [['run', 'hello', '--input', '{'], 2, /ARGUMENT_INVALID/],
    [['up', '--threads', '99'], 2, /whole number from 1 to 16/],
    [['node', '--name', 'x'], 2, /Did you mean .*--node-name/],
    [['node', '--nat', 'x'], 2, /Did you mean --nats\?/],
    [['members', '--nats', 'nats://u:pw@127.0.0.1:99999'], 2, /--nats: found an invalid URL \(not/],
    [['trace', 'xyz'], 2, /32 hex characters/],
    [
      ['skills', 'remove', 'a@1.0.0', '--data', 'no/such'],
      3,
      /no node has ever run there; pass your data directory with --data DIR/,
    ],
    [['run', 'hello', '--input', '{"name":"x"}', '--data', '/proc/none'], 1, /FILE_UNWRITABLE/],
    [['status'], 3, /NODE_UNREACHABLE/],
  ])('%j exits with %i and explains why', async (args, expected, message) => {
    const { code, stderr, stdout } = await run(args as string[]);
    expect(code).toBe(expected);
    expect(stderr).toMatch(message as RegExp);
    expect(stdout).toBe('');
  });
});

it('a usage error is printed as JSON with --json', async () => {
  const { code, stdout } = await run(['rnu', '--json']);
  expect({ code, ...JSON.parse(stdout) }).toMatchObject({
    code: 2,
    error: { code: 'ARGUMENT_INVALID' },
  });
});

it.each([
  [['skills', 'pu'], 'publish'],
  [['up', '--sandbox-level', ''], 'strict'],
  [['drain', ''], 'n1'],
])('Tab after %j offers %s', async (words, offered) => {
  mkdirSync(join(data.path, 'nodes/n1'), { recursive: true });
  const { stdout } = await run(['complete', '--', ...words]);
  rmSync(join(data.path, 'nodes'), { recursive: true });
  expect(stdout.split('\n').map((line) => line.split('\t')[0])).toContain(offered);
});
