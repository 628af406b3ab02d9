/** The test runner reports every uncaught error of its own process, so the node runs in another. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { workflowFiles } from '../../support/workflows.ts';

const files = workflowFiles();
afterAll(() => files.remove());

it('survives the errors that a trusted actor and a tool leave behind, but not other errors', () => {
  const workflow = files.make(`await ctx.call('leave', null);
    await ctx.call('fail', null, { retry: { attempts: 1 } });`);
  const program = join(import.meta.dirname, '../../fixtures/stray-errors.ts');
  const { stdout, stderr, status } = spawnSync(process.execPath, [program, workflow], {
    encoding: 'utf8',
    timeout: 110_000,
  });
  expect(stdout, stderr).not.toBe('');
  const { answers, runId } = JSON.parse(stdout);
  expect(answers).toEqual([
    'left',
    'worked',
    'careless threw Error: a; caused by Error: b',
    'careless threw object: [Proxy]',
    'fail threw Error: a; caused by Error: b (called at w1.ts:4:15)',
  ]);
  const lines = stderr
    .split('\n')
    .filter((line) => line.startsWith('{'))
    .map((line) => JSON.parse(line));
  const stray = (text: string) => `unhandled error in background work: Error: ${text}`;
  expect(lines.filter(({ level }) => level === 'error')).toMatchObject([
    { message: stray('rejected by the actor'), skill: 'careless' },
    { message: stray('thrown by the actor'), skill: 'careless' },
    { message: stray('rejected by the tool'), tool: 'leave', run: runId },
    { message: stray('thrown by the tool'), tool: 'leave', run: runId },
  ]);
  expect(lines.find(({ message }) => message === 'a tool threw')).toMatchObject({
    tool: 'fail',
    run: runId,
    stack: expect.stringMatching(/stray-errors\.ts:\d+:\d+/),
  });
  expect(lines.find(({ message }) => message === 'working').fields).toEqual({
    id: '1',
    hostile: '[Unreadable]',
  });
  expect([status, stderr.includes('Error: a bug of the program')]).toEqual([1, true]);
}, 120_000);
