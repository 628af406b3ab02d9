/** The options of `connect` that an embedded node applies, or warns about. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { connect } from '../../../entry/app.ts';
import { workflowFiles } from '../../support/workflows.ts';

it('limits the calls of all tools to concurrency, passes what a tool throws to the newest onError, and warns about options without an effect', async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'skein-embedded-'));
  const files = workflowFiles();
  onTestFinished(() => {
    files.remove();
    rmSync(dataDir, { recursive: true, force: true });
  });
  files.make('return ctx.call(input);', { name: 'caller' });
  const down = new Error('the provider is down');
  const [held, executing] = [Promise.withResolvers<void>(), { now: 0, most: 0 }];
  const hold = async () => {
    executing.most = Math.max(executing.most, ++executing.now);
    await held.promise;
    executing.now--;
  };
  const tools = {
    first: hold,
    second: { run: hold, concurrency: { limit: 5 } },
    throws() {
      throw down;
    },
    rejects: () => Promise.reject(down),
    works: () => 'sent',
  };
  const node = { threads: 1, log: { level: 'silent', format: 'json' } } as const;
  const [first, second]: Error[][] = [[], []];
  const onError = (error: Error) => void first.push(error);
  await using app = await connect({
    dataDir,
    node,
    tools,
    concurrency: 2,
    workflows: files.folder,
    onError,
  });
  const runs = await Promise.all(
    ['first', 'second', 'first', 'second'].map((tool) => app.start('caller', tool)),
  );
  const waiting = async () => {
    const statuses = await Promise.all(runs.map((run) => run.status()));
    return statuses.filter(({ waitsFor }) =>
      waitsFor.some(({ reason }) => reason === 'concurrency'),
    );
  };
  try {
    await expect
      .poll(async () => executing.now + (await waiting()).length, { timeout: 20_000 })
      .toBe(4);
  } finally {
    // The node does not stop while a tool executes.
    held.resolve();
  }
  await Promise.all(runs.map((run) => run.result()));
  expect(executing.most).toBe(2);

  expect(await (await app.start('caller', 'works')).result()).toBe('sent');
  for (const tool of ['throws', 'rejects'])
    await expect((await app.start('caller', tool)).result()).rejects.toThrow(down.message);
  expect(first.map(({ message, cause }) => [message.replace(/run-\w+/, 'ID'), cause])).toEqual([
    ['the tool throws threw in attempt 1 of ID', down],
    ['the tool rejects threw in attempt 1 of ID', down],
  ]);
  expect(first[0]).toMatchObject({
    tenant: 'default',
    runId: expect.stringMatching(/^run-/),
    tool: 'throws',
    attempt: 1,
  });

  await using _reloaded = await connect({
    dataDir,
    tools,
    concurrency: 2,
    node: { ...structuredClone(node), threads: 2 },
    onError: (error) => {
      second.push(error);
    },
  });
  await expect((await app.start('caller', 'throws')).result()).rejects.toThrow(down.message);
  expect(first).toHaveLength(2);
  expect(second.map(({ message }) => message)).toEqual([
    expect.stringContaining('the option node.threads has no effect'),
    expect.stringContaining('the tool throws threw'),
  ]);
});
