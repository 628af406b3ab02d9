/** A removal or a yank says what it means for existing work. */
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { encodePackage, signPackage } from '../../../skills/index.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { signerKey, signerLine, signersFile, unsignedPackage } from '../../support/packages.ts';
import { workflowNode } from '../../support/workflows.ts';
import { folderWith, removeFolders } from './shop.ts';
import { type TallyVersion, tallyFile } from './tally.ts';

const ann = signerKey(1);
let dataDir: string;
let node: SkeinNode;

async function skein(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await skeinInProcess(args, dataDir);
  expect(code, stderr).toBe(0);
  return stdout.replace(/\s+/g, ' ');
}

const packageOf = async (kind: string, version: TallyVersion) =>
  valueIn(await node.describe(tallyFile(kind, version)));

/** Leaves one actor in each of two tenants on the second version. */
async function migrate(kind: string, second: TallyVersion): Promise<void> {
  for (const version of ['first', second] as const)
    valueIn(await node.register(await packageOf(kind, version)));
  for (const tenant of ['default', 'acme'])
    valueIn(await node.actors.ask({ skill: kind, key: 'a', type: 'add', tenant }));
}

vi.setConfig({ testTimeout: 60_000 });
beforeAll(async () => {
  dataDir = folderWith({ 'trusted-signers.yaml': signersFile(signerLine('ann', ann)) });
  node = await workflowNode({ dataDir, control: true, http: { port: 0 } });
}, 60_000);
afterAll(async () => {
  await node.close();
  removeFolders();
});

test('a removal counts the actors of all tenants that stay on the removed code, and then those without code', async () => {
  await migrate('stays', 'oneWay');
  await node.actors.ask({ skill: 'stays', key: 'a', type: 'arm', payload: 3_600_000 });
  const first = await skein('skills', 'remove', 'stays@0.2.0');
  expect(first).toContain(
    'warning: 2 stays actors at state version 2 cannot migrate back to 1. They stay on stays@0.2.0 (removed).',
  );
  expect(first).toContain('stays.ring is removed, and has 1 pending reminder');
  const last = JSON.parse(await skein('skills', 'remove', 'stays@0.1.0', '--json'));
  expect(last.impact).toMatchObject([
    { kind: 'actor', name: 'stays', count: 2 },
    { kind: 'reminder', name: 'stays.ring', severity: 'error', count: 1 },
  ]);
});

test('a removal reports nothing if the actors can migrate back, and a down migration that fails', async () => {
  await migrate('returns', 'reversible');
  const onImpact = vi.fn();
  expect(valueIn(await node.remove('returns', '0.2.0', { onImpact }))).toBeUndefined();
  await migrate('fails', 'brokenWayBack');
  const finding = { kind: 'migration', count: 1, message: expect.stringContaining('a bug') };
  valueIn(await node.remove('fails', '0.2.0', { onImpact }));
  expect(onImpact.mock.calls).toMatchObject([[[]], [[finding, finding]]]);
});

test('a yank reports the calls that no version can serve', async () => {
  for (const version of ['first', 'renamed'] as const) {
    const skill = await packageOf('sum', version);
    const signed = signPackage({ ...unsignedPackage('sum', '0.1.0'), skill }, ann);
    valueIn(await node.publish(Buffer.from(encodePackage(signed)).toString()));
  }
  valueIn(await node.actors.ask({ skill: 'sum', key: 'a', type: 'put' }));
  expect(await skein('skills', 'yank', 'sum@0.2.0')).toContain(
    'error: 1 sum actor at state version 2 cannot migrate back to 1. No version can serve their calls of add.',
  );
});
