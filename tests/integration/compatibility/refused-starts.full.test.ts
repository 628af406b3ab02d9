/** A start that is refused leaves the data to the previous release. */
import { once } from 'node:events';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { DATA_FORMAT, valueIn } from '../../../contracts/index.ts';
import { markedFormat, writeMarker } from '../../../data-directory/index.ts';
import { realPorts } from '../../../host/index.ts';
import { openSqliteJournal } from '../../../store/index.ts';
import { workflowFiles, workflowNode } from '../../support/workflows.ts';

async function formatsIn(dataDir: string, stream: string) {
  const journal = valueIn(
    await openSqliteJournal({ ...realPorts, file: join(dataDir, 'journal.db') }),
  );
  const events = valueIn(await journal.read(stream).finally(journal.close));
  return [...new Set(events.map(({ format }) => format))];
}

it.for([3, 4])('format %i stays until a start succeeds', { timeout: 120_000 }, async (format) => {
  const { folder: dataDir, write, remove } = workflowFiles();
  onTestFinished(remove);
  writeMarker(dataDir, { format });
  write('policy.cedar', 'permit (principal, action, resource);');
  const taken = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void taken.close());
  await once(taken, 'listening');
  const { port } = taken.address();

  for (const [code, options] of [
    ['PORT_UNAVAILABLE', { control: true, http: { port } }],
    ['PORT_UNAVAILABLE', { metrics: { host: '127.0.0.1', port } }],
    [expect.stringMatching(/^SKILL_/), { skillFolders: [write('broken.ts', 'export default (')] }],
  ]) {
    await expect(workflowNode({ dataDir, ...options })).rejects.toMatchObject({ code });
    expect(markedFormat(dataDir)).toBe(format);
  }
  expect(await formatsIn(dataDir, 'audit')).toEqual([format]);

  const node = await workflowNode({ dataDir });
  const { runId } = await node.execute({
    target: { kind: 'skill', skill: 'hello' },
    input: { name: 'Ada' },
  });
  await node.close();
  expect(markedFormat(dataDir)).toBe(DATA_FORMAT);
  expect(await formatsIn(dataDir, `run/${runId}`)).toEqual([DATA_FORMAT]);
});
