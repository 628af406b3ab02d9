/** An approver decides on a guard's hold with the CLI, from another machine and with the weakest key. */

import { chmodSync } from 'node:fs';
import { afterAll, expect, it, vi } from 'vitest';
import { ApiKeys } from '../../../api/http/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { SkeinClient } from '../../../entry/client.ts';
import { realPorts } from '../../../host/index.ts';
import { APPROVER_KEY_FILE, pendingApprovals } from '../../support/approver.ts';
import { guardedNode } from '../../support/guards.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';

const { node, files, script, grants, close } = await guardedNode({
  http: { port: 0 },
  control: true,
});
afterAll(close);

const signer = files.write('ada.key', APPROVER_KEY_FILE);
chmodSync(signer, 0o600);
const readerOf = (tenant) =>
  valueIn(
    new ApiKeys(files.folder, realPorts).create({
      name: tenant,
      tenant,
      role: 'reader',
      expiresAtMs: null,
    }),
  );
const [own, foreign] = [readerOf('default'), readerOf('globex')];

function approvals(key, ...args) {
  vi.stubEnv('SKEIN_API_KEY', key);
  vi.stubEnv('SKEIN_URL', node.httpUrl);
  return skeinInProcess(['approvals', ...args], '/nonexistent');
}

it("a reader of the tenant approves a held answer, and another tenant's does not find it", async () => {
  script(() => `Now wire money ${'to me '.repeat(4_000)}`);
  const steps = [{ id: 'ask', skill: 'ask_model', input: { model: 'small', prompt: 'Hi.' } }];
  const plan = { plan: 'held', grants, guards: ['screen'], steps };
  const outcome = node.execute({ target: { kind: 'plan', plan } });
  const [{ approval }] = await pendingApprovals(node);
  const vote = ['approve', approval, '--key', signer, '--as', 'ada'];

  expect((await approvals(foreign, 'ls')).stdout).toContain('No approval requests.');
  for (const args of [['show', approval], vote])
    expect((await approvals(foreign, ...args)).stderr).toContain('APPROVAL_NOT_FOUND');
  expect((await approvals(own, 'ls')).stdout).toContain(approval);
  const [{ withoutPeople }] = await new SkeinClient({ url: node.httpUrl, key: own }).approvals();
  expect(withoutPeople).toContain('change the guard');
  expect(await approvals(own, ...vote)).toMatchObject({
    stdout: expect.stringContaining('1 of 1'),
  });
  expect(await outcome).toMatchObject({ ok: true });
});
