/**
 * The web console in a real browser: debugging, approvals, roles, and escaping of text from skills.
 */

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { ApiKeys, type HttpServer, startHttpServer } from '../../../api/http/index.ts';
import { startControlServer } from '../../../api/index.ts';
import { connect } from '../../../entry/app.ts';
import { SkeinClient } from '../../../entry/client.ts';
import { startNode } from '../../../entry/start.ts';
import { loadHttpExtensions } from '../../../features/index.ts';
import { realPorts } from '../../../host/index.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { loadSkillPackage, makeSignerKey } from '../../../skills/index.ts';
import { keyText } from '../../../transport/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';
import { until } from '../../support/until.ts';
import { openBrowser, openTab, withChromium } from '../../support/with-chromium.ts';
import { workflowFiles } from '../../support/workflows.ts';

const dataDir = mkdtempSync(join(tmpdir(), 'skein-console-'));
const keys = new ApiKeys(dataDir, realPorts);
const keyOf = (role: 'reader' | 'runner' | 'operator') =>
  valueIn(keys.create({ name: role, tenant: 'ada', role, expiresAtMs: null }));
const [key, reader] = [keyOf('runner'), keyOf('reader')];
let node: SkeinNode;
let control: Awaited<ReturnType<typeof startControlServer>>;
let server: HttpServer;
let client: SkeinClient;
let browser: Browser;

