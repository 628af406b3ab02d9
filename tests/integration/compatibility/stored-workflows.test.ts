/** Finishes the workflow runs that a release left open. dev/data-fixtures/workflows.ts wrote the fixtures. */
import fs from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { SOURCES } from '../../../dev/data-fixtures/open-workflows.ts';
import { startNode } from '../../../entry/start.ts';
import { loadSkillPackage } from '../../../skills/index.ts';
import { portsAt, unzip } from '../../support/data-fixtures.ts';
import { FULL } from '../../support/tiers.ts';
import { withNats } from '../../support/with-nats.ts';
import { startWorkflow, untilState, workflowFiles } from '../../support/workflows.ts';

const FIXTURES = join(import.meta.dirname, '../../fixtures/workflows');
/** Every timer of the fixtures is due by then, and their callback has not expired. */
const LATER_MS = 2 * 3_600_000;

async function open(fixture: string, options: object = {}) {
  const dataDir = join(unzip(join(FIXTURES, `${fixture}.zip`)), 'data');
  const { endedAtMs, runs, states, callbackUrl } = JSON.parse(
    fs.readFileSync(join(FIXTURES, `${fixture}.json`), 'utf8'),
  );
  const notes: string[] = [];
  const tools = {
    note: (text) => {
      notes.push(text);
      return text;
    },
    flaky: (input, { attempt }) => [input, attempt],
    slow: { effects: 'idempotent', run: (_, { tenant }) => tenant },
  };
  const node = valueIn(
    await startNode(
      { dataDir, threads: 1, warmHosts: 0, tools, ...options },
      portsAt(endedAtMs + LATER_MS),
    ),
  );
  onTestFinished(() => node.close());
  const resultOf = async (runId: string) => {
    const outcome = valueIn(await node.runs.follow(runId));
    return outcome.continuedAs ? resultOf(outcome.continuedAs) : valueIn(outcome);
  };
  return { node, dataDir, runs, states, callbackUrl, notes, resultOf };
}

async function expectToFinish(fixture: string, options?: object): Promise<void> {
  const { node, runs, states, callbackUrl, notes, resultOf } = await open(fixture, options);
  const resultsOf = async (names: string[]) =>
    Object.fromEntries(
      await Promise.all(names.map(async (name) => [name, await resultOf(runs[name])])),
    );

  const unprompted = {
    sleeping: ['sleeping', 'awake'],
    parent: [
      ['left', 'awake'],
      ['right', 'awake'],
    ],
    continued: ['round', 'round', 'last'],
    finished: 'finished',
    rated: 'rated',
    debounced: 'debounced',
    retrying: ['retrying', 2],
    code: expect.objectContaining({ value: ['code', 'south'] }),
  };
  expect(await resultsOf(Object.keys(unprompted))).toEqual(unprompted);
  // No recorded call is repeated, and the queued run still waits for the admitted one.
  expect(notes.splice(0).sort()).toEqual(['awake', 'awake', 'awake', 'debounced', 'rated']);

  valueIn(await node.runs.completeCallback(callbackUrl, { isPaid: true }));
  for (const name of ['signalled', 'admitted', 'queued', 'counting'])
    valueIn(await node.runs.signal(runs[name], 'go', { by: 'test', value: 'now' }));
  const prompted = {
    signalled: ['signalled', 'now'],
    callback: { isPaid: true },
    admitted: ['admitted', 'now'],
    queued: ['queued', 'now'],
    counting: [2, 'now', 5],
  };
  expect(await resultsOf(Object.keys(prompted))).toEqual(prompted);
  expect(notes).toEqual(['queued']);

  const listed = valueIn(await node.query({ kind: 'runs', limit: 100 })).map(({ runId }) => runId);
  expect(listed).toEqual(expect.arrayContaining(Object.keys(states)));
  // The only new run is the last continuation.
  expect(listed).toHaveLength(Object.keys(states).length + 1);
}

describe.each([
  ['60d2dff7', 'standalone'],
  ['454d930a', 'killed'],
])('the runs that %s left open finish', { timeout: 240_000 }, (commit, inGate) => {
  for (const [mode, end] of Object.entries({ standalone: 'stopped', killed: 'killed' }))
    it(`on a node that was ${end}`, mode === inGate ? {} : FULL, () =>
      expectToFinish(`${commit}-${mode}`),
    );
  withNats.it('in a cluster', FULL, () =>
    expectToFinish(`${commit}-cluster`, { cluster: { name: 'shop' } }),
  );
});

