/** The options of `connect` that an embedded node applies, or warns about. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { connect } from '../../../entry/app.ts';
import { workflowFiles } from '../../support/workflows.ts';

it('passes what a tool throws to the newest onError, and warns about options without an effect', async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'skein-embedded-'));
  const files = workflowFiles();
  onTestFinished(() => {
    files.remove();
    rmSync(dataDir, { recursive: true, force: true });
  });
  files.make('return ctx.call(input);', { name: 'caller' });
  const down = new Error('the provider is down');
  const tools = {
    throws() {
      throw down;
    },
    rejects: () => Promise.reject(down),
    works: () => 'sent',
  };
  const node = { threads: 1, log: { level: 'silent', format: 'json' } } as const;
  const [first, second]: Error[][] = [[], []];
  const onError = (error: Error) => void first.push(error);
  await using app = await connect({ dataDir, node, tools, workflows: files.folder, onError });
  expect(await (await app.start('caller', 'works')).result()).toBe('sent');
  for (const tool of ['throws', 'rejects'])
    await expect((await app.start('caller', tool)).result()).rejects.toThrow(down.message);
  expect(first.map(({ message, cause }) => [message.replace(/run-\w+/, 'ID'), cause])).toEqual([
    ['the tool throws threw in attempt 1 of ID', down],
    ['the tool rejects threw in attempt 1 of ID', down],
  ]);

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
    expect.stringContaining('the option concurrency has no effect'),
    expect.stringContaining('the option node.threads has no effect'),
    expect.stringContaining('the tool throws threw'),
  ]);
});