withChromium('the console', () => {
  beforeAll(async () => {
    const person = valueIn(await makeSignerKey(join(dataDir, 'bob.key'), realPorts.random));
    const approver = `{ name: bob, publicKey: ${keyText(person.publicKey)} }`;
    writeFileSync(join(dataDir, 'approvers.yaml'), `approvers: [${approver}]\n`);
    const policyFile = join(dataDir, 'policy.cedar');
    writeFileSync(
      policyFile,
      `permit (principal, action in [Action::"run", Action::"log", Action::"tool.call"], resource);
       @risk("medium") permit (principal, action == Action::"notify.send", resource);`,
    );
    const effects = { notify: { ops: { log: true } } } as const;
    node = valueIn(await startNode({ dataDir, policyFile, threads: 1, effects }));
    control = await startControlServer(node, dataDir);
    const place = { dataDir, host: '127.0.0.1', port: 0 };
    server = valueIn(
      await startHttpServer({
        ...place,
        keys,
        ports: realPorts,
        version: '1',
        extensions: await loadHttpExtensions(),
      }),
    );
    client = new SkeinClient({ url: server.url, key });
    browser = await openBrowser();
  });
  afterAll(async () => {
    await browser.close();
    await server.close();
    await valueIn(control).close();
    await node.close();
    rmSync(dataDir, { recursive: true, force: true });
  });

  /** Opens a logged-in page and collects the browser's errors. */
  async function open(by = key, path = ''): Promise<{ page: Page; complaints: string[] }> {
    const page = await (await browser.newContext()).newPage();
    const browserErrors: string[] = [];
    page.on('pageerror', ({ message }) => browserErrors.push(message));
    page.on(
      'console',
      (message) => message.type() === 'error' && browserErrors.push(message.text()),
    );
    await page.goto(`${server.url}/#key=${by}`);
    await page.getByText('of ada').waitFor();
    if (path) await page.goto(`${server.url}/${path}`);
    return { page, complaints: browserErrors };
  }

  it('leads from the run list to the cause of a failure, and reruns with another input', async () => {
    const steps = [
      { id: 'first', skill: 'hello', input: { name: 'Ada' } },
      { id: 'greet', skill: 'hello', input: { name: '${input.who}' }, needs: ['first'] },
    ];
    const failed = await client.run(
      { plan: { plan: 'greetings', steps }, input: { who: '' } },
      { waitMs: 60_000 },
    );
    expect(failed.state).toBe('failed');
    const { page, complaints: browserErrors } = await open();
    expect(page.url()).not.toContain(key);
    await openTab(page, 'Runs');
    await page.getByRole('button', { name: 'failed' }).click();
    await page.getByRole('link', { name: /greetings/ }).click();
    await page.locator('.detail').getByText('Input', { exact: true }).waitFor();
    await page.getByText('"name": ""').waitFor();
    await page.getByRole('button', { name: 'Rerun from a step' }).click();
    await page.getByLabel(/^Input/).fill('{"who": "Bob"}');
    await page.getByRole('button', { name: 'Rerun', exact: true }).click();
    await page.getByRole('heading', { name: 'Output' }).waitFor();
    await page.getByText('Hello, Bob!').first().waitFor();
    await page.goBack();
    await page.goBack();
    await page.locator('[aria-pressed=true]', { hasText: 'failed' }).waitFor();
    await page.getByLabel('Workflow, ID or error code').fill('reetin');
    await page
      .getByRole('link', { name: /greetings/ })
      .first()
      .waitFor();
    const other = await page.context().newPage();
    await other.goto(server.url);
    await other.getByText('of ada').waitFor();
    await page.getByRole('button', { name: 'Log out' }).click();
    await other.getByLabel(/^API key/).waitFor();
    expect(browserErrors).toEqual([]);
  });

  it('sends a signal with a value, and the run resumes with it', async () => {
    const steps = [
      { id: 'name', skill: 'signal', input: { name: 'visitor' } },
      { id: 'greet', skill: 'hello', input: { name: '${steps.name}' } },
    ];
    const { id } = await client.run({ plan: { plan: 'visits', steps } });
    const waitsFor = { kind: 'signal', name: 'visitor', until: null };
    for await (const event of client.events(id)) {
      if (event.type !== 'step.paused') continue;
      expect(event).toMatchObject({ step: 'name', waitsFor });
      break;
    }
    expect(await client.get(id)).toMatchObject({ waitsFor: [waitsFor] });
    const { page, complaints: browserErrors } = await open(key, `#/runs/${id}`);
    await page.getByRole('button', { name: 'Send visitor' }).click();
    await page.getByLabel('Value of visitor').fill('Eve');
    await page.getByRole('button', { name: 'Send visitor' }).click();
    await page.getByText('The value is not valid JSON').waitFor();
    await page.getByLabel('Value of visitor').fill('"Eve"');
    await page.getByRole('button', { name: 'Send visitor' }).click();
    await page.getByText('Hello, Eve!').first().waitFor();
    await page.getByText('waiting for the signal visitor, in step name').waitFor();
    await page.getByRole('link', { name: 'View trace' }).click();
    await page.getByRole('button', { name: 'waiting for the signal visitor' }).click();
    await page.locator('[aria-pressed=true]', { hasText: 'waited for the signal' }).waitFor();
    // A customer's key is not offered the internal spans.
    const { page: operators } = await open(keyOf('operator'), new URL(page.url()).hash);
    await operators.getByText('Include actor messages').click();
    await operators.getByRole('cell', { name: 'mailbox wait' }).waitFor();
    expect(browserErrors).toEqual([]);
  });

  it('lets an approver approve exactly the action shown, with a key that stays in the browser', async () => {
    const note = { channel: 'ops', subject: 'Ship order 17?', text: 'Two parcels.' };
    const { id } = await client.run({ skill: 'notify', input: note });
    const { page, complaints: browserErrors } = await open(key, '#/waiting');
    await page.getByText('Ship order 17?').waitFor();
    await page.getByLabel('your name').fill('bob');
    const approve = page.getByRole('button', { name: 'Approve once' });
    expect(await approve.isDisabled()).toBe(true);
    await page.getByLabel('your key file').setInputFiles(join(dataDir, 'approvers.yaml'));
    await approve.click();
    await page.getByText('key: expected the contents of a key file').waitFor();
    await page.getByRole('button', { name: 'Always allow' }).click();
    await page.getByText('resource == Channel::"ops"').waitFor();
    await page.getByLabel('your key file').setInputFiles(join(dataDir, 'bob.key'));
    await approve.click();
    await client.output(id);
    await page.getByText('1 decided or expired').click();
    await page.getByRole('link', { name: 'notify' }).click();
    await page.getByText('succeeded').first().waitFor();
    expect(browserErrors).toEqual([]);
  });

  it('renders text from skills as plain text, and shows a reader no actions', async () => {
    const evil = '<img src=x onerror="window.hit=1"><script>window.hit=1</script>';
    const plan = { plan: evil, steps: [{ id: 'say', skill: 'hello', input: { name: evil } }] };
    const { id } = await client.run({ plan }, { waitMs: 60_000 });
    const { page, complaints: browserErrors } = await open(reader, `#/runs/${id}`);
    await page.getByRole('button', { name: /say/ }).click();
    await page.getByText('Hello, <img src=x').first().waitFor();
    await page.getByRole('heading', { name: evil }).waitFor();
    expect(await page.evaluate('window.hit')).toBeUndefined();
    expect(await page.getByRole('button', { name: 'Rerun from a step' }).count()).toBe(0);
    expect(browserErrors).toEqual([]);
  });

  it('forecasts a plan while the author types, and runs it', async () => {
    const { page, complaints: browserErrors } = await open(key, '#/plans');
    const write = (text: string) => page.getByLabel('Plan (YAML or JSON)').fill(text);
    await write('plan: p\nsteps:\n  - { id: a, skill: helo, input: { name: "${input.name}" } }\n');
    await page.getByText('did you mean hello?').waitFor();
    const note = '{ channel: ops, subject: Hi, text: "" }';
    const greet = '{ id: greet, skill: hello, input: { name: "${input.name}" } }';
    await write(
      `plan: p\nsteps:\n  - ${greet}\n  - { id: tell, skill: notify, input: ${note}, needs: [greet] }\n`,
    );
    await page.getByText('needs approval').waitFor();
    await write(`plan: p\nsteps:\n  - ${greet}\n`);
    await page.getByText('Its skills need no capabilities').waitFor();
    await page.getByRole('button', { name: 'Run', exact: true }).dblclick();
    await page.getByText('Hello, Ada!').first().waitFor();
    expect((await client.list({ plan: 'p' })).runs).toHaveLength(1);
    // The rejected requests were forecasts of the unfinished plan.
    expect(browserErrors.filter((each) => !each.includes('400') && !each.includes('404'))).toEqual(
      [],
    );
  });

  it('lets an operator halt and release all work from any page', async () => {
    const { page, complaints: browserErrors } = await open(keyOf('operator'), '#/skills');
    await page.getByRole('button', { name: /^Try hello/ }).click();
    await page.getByLabel('name').fill('Ada');
    await page.getByRole('button', { name: 'Run', exact: true }).click();
    await page.getByText('Hello, Ada!').first().waitFor();
    await page.getByRole('button', { name: 'halt' }).click();
    await page.getByLabel('Reason for the halt').fill('a drill');
    await page.getByRole('button', { name: 'Halt all nodes' }).click();
    await page.getByText('All work is halted').waitFor();
    expect(
      (await client.run({ skill: 'hello', input: { name: 'x' } }).catch(String)).toString(),
    ).toContain('HALTED');
    await page.getByRole('button', { name: 'release' }).click();
    await page.getByText('All work is halted').waitFor({ state: 'detached' });
    await client.run({ skill: 'hello', input: { name: 'x' } });
    expect(browserErrors).toEqual([]);
    await expect(client.nodes()).rejects.toThrow('ROLE_MISSING');
  });

  it('shows an operator which tools are delayed, failing or paused, and pauses and resumes one', async () => {
    const serves = { tools: ['*'], tenants: ['ada'] };
    const fields = { name: 'app', tenant: 'ada', role: 'runner', expiresAtMs: null } as const;
    const tools = {
      mail: {
        run: () => 'sent',
        rateLimit: { limit: 5, per: '1s' },
        concurrency: { limit: 1, key: 'to' },
      },
      search: () => Promise.reject(Object.assign(new Error('busy'), { retryAfterMs: 300_000 })),
      lab: { effects: 'idempotent', run: () => Promise.reject(new Error('down')) },
    } as const;
    const files = workflowFiles();
    files.make('return ctx.call(input.tool, input.at, input.options);', { name: 'caller' });
    const appKey = valueIn(keys.create({ ...fields, serves }));
    const app = await connect({
      url: server.url,
      key: appKey,
      name: 'vet',
      workflows: files.folder,
      tools,
    });
    const retried = { retry: { attempts: 100 } };
    const failing = await Promise.all(
      Array.from({ length: 12 }, (_, at) =>
        app.start('caller', { tool: 'lab', at, options: retried }),
      ),
    );
    onTestFinished(async () => {
      await Promise.all(failing.map((run) => run.cancel()));
      await app.close();
      files.remove();
    });
    await app.start('caller', { tool: 'search', at: 0, options: {} });
    const { page, complaints } = await open(keyOf('operator'), '#/workflows');
    const rowOf = (name: string) =>
      page.getByRole('table', { name: 'tools' }).getByRole('row', { name });
    await rowOf('search').getByText('delayed').waitFor();
    await rowOf('lab').getByText('failing').waitFor();
    await page.getByRole('button', { name: 'Pause mail' }).click();
    await rowOf('mail').getByText('paused').waitFor();
    const held = await app.start('caller', { tool: 'mail', at: 0, options: {} });
    await rowOf('mail').getByRole('cell', { name: '1', exact: true }).waitFor();
    await page.getByRole('button', { name: 'Resume mail' }).click();
    expect(await held.result()).toBe('sent');
    await rowOf('mail').getByText('active').waitFor();
    const runner = await open(key, '#/workflows');
    await runner.page.getByRole('table', { name: 'replicas' }).waitFor();
    expect(await runner.page.getByRole('table', { name: 'tools' }).count()).toBe(0);
    expect([...complaints, ...runner.complaints]).toEqual([]);
  });

  it("shows a skill's promotions with their scores, newest first", async () => {
    let parent: string | null = null;
    const score = { evaluator: 'e', examples: 8, correct: 8, correctBefore: 4, replicas: 3 };
    for (const [folder, more] of [
      ['original', { why: 'the first' }],
      ['candidates/strip-accents', { why: 'it fixes 4 examples', evaluation: score }],
    ] as const) {
      const skill = valueIn(await loadSkillPackage(`examples/evolution/${folder}`));
      valueIn(await node.register(skill));
      const { manifest, contentHash } = skill;
      const version = { name: manifest.name, version: manifest.version, contentHash };
      parent = valueIn(node.promote({ ...version, by: 'ada', parent, receipts: {}, ...more })).hash;
    }
    const { page, complaints: browserErrors } = await open(reader, '#/skills');
    await page.getByText('Promotions', { exact: true }).click();
    await page.getByRole('cell', { name: 'the first' }).waitFor();
    expect(await page.locator('tbody tr').allInnerTexts()).toEqual([
      expect.stringMatching(/^1\.1\.0\s.*8 of 8, up from 4\sit fixes 4 examples$/),
      expect.stringMatching(/^1\.0\.0\s.*the first$/),
    ]);
    expect(browserErrors).toEqual([]);
  });

  it('sends messages to a skill actor and shows its replies', async () => {
    const basket = valueIn(await loadSkillPackage('examples/skills/basket'));
    valueIn(await node.register(basket));
    const { page, complaints: browserErrors } = await open(key, '#/skills');
    await page.getByText('Message an actor').click();
    await page.getByLabel('Actor key').fill('ada');
    await page.getByLabel(/^Message/).selectOption('add');
    await page.getByLabel('payload').fill('{"item": "tea", "count": 2}');
    await page.getByRole('button', { name: 'Send' }).click();
    await page.locator('output', { hasText: '2' }).waitFor();
    await page.getByText('active: ada').waitFor();
    await page.getByLabel(/^Message/).selectOption('list');
    await page.getByLabel('payload').fill('');
    await page.getByRole('button', { name: 'Send' }).click();
    await page.getByText('"tea": 2').waitFor();
    expect(browserErrors).toEqual([]);
  });

  it('leads from the actor types through a search to the state and reminders of an actor', async () => {
    valueIn(await node.register(valueIn(await loadSkillPackage('examples/skills/basket'))));
    const odd = 'team/50% <b>ü';
    const numbered = Array.from({ length: 51 }, (_, at) => `n${100 + at}`);
    for (const name of [odd, ...numbered])
      await client.ask('basket', name, 'add', { item: 'cocoa', count: 3 });
    const { page, complaints: browserErrors } = await open(reader);
    await openTab(page, 'Actors');
    await page.getByRole('columnheader', { name: 'Overloaded actor' }).waitFor();
    expect(await page.getByRole('columnheader', { name: 'Turns', exact: true }).count()).toBe(0);
    await page.getByRole('link', { name: 'basket' }).click();
    await page.getByRole('button', { name: 'Next page' }).click();
    await page.getByRole('link', { name: 'n150' }).waitFor();
    await page.getByRole('button', { name: 'Previous page' }).click();
    await page.getByRole('link', { name: 'n100' }).waitFor();
    await page.getByLabel('Key prefix').fill('team/');
    await page.getByRole('link', { name: odd }).click();
    await page.getByText('"cocoa": 3').waitFor();
    await page.reload();
    await page.getByRole('heading', { name: odd }).waitFor();
    await page.getByRole('listitem').filter({ hasText: 'forget due in 7 d' }).waitFor();
    await page.goBack();
    await page.getByRole('link', { name: odd }).waitFor();
    expect(await page.getByLabel('Key prefix').inputValue()).toBe('team/');
    expect(browserErrors).toEqual([]);
    const { page: operators } = await open(keyOf('operator'), '#/actors');
    await operators.getByRole('columnheader', { name: 'Longest queue' }).waitFor();
  });

  it("shows a node's internals and resends a dead letter", async () => {
    const nobody = valueIn(node.system.refAt(`skein://${node.id}/main/root/nobody`));
    node.system.tell(nobody, 'hello', null);
    const { page, complaints: browserErrors } = await open(keyOf('operator'), '#/nodes');
    await page.getByRole('link', { name: node.id, exact: true }).click();
    await page.getByText('% CPU').first().waitFor();
    await page.getByText('hello to main/root/nobody').waitFor();
    // The node may have other dead letters too.
    const letter = node.deadLetters().find(({ to }) => to.includes('root/nobody'));
    expect(letter).toBeDefined();
    const letterToNobody = page.getByRole('listitem').filter({ hasText: 'root/nobody' });
    await letterToNobody.getByRole('button', { name: 'Resend' }).click();
    await until('the dead letter has been resent', async () =>
      node.deadLetters().every(({ id }) => id !== letter?.id),
    );
    // The address still has no actor, so the message becomes a dead letter again.
    await page.getByText('hello to main/root/nobody').waitFor();
    expect(browserErrors).toEqual([]);
  });

  it('lets a chaos engineer start an experiment, see it, and stop it from any page', async () => {
    const { page, complaints: browserErrors } = await open(keyOf('operator'), '#/chaos');
    await page.getByLabel('Fault plan').selectOption('disk-slow');
    await page.getByLabel('Duration in seconds').fill('600');
    await page.getByLabel('Runs per second').fill('0');
    await page.getByRole('listitem').filter({ hasText: 'disk-slow' }).waitFor();
    await page.getByRole('button', { name: 'Start experiment' }).click();
    await page.getByText('under way').first().waitFor();
    await openTab(page, 'Runs');
    await page.getByText('Faults are being injected').waitFor();
    await page.getByRole('button', { name: 'Stop all faults' }).click();
    await page.getByText('Faults are being injected').waitFor({ state: 'detached' });
    await openTab(page, 'Chaos');
    await page.getByRole('button', { name: 'Enable fault injection' }).click();
    await page.getByText('An operator stopped all faults').waitFor({ state: 'detached' });
    await page.getByRole('link', { name: /stopped/ }).click();
    await page.getByAltText('Latency over time').waitFor();
    expect(browserErrors).toEqual([]);
    await expect(client.switchFaults('stop')).rejects.toThrow('ROLE_MISSING');
  });

  it('has no serious accessibility violation in light or dark mode', async () => {
    const axe = createRequire(import.meta.url).resolve('axe-core/axe.min.js');
    const [{ id } = { id: '' }] = (await client.list()).runs;
    const { page } = await open(keyOf('operator'));
    for (const colorScheme of ['light', 'dark'] as const) {
      await page.emulateMedia({ colorScheme });
      for (const path of [
        '#/runs',
        `#/runs/${id}`,
        `#/runs/${id}/trace`,
        '#/waiting',
        '#/skills',
        '#/failures',
        '#/actors',
        '#/actors/basket',
        '#/actors/basket/key/ada',
        '#/nodes',
        '#/logs',
        '#/chaos',
      ]) {
        await page.goto(`${server.url}/${path}`);
        await page.locator('main > *').first().waitFor();
        // The script goes through the debugger, because the content security policy blocks foreign
        // scripts.
        await page.evaluate(readFileSync(axe, 'utf8'));
        const found = (await page.evaluate('axe.run()')) as {
          readonly violations: readonly { readonly id: string; readonly impact: string }[];
        };
        const serious = found.violations.filter(({ impact }) => /serious|critical/.test(impact));
        expect(
          serious.map(({ id: rule }) => rule),
          `${colorScheme} ${path}`,
        ).toEqual([]);
      }
    }
  });
});
