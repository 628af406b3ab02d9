/** What the CLI and the console show of guards. `SKEIN_SCREENSHOTS` names a folder for a picture. */
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { ApiKeys } from '../../../api/http/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import { guardedNode } from '../../support/guards.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { until } from '../../support/until.ts';
import { openBrowser, openTab, withChromium } from '../../support/with-chromium.ts';

const { node, files, script, grants, close } = await guardedNode({
  http: { port: 0 },
  control: true,
});
afterAll(close);
const cli = (...args) => skeinInProcess(args, files.folder);

script(({ before }) => (before ? 'Done.' : { calls: [{ tool: 'read_page', input: {} }] }));
const steps = [
  {
    id: 'agent',
    skill: 'ask_model',
    input: { model: 'small', prompt: 'Sum up.' },
    tools: ['read_page'],
  },
];
const plan = files.write(
  'agent.json',
  JSON.stringify({ plan: 'agent', grants, guards: ['screen'], steps }),
);
const ran = await cli('run', plan, '--yes');
const [{ runId }] = valueIn(await node.query({ kind: 'runs', limit: 1 }));
const BLOCKED = 'blocked a result of read_page: injection';

it('the CLI shows a decision during the run, in its report and in the audit log', async () => {
  expect(ran.stderr).toContain(`agent[2]: guard screen ${BLOCKED}`);
  expect((await cli('runs', 'show', runId)).stdout).toContain(`screen in agent ${BLOCKED}`);
  await until('the audit log lists it', async () =>
    (await cli('audit')).stdout.includes(
      'guard.check on Guard screen: block (result of read_page)',
    ),
  );
});

withChromium('the console', () => {
  it('shows it on the page of the run', async () => {
    const fields = { name: 'ops', tenant: 'default', role: 'operator', expiresAtMs: null };
    const key = valueIn(new ApiKeys(files.folder, realPorts).create(fields));
    await using stack = new AsyncDisposableStack();
    const browser = stack.adopt(await openBrowser(), (each) => each.close());
    const page = await browser.newPage({ viewport: { width: 1_100, height: 700 } });
    await page.goto(`${node.httpUrl}/#key=${key}`);
    await openTab(page, 'Runs');
    await page.goto(`${node.httpUrl}/#/runs/${runId}`);
    expect(await page.getByText('Guard screen').textContent()).toBe(
      `Guard screen in agent ${BLOCKED}`,
    );
    const folder = process.env.SKEIN_SCREENSHOTS;
    if (folder) await page.screenshot({ path: join(folder, 'console-guards.png') });
  });
});