it('the runs and packages of 60d2dff7 pass flow control after a retry, and take another limit', async () => {
  const { node, dataDir, runs, notes, resultOf } = await open('60d2dff7-standalone');
  const by = 'test';
  const fresh = await startWorkflow(node, 'limited', { input: 'fresh' });
  valueIn(await node.runs.cancel(runs.queued, by));
  await untilState(node, runs.queued, 'failed');
  valueIn(await node.runs.retry(runs.queued, { by }));
  for (const run of [runs.queued, fresh.runId]) await untilState(node, run, 'waiting');
  expect(notes.filter((note) => note === 'queued' || note === 'fresh')).toEqual([]);

  const file = join(dataDir, '../limited.ts');
  fs.writeFileSync(file, SOURCES.limited.replace('{ limit: 1 }', "{ limit: 2 }, version: '2.0.0'"));
  valueIn(await node.register(valueIn(await loadSkillPackage(file))));
  for (const run of [runs.admitted, runs.queued])
    expect(valueIn(await node.runs.upgrade(run, { by })).code).toBe('limited@2.0.0');
  const { queued, admitted } = runs;
  for (const [name, run] of Object.entries({ queued, fresh: fresh.runId, admitted })) {
    valueIn(await node.runs.signal(run, 'go', { by, value: 'now' }));
    expect(await resultOf(run)).toEqual([name, 'now']);
  }
});

it(
  'the runs of 60d2dff7 see sorted keys also after an upgrade, and a new run of their code does not',
  FULL,
  async () => {
    const { node, dataDir, runs, notes, resultOf } = await open('60d2dff7-standalone');
    const finish = async (run: string) => {
      valueIn(await node.runs.signal(run, 'go', { by: 'test', value: { z: 1, a: 2 } }));
      return JSON.stringify((await resultOf(run)).slice(1));
    };
    expect(await finish(runs.admitted)).toBe('[{"a":2,"z":1}]');
    expect(await finish((await startWorkflow(node, 'signalled')).runId)).toBe('[{"z":1,"a":2}]');

    const file = join(dataDir, '../signalled.ts');
    const source = SOURCES.signalled
      .replace("('go')]", "('go'), await ctx.call('note', { y: 1, b: 2 })]")
      .replace('}, {})', "}, { version: '2.0.0' })");
    fs.writeFileSync(file, source);
    valueIn(await node.register(valueIn(await loadSkillPackage(file))));
    valueIn(await node.runs.upgrade(runs.signalled, { by: 'test' }));
    expect(await finish(runs.signalled)).toBe('[{"a":2,"z":1},{"b":2,"y":1}]');
    expect(JSON.stringify(notes)).toContain('{"b":2,"y":1}');
  },
);

it('the files that 60d2dff7 added can be added again, unless they have changed', FULL, async () => {
  const files = workflowFiles();
  onTestFinished(files.remove);
  const { node } = await open('60d2dff7-standalone', {
    skillFolders: [files.write('rated.ts', SOURCES.rated)],
  });
  const add = async (name: string, source: string) =>
    node.register(valueIn(await loadSkillPackage(files.write(`${name}.ts`, source))));
  const stored = node.skills().map(({ contentHash }) => contentHash);
  for (const [name, source] of Object.entries(SOURCES))
    expect(stored).toContain(valueIn(await add(name, source)).contentHash);
  for (const [from, to] of [
    ["'1h'", "'2h'"],
    ['[first,', '[input,'],
    ['await ctx.sleep', 'ctx.sleep'],
    ['}, {})', '}, { limits: { cpuMs: 500 } })'],
  ])
    expect(await add('sleeping', SOURCES.sleeping.replace(from, to))).toMatchObject({
      error: { code: 'VERSION_REFUSED' },
    });
});

it(
  'a run of 60d2dff7 takes updates once it is upgraded, and skips a patch that it has passed',
  FULL,
  async () => {
    const { node, dataDir, runs, resultOf } = await open('60d2dff7-standalone');
    const sent = { by: 'test', value: 21 };
    expect((await node.runs.update(runs.signalled, 'go', sent)).error.code).toBe(
      'ARGUMENT_INVALID',
    );
    const file = join(dataDir, '../signalled.ts');
    const source = SOURCES.signalled
      .replace(
        "await ctx.signal('go')]",
        "ctx.on('double', (n) => 2 * n) && ctx.patched('passed'), await ctx.signal('go'), ctx.patched('ahead')]",
      )
      .replace('}, {})', "}, { version: '2.0.0' })");
    fs.writeFileSync(file, source);
    valueIn(await node.register(valueIn(await loadSkillPackage(file))));
    valueIn(await node.runs.upgrade(runs.signalled, { by: 'test' }));
    expect(valueIn(await node.runs.update(runs.signalled, 'double', sent))).toBe(42);
    valueIn(await node.runs.signal(runs.signalled, 'go', sent));
    expect(await resultOf(runs.signalled)).toEqual(['signalled', false, 21, true]);
  },
);
