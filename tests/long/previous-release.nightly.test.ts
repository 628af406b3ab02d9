/** A loaded cluster rolls from the packed previous release to the packed checkout, back, and forward again. */
import fs from 'node:fs';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, onTestFinished } from 'vitest';
import { DATA_FORMAT, OLDEST_WRITABLE_FORMAT } from '../../contracts/index.ts';
import { installPacked } from '../../dev/bench/harness/packed.ts';
import { startTestNats } from '../support/nats.ts';
import { freePort } from '../support/ports.ts';
import { machineAt, previousRelease, START_MS } from '../support/releases.ts';
import { dataDir, root } from '../support/skein-command.ts';
import { until } from '../support/until.ts';
import { withNats } from '../support/with-nats.ts';

const [OLD, NEW] = [OLDEST_WRITABLE_FORMAT, DATA_FORMAT];
const CALLERS = 4;
const CALLS = 3;
const CODE = `import { workflow } from 'skein/workflow';
  export default workflow('order', async (ctx, { id, waits }) => {
    let count = 0;
    for (let call = 0; call < ${CALLS}; call++) {
      if (waits && call === 1) await ctx.signal('go');
      count += await ctx.call('charge', id + '/' + call);
    }
    return count;
  });`;

/** Returns the folder of a checkout's package, installed as a user would. */
const packed = (checkout: string): string => dirname(dirname(installPacked(checkout)));

/** Keeps runs in flight through each application. */
function startLoad(apps) {
  const state = { finished: [], errors: [], started: 0, isOver: false };
  const caller = async (app) => {
    while (!state.isOver && state.errors.length === 0) {
      const id = `order-${state.started++}`;
      await app
        .start('order', { id }, { id })
        .then(async (run) => expect(await run.result()).toBe(CALLS))
        .then(() => state.finished.push(id))
        .catch((error) => state.errors.push([id, error]));
    }
  };
  const callers = apps.flatMap((app) => Array.from({ length: CALLERS }, () => caller(app)));
  return {
    finished: state.finished,
    async progresses() {
      const wanted = state.finished.length + 5 * callers.length;
      const isDone = () => state.errors.length > 0 || state.finished.length >= wanted;
      await until('runs complete', isDone, START_MS);
      expect(state.errors).toEqual([]);
    },
    async stop() {
      state.isOver = true;
      await Promise.all(callers);
      expect(state.errors).toEqual([]);
    },
  };
}

withNats.it(
  'no run fails and no effect repeats, and the audit log outlives a node that is lost with its disk',
  { timeout: 1_500_000 },
  async () => {
    const releases = { [OLD]: packed(previousRelease()), [NEW]: packed(root) };
    const folder = dataDir();
    onTestFinished(folder.remove);
    const nats = await startTestNats();
    onTestFinished(nats.close);
    const [secret, workflows] = ['secret', 'workflows'].map((file) => join(folder.path, file));
    fs.writeFileSync(secret, 'a join secret of more than thirty-two characters', { mode: 0o600 });
    fs.mkdirSync(workflows);
    fs.writeFileSync(join(workflows, 'order.ts'), CODE);
    const ports = await Promise.all([0, 1, 2].map(freePort));
    const flags = ['node', '--threads=1', `--nats=${nats.url}`, `--join-secret-file=${secret}`];
    const machines = ports.map((port, at) =>
      machineAt(join(folder.path, `n${at}`), [...flags, `--http-port=${port}`], releases),
    );
    onTestFinished(() => Promise.all(machines.map((each) => each.stop())));
    for (const each of machines) expect(await each.switchTo(OLD)).toBeUndefined();
    const [a, b, c] = machines;

    // The tool is at most once, and each release's client library serves it.
    const effects: string[] = [];
    const charge = (what) => effects.push(what) && 1;
    const key = (await a.skein('keys', 'create', 'shop', '--tools=*')).stdout.trim();
    const url = ports.map((port) => `http://127.0.0.1:${port}`).join();
    const apps = [];
    for (const release of [OLD, NEW]) {
      const { connect } = await import(pathToFileURL(join(releases[release], 'dist/app.js')).href);
      const deploys = release === OLD && { workflows };
      apps.push(
        await connect({
          url,
          key,
          name: 'shop',
          tools: { charge },
          ...deploys,
          timeoutMs: START_MS,
        }),
      );
      onTestFinished(apps.at(-1).close);
    }

    const load = startLoad(apps);
    onTestFinished(load.stop);
    const waiting = [];
    const roll = async (release, ...nodes) => {
      for (const each of nodes) {
        const id = `waiting-${waiting.length}`;
        waiting.push(await apps[0].start('order', { id, waits: true }, { id }));
        expect(await each.switchTo(release)).toBeUndefined();
        await load.progresses();
      }
    };
    const release = async (runs) => {
      await Promise.all(runs.map((run) => run.signal('go', null)));
      for (const run of runs) expect(await run.result()).toBe(CALLS);
    };
    await roll(NEW, a, b, c);
    await roll(OLD, c, b, a);
    // The previous release resumes the histories that this one has written.
    await release(waiting.slice(2, 5));
    await roll(NEW, a, b, c);
    expect(machines.map((each) => each.format())).toEqual([OLD, OLD, OLD]);
    expect(await a.skein('upgrade', 'finalize')).toMatchObject({ code: 0 });
    await until('all nodes have followed', () => machines.every((each) => each.format() === NEW));
    await load.progresses();
    await roll(NEW, b);

    const beforeLoss = load.finished.length;
    c.kill('SIGKILL');
    await c.stop();
    fs.rmSync(c.data, { recursive: true });
    await load.progresses();
    await release(waiting.toSpliced(2, 3));
    await load.stop();

    const ids = [...load.finished, ...waiting.map(({ id }) => id)];
    const expected = ids.flatMap((id) => Array.from({ length: CALLS }, (_, at) => `${id}/${at}`));
    expect(effects.toSorted()).toEqual(expected.toSorted());
    const aroundLoss = load.finished.slice(beforeLoss - 4 * CALLERS, beforeLoss + 10 * CALLERS);
    const reports = await Promise.all(aroundLoss.map((id) => apps[1].run(id).status()));
    const sinceMs = Math.min(...reports.map(({ startedAt }) => Date.parse(startedAt)));
    const unaudited = async () => {
      const since = `--since=${new Date(sinceMs).toISOString()}`;
      const { stdout } = await a.skein('audit', '--json', '--limit=1000', since);
      return reports.filter(({ correlationId }) => !stdout.includes(correlationId));
    };
    await expect.poll(unaudited, { timeout: 60_000, interval: 2_000 }).toEqual([]);
    process.stdout.write(`${ids.length} runs, ${effects.length} effects, each once\n`);
  },
);
