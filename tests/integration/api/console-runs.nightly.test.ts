/** The console's overview, run list and schedules in a real browser. Each test has its own tenant. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { connect } from '../../../entry/app.ts';
import { startNode } from '../../../entry/start.ts';
import type { Schedule } from '../../../runs/index.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { greet, serveNode, startWaiting } from '../../support/run-gateway.ts';
import { until } from '../../support/until.ts';
import { openBrowser, openTab, withChromium } from '../../support/with-chromium.ts';
import { runWorkflow, workflowFiles } from '../../support/workflows.ts';

const leap: Schedule = {
  cron: '0 0 29 2 *',
  timeZone: 'UTC',
  overlap: 'skip',
  catchUpMs: 0,
  request: {
    target: { kind: 'skill', skill: 'hello' },
    input: { name: 'Ada' },
    labels: { schedule: 'leap' },
    tenant: 'cron',
  },
};

const steps = [{ id: 'wait', skill: 'signal', input: { name: 'go' } }];
const waiting: Schedule = {
  ...leap,
  request: { target: { kind: 'plan', plan: { plan: 'waits', steps } }, tenant: 'waits' },
};
const schedules = new Map(Object.entries({ leap, waiting }));
const tools = {
  flaky: (_, { attempt }) => (attempt < 2 ? Promise.reject(new Error('not yet')) : 'done'),
};

const button = (page: Page, name: string | RegExp) =>
  page.getByRole('button', { name, exact: true });

/** Waits until the list shows exactly these runs. */
const listed = (page: Page, ids: readonly (string | undefined)[]) =>
  until(`the list shows ${ids.length} runs in order`, async () => {
    return (await page.locator('tbody .id').allTextContents()).join() === ids.join();
  });

withChromium('the console', () => {
  let dataDir: string;
  let node: SkeinNode;
  let api: Awaited<ReturnType<typeof serveNode>>;
  let browser: Browser;
  beforeAll(async () => {
    dataDir = mkdtempSync(join(tmpdir(), 'skein-console-'));
    node = valueIn(await startNode({ dataDir, threads: 1, schedules, tools }));
    api = await serveNode(node, dataDir);
    browser = await openBrowser();
  });
  afterAll(async () => {
    await browser.close();
    await api[Symbol.asyncDispose]();
    await node.close();
    rmSync(dataDir, { recursive: true, force: true });
  });

  /** Opens a logged-in page. The test fails if its script throws or violates the security policy. */
  async function open(key: string, path = ''): Promise<Page> {
    const page = await browser.newPage();
    const errors: string[] = [];
    page.on('pageerror', ({ message }) => errors.push(message));
    page.on('console', (message) => {
      if (message.type() === 'error' && !message.text().includes('status of 409'))
        errors.push(message.text());
    });
    onTestFinished(async () => {
      await page.close();
      expect(errors).toEqual([]);
    });
    await page.goto(`${api.url}/#key=${key}`);
    await button(page, 'Log out').waitFor();
    if (path) await page.goto(`${api.url}/${path}`);
    return page;
  }

  it('opens on the overview, whose charts can be read as text and lead to their runs', async () => {
    const page = await open(api.keyOf('charts'));
    await page.getByText('No runs yet.').waitFor();
    const client = api.clientOf('charts');
    for (const name of ['a', 'b', 'c']) await greet(client, name);
    const failed = await greet(client, '');
    await client.cancel(await startWaiting(client));
    await page.getByLabel('Time range').selectOption('24h');
    await page.getByRole('link', { name: 'Error rate 25% 1 of 4 failed' }).waitFor();
    await page.getByRole('link', { name: /^Runs 5 / }).waitFor();
    await page.getByRole('link', { name: 'INPUT_INVALID' }).waitFor();
    const errors = page.getByRole('slider', { name: /^Errors runs per 30 min/ });
    const hasBar = (color: readonly number[]) => () =>
      errors.locator('canvas').evaluate((canvas: HTMLCanvasElement, wanted) => {
        const pixels = canvas
          .getContext('2d')
          ?.getImageData(0, 0, canvas.width, canvas.height).data;
        return pixels?.some((_, at) => wanted.every((part, next) => pixels[at + next] === part));
      }, color);
    await until('the bar is drawn', hasBar([0xcf, 0x43, 0x39]));
    await page.emulateMedia({ colorScheme: 'dark' });
    await until('the bar has the colour of the dark theme', hasBar([0xf2, 0x78, 0x6d]));

    await page.getByText('Show the charts as a table').click();
    const rows = page.getByRole('region', { name: 'Chart data' }).locator('tbody tr');
    await rows.first().waitFor();
    // The newest interval comes first. The run may have started just before it.
    const failures = await rows.locator('td:nth-of-type(2)').allTextContents();
    expect(failures.filter((count) => count !== '0')).toEqual(['1']);
    await errors.press('Home');
    await page.locator('[aria-valuenow="0"][aria-valuetext$="failed 0"]').waitFor();
    await errors.press('End');
    if (failures[0] === '0') await errors.press('ArrowLeft');
    await page.locator('[aria-valuetext$="failed 1"]').waitFor();
    await errors.press('Enter');
    await listed(page, [failed.id]);
    await page.goBack();
    await errors.waitFor();
  });

  it('counts, filters and sorts all runs and not only the first page, and keeps that in the URL', async () => {
    const client = api.clientOf('list');
    const first = await greet(client, '', { team: 'a', env: 'prod' });
    const second = await greet(client, 'x', { team: 'a' });
    await Promise.all(Array.from({ length: 51 }, () => greet(client, 'x', { team: 'b' })));
    const idsIn = async (order: 'oldest' | 'slowest') =>
      (await client.list({ order, limit: 50 })).runs.map(({ id }) => id);
    const page = await open(api.keyOf('list'), '#/runs');
    await page.getByText('1–50 of 53 runs').waitFor();
    await button(page, 'failed 1').waitFor();
    await button(page, 'Next page').click();
    await page.getByText('51–53 of 53 runs').waitFor();
    await button(page, 'Started').click();
    await listed(page, await idsIn('oldest'));
    await button(page, 'Execution time').click();
    await listed(page, await idsIn('slowest'));
    await page
      .getByRole('checkbox', { name: /^Select run-/ })
      .first()
      .check();
    await button(page, 'Select all 53').click();
    await page.getByText('53 runs selected').waitFor();
    await button(page, 'Retry 1 …').waitFor();

    await button(page, 'Execution time').click();
    await page.getByLabel('Label', { exact: true }).fill('team');
    await button(page, 'Add label').click();
    await page.getByText('Write a label as name=value').waitFor();
    await page.getByLabel('Label', { exact: true }).fill('team=a');
    await page.keyboard.press('Enter');
    await listed(page, [second.id, first.id]);
    expect(await page.getByText('runs selected').count()).toBe(0);
    await button(page, 'env=prod').click();
    await page.reload();
    await listed(page, [first.id]);
    await button(page, 'all 1').waitFor();
    await page.getByLabel('Time range').selectOption('custom');
    await page.getByLabel('Until').fill('2020-01-01T00:00');
    await page.getByRole('link', { name: 'Clear the filters' }).click();
    await page.getByText('1–50 of 53 runs').waitFor();
  });

  it('includes the runs of chaos experiments on request, and links each plan to its runs', async () => {
    const client = api.clientOf('mixed');
    const [passed, failed] = [await greet(client, 'x'), await greet(client, '')];
    await startWaiting(client);
    const target = { kind: 'skill', skill: 'hello' } as const;
    const labels = { experiment: 'paused-nodes' };
    const load = await node.execute({ target, tenant: 'mixed', input: { name: 'x' }, labels });
    const page = await open(api.keyOf('mixed'));
    await page.getByRole('link', { name: /^Runs 3 / }).waitFor();
    const plans = page.getByRole('region', { name: 'Busiest workflows' });
    await plans.waitFor();
    expect(await plans.locator('td:first-child').allTextContents()).toEqual([
      'greetings',
      'visits',
    ]);
    const greetings = plans.getByRole('row', { name: /^greetings 2 1 50% \d/ });
    await greetings.getByRole('link', { name: '1', exact: true }).click();
    await listed(page, [failed.id]);
    await button(page, 'all 2').click();
    await listed(page, [failed.id, passed.id]);
    await button(page, 'Remove the filter workflow greetings').click();
    await button(page, 'all 3').waitFor();

    await page.goBack();
    await plans.waitFor();
    await page.getByLabel('Include chaos experiment runs').check();
    await page.getByRole('link', { name: /^Runs 4 / }).waitFor();
    await plans.getByRole('link', { name: /^hello/ }).click();
    await listed(page, [load.runId]);
  });

  it('finds runs by the start of their ID and by an error code in lower case', async () => {
    const client = api.clientOf('search');
    const [passed, failed] = [await greet(client, 'x'), await greet(client, '')];
    const page = await open(api.keyOf('search'), '#/runs');
    for (const [text, ids] of [
      [passed.id.slice(0, 12), [passed.id]],
      ['input_invalid', [failed.id]],
      ['greet', [failed.id, passed.id]],
      [failed.id.slice(0, 12).toUpperCase(), [failed.id]],
    ] as const) {
      await page.getByLabel('Workflow, ID or error code').fill(text);
      await listed(page, ids);
    }
  });

  it('explains a reversed time range, without sending it', async () => {
    const range = 'range=custom&since=2027-01-02T00:00:00Z&until=2027-01-01T00:00:00Z';
    const page = await open(api.keyOf('reversed'), `#/runs?${range}`);
    await page.getByText('The time range ends before it starts.').waitFor();
    await page.getByLabel('Until').fill('2027-02-01T00:00');
    await page.getByText('No runs match.').waitFor();
  });

  it('ends the axis of a chart above its highest value, and keeps the labels apart', async () => {
    const client = api.clientOf('axes');
    await greet(client, 'x');
    const page = await open(api.keyOf('axes'), '#/runs');
    await page.route(/run-statistics.*bucketMs/, async (route) => {
      const response = await route.fetch();
      const json = await response.json();
      json.buckets[0].latencyMs = { p50: 100, p95: 3_300, p99: 3_400 };
      for (const bucket of json.buckets.slice(1)) bucket.latencyMs = null;
      await route.fulfill({ response, json });
    });
    // A canvas has no elements, so the test records where its labels are drawn.
    await page.evaluate(`{
      const { fillText } = CanvasRenderingContext2D.prototype;
      CanvasRenderingContext2D.prototype.fillText = function (text, x, y) {
        const box = this.measureText(text);
        const edges = { top: y - box.actualBoundingBoxAscent, bottom: y + box.actualBoundingBoxDescent };
        this.canvas.labels = { ...this.canvas.labels, [text]: edges };
        fillText.call(this, text, x, y);
      };
    }`);
    await page.getByRole('link', { name: 'Overview' }).click();
    type Labels = Record<string, { top: number; bottom: number }>;
    const canvas = page.getByRole('slider', { name: /^Latency/ }).locator('canvas');
    const drawn = () => canvas.evaluate((each) => (each as { labels?: Labels }).labels ?? {});
    await until('the axis reaches 4 s', async () => '4 s' in (await drawn()));
    const labels = await drawn();
    const times = Object.entries(labels).filter(([text]) => text.includes(':'));
    expect(times.length).toBeGreaterThan(0);
    for (const [, { top }] of times)
      expect(top - (labels['0 ms']?.bottom ?? Infinity)).toBeGreaterThan(4);
  });

  it("sets an alert's age apart from its text, and shows the commands of its next step as code", async () => {
    const page = await open(api.keyOf('alerts', 'operator'), '#/schedules');
    const advice =
      'skein status shows when, and skein logs --level error shows why; raise --keep-runs or see `skein config`';
    const alerts = [
      { summary: 'the budget lasts two days', since: '2020-01-01T00:00:00Z', advice },
    ];
    await page.route('**/v1/alerts', async (route) =>
      route.fulfill({ response: await route.fetch(), json: { alerts } }),
    );
    await page.getByRole('link', { name: 'Overview' }).click();
    const banner = page.getByRole('region', { name: 'alerts' });
    await banner.getByText('the budget lasts two days', { exact: true }).waitFor();
    await banner.getByText(/^Started .* ago$/).waitFor();
    await banner.getByText(/^Next step: skein status shows when/).waitFor();
    expect(await banner.locator('code').allTextContents()).toEqual([
      'skein status',
      'skein logs --level error',
      '--keep-runs',
      'skein config',
    ]);
  });

  it('shows the active tab and every column of the actor types on a phone', async () => {
    const page = await open(api.keyOf('cron', 'operator'), '#/logs');
    await page.setViewportSize({ width: 360, height: 800 });
    const fits = (selector: string) => () =>
      page.locator(selector).evaluateAll((all) => {
        const boxes = all.map((each) => each.getBoundingClientRect());
        return boxes.length > 0 && boxes.every(({ left, right }) => left >= 0 && right <= 360);
      });
    await page.reload();
    await until('the active tab is visible', fits('nav [aria-current]'));
    await openTab(page, 'Actors');
    await until('all cells are visible', fits('.stacked td'));
  });

  it('cancels and retries a selection after a confirmation, and names each run that refused', async () => {
    const client = api.clientOf('bulk');
    await greet(client, 'x');
    const waiting = [
      await startWaiting(client),
      await startWaiting(client),
      await startWaiting(client),
    ];
    const page = await open(api.keyOf('bulk'), '#/runs');
    await page.getByLabel('Select the runs on this page').check();
    await button(page, 'Cancel 3 …').click();
    await page.getByText('This skips 1 run that has already finished').waitFor();
    await page.keyboard.press('Escape');
    await page.getByRole('dialog').waitFor({ state: 'detached' });
    expect((await client.statistics()).total.states.waiting).toBe(3);

    await button(page, 'Cancel 3 …').click();
    await page.getByRole('dialog').waitFor();
    const [finished = ''] = waiting;
    await client.signal(finished, 'go');
    await client.output(finished);
    await button(page, 'Cancel 3 runs').click();
    const report = page.getByRole('region', { name: 'Bulk action' });
    await report.getByText('Cancelled 2 of 2 runs.').waitFor();
    expect((await client.get(finished)).state).toBe('succeeded');
    await button(page, 'cancelled 2').click();
    await listed(page, [waiting[2], waiting[1]]);
    await page.getByLabel('Select the runs on this page').check();
    await button(page, 'Retry 2 …').click();
    await button(page, 'Retry 2 runs').click();
    await report.getByText('Retried 2 of 2 runs.').waitFor();
    await button(page, 'waiting 2').click();
    await button(page, 'Select all 2').click();
    await button(page, 'Signal 2 …').click();
    await page.getByLabel('Signal', { exact: true }).fill('unknown');
    await button(page, 'Signal 2 runs').click();
    await report.getByText('Signalled 0 of 2 runs. 2 could not be signalled.').waitFor();
    await report.getByRole('listitem').first().waitFor();
    expect(await report.getByRole('listitem').allTextContents()).toEqual(
      waiting.slice(1).map((id) => expect.stringMatching(`${id} ARGUMENT_INVALID.*unknown`)),
    );
    await button(page, 'succeeded 2').click({ modifiers: ['Shift'] });
    await page.getByText('1–4 of 4 runs').waitFor();

    const readers = await open(api.keyOf('bulk', 'reader'), '#/runs');
    await readers.getByRole('columnheader', { name: 'Workflow' }).waitFor();
    await readers.getByText('reader of bulk').waitFor();
    expect(await readers.getByRole('table').getByRole('checkbox').count()).toBe(0);
  });

  it('previews a job on a filter, shows its progress after a reload, and stops it', async () => {
    const client = api.clientOf('stop');
    await Promise.all(Array.from({ length: 30 }, () => startWaiting(client)));
    const page = await open(api.keyOf('stop'), '#/runs');
    await button(page, 'Select all 30').click();
    await button(page, 'Cancel 30 …').click();
    await button(page, 'Preview').click();
    await page.getByText('Preview: cancel would apply to 30 runs.').waitFor();
    await button(page, 'Cancel 30 …').click();
    await page.getByLabel('Runs per second').fill('1');
    await button(page, 'Cancel 30 runs').click();
    await page.getByText('Cancelling 30 runs').waitFor();
    await page.reload();
    await page.getByRole('progressbar').waitFor();
    await button(page, 'Stop').click();
    await page.getByText('Earlier actions on many runs').click();
    await page
      .getByText(/^Cancelled \d+ of 30 runs. Stopped with \d+ remaining./)
      .first()
      .waitFor();
    const [{ runs }] = await client.jobs();
    expect((await client.statistics()).total.states).toMatchObject({
      cancelled: runs.done,
      waiting: runs.pending,
    });
  });

  it('pauses, resumes and runs a schedule, and lists its runs', async () => {
    const others = await open(api.keyOf('other'), '#/schedules');
    await others.getByText('This tenant has no schedules').waitFor();
    const page = await open(api.keyOf('cron'), '#/schedules');
    await button(page, 'Pause leap').click();
    await page.getByRole('cell', { name: 'paused' }).waitFor();
    await button(page, 'Resume leap').click();
    await page.getByRole('cell', { name: /^in / }).waitFor();
    await button(page, 'Run now …').click();
    await button(page, 'Start a run').click();
    await page.getByRole('link', { name: 'succeeded' }).waitFor();
    await page.getByRole('link', { name: 'leap' }).click();
    await listed(page, [(await api.clientOf('cron').schedules())[0]?.last?.run]);
  });

  it('does not show the cancelled run of a schedule as a failure', async () => {
    const client = api.clientOf('waits');
    const { last } = await client.triggerSchedule('waiting');
    await client.cancel(last.run);
    const page = await open(api.keyOf('waits'), '#/schedules');
    await page.getByRole('link', { name: 'cancelled' }).waitFor();
    expect(await client.schedules()).toMatchObject([
      { last: { state: 'failed', isCancelled: true } },
    ]);
  });

  it('draws each attempt of a tool as a call of its own', async () => {
    const files = workflowFiles();
    onTestFinished(files.remove);
    const file = files.make(
      `await ctx.call('flaky', null, { retry: { attempts: 2 } }); await ctx.sleep(100);`,
    );
    const { runId } = await runWorkflow(node, file, { tenant: 'tools' });
    const page = await open(api.keyOf('tools'), `#/runs/${runId}`);
    const calls = await page.locator('#step-flaky-1 path.calling').getAttribute('d');
    expect(calls.match(/M/g)).toHaveLength(2);
  });

  it('draws the wait of a call for a replica as waiting', async () => {
    const files = workflowFiles();
    onTestFinished(files.remove);
    const key = api.keyOf('replicas', 'runner', { serves: { tools: ['*'] } });
    const replica = await connect({ url: api.url, key, tools: { absent: () => null } });
    await replica.close();
    const workflows = dirname(files.make(`await ctx.call('absent');`, { name: 'lonely' }));
    await using app = await connect({ url: api.url, key, workflows });
    await app.start('lonely', null, { id: 'lonely' });
    const client = api.clientOf('replicas');
    await until('it waits', async () => (await client.get('lonely')).waitsFor[0]?.kind === 'tool');
    const page = await open(key, '#/runs/lonely');
    const endOf = (kind: string) =>
      page
        .locator(`#step-absent-1 path.${kind}`)
        .evaluate((path) => path.getBBox().x + path.getBBox().width);
    expect(await endOf('calling')).toBeLessThan((await endOf('waiting')) - 100);
  });

  it("finds a run by its caller's ID, and shows its labels, time axis and signal waits", async () => {
    const files = workflowFiles();
    onTestFinished(files.remove);
    const body = `await ctx.signal('paid');
      await ctx.call('flaky', null, { retry: { attempts: 2 } });
      await ctx.signal('approval', { timeout: '3d' });`;
    valueIn(await node.register(valueIn(await node.describe(files.make(body, { name: 'order' })))));
    const client = api.clientOf('shop');
    const id = 'Order 12/34';
    await client.run({ skill: 'order', id, labels: { customer: 'Zoë <z@example.com>' } });
    const waitsFor = (name: string) =>
      until(`it waits for ${name}`, async () => (await client.get(id)).waitsFor[0]?.name === name);
    await waitsFor('paid');
    await client.signal(id, 'paid');
    await waitsFor('approval');
    await client.signal(id, 'aproval');
    await client.run({ skill: 'order', id: 'order' });

    const page = await open(api.keyOf('shop'), '#/runs');
    // The run with the ID `order` also matches by its workflow, and counts once.
    for (const [text, count] of [
      [id, '1–1 of 1 run'],
      ['order', '1–2 of 2 runs'],
    ]) {
      await page.getByRole('searchbox').fill(text);
      await page.getByText(count).waitFor();
    }
    await page.getByRole('searchbox').fill(id);
    await page.getByText(/^all\s*1$/i).waitFor();
    await page.getByText(/^waiting\s*1$/i).waitFor();
    await page.keyboard.press('Enter');
    await page.getByRole('img', { name: /^Time axis/ }).waitFor();
    await page.getByText('Unread signals: aproval').waitFor();
    expect(await page.locator('.identity .id').textContent()).toBe(id);
    const names = await page.locator('.steps .name').allTextContents();
    expect(names).toEqual(['signal paid', 'flaky-1', 'signal approval']);
    await page.getByText('waiting for the signal approval').waitFor();
    await page.getByRole('link', { name: 'customer=Zoë <z@example.com>' }).click();
    await listed(page, [id]);
  });

  it('shows the source of submitted code, and the line of each call', async () => {
    const source = 'const name = input.name;\nreturn tools.hello({ name });';
    const options = { skills: ['hello'], input: { name: 'Ada' }, tenant: 'code' };
    const { runId } = await node.runCode(source, options);
    const page = await open(api.keyOf('code'), `#/runs/${runId}`);
    await page.getByText('code.ts:2').waitFor();
    const shown = await page.locator('section:has(h2:text("Source")) pre').textContent();
    expect(shown).toBe('  1  const name = input.name;\n  2  return tools.hello({ name });');
  });

  it('fits a phone and has no serious accessibility violation, in light and dark mode', async () => {
    const axe = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
    await greet(api.clientOf('cron'), '', { team: 'a' });
    const page = await open(api.keyOf('cron', 'operator'));
    for (const [colorScheme, width] of [
      ['light', 1_280],
      ['dark', 360],
    ] as const) {
      await page.emulateMedia({ colorScheme });
      await page.setViewportSize({ width, height: 800 });
      for (const [path, text] of [
        ['#/', 'Latest failures'],
        ['#/runs?range=custom', 'Execution time'],
        ['#/schedules', '0 0 29 2 *'],
      ] as const) {
        await page.goto(`${api.url}/${path}`);
        await page.getByText(text).waitFor();
        await page.evaluate(axe);
        const serious = await page.evaluate(
          'axe.run().then(({ violations }) => violations.filter(({ impact }) => /serious|critical/.test(impact)))',
        );
        expect(serious, `${colorScheme} ${path}`).toEqual([]);
        expect(await page.evaluate('document.documentElement.scrollWidth'), path).toBe(width);
      }
    }
  });
});
