/** Data directories of single nodes that released commits wrote. The groups are in tests/e2e/old-groups.full.test.ts. */

import fs from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { describe, expect, it, onTestFinished } from 'vitest';
import { ApiKeys } from '../../../api/http/index.ts';
import {
  DATA_FORMAT,
  type Journal,
  type Json,
  success,
  valueIn,
} from '../../../contracts/index.ts';
import { startNode, startNodeGroup } from '../../../entry/start.ts';
import { realPorts } from '../../../host/index.ts';
import { backUp } from '../../../ops/backup/data-directory.ts';
import type { DoctorContext } from '../../../ops/doctor/check.ts';
import { storesCheck } from '../../../ops/doctor/stores.ts';
import { equalNodes } from '../../../ops/groups/group-options.ts';
import { planNuke } from '../../../ops/nuke/plan.ts';
import { RunIndex } from '../../../runs/history/run-index.ts';
import { prepareDataDir } from '../../../runtime/data-directory/formats/migrate.ts';
import { migrationsFrom } from '../../../runtime/data-directory/formats/migrations.ts';
import { upcasting } from '../../../runtime/data-directory/formats/upcast.ts';
import { closeStores, openStores } from '../../../runtime/data-directory/stores.ts';
import {
  askStoppedNode,
  type JournalQuery,
  type NodeOptions,
  openRegistry,
  type SkeinNode,
} from '../../../runtime/index.ts';
import { realNode } from '../../../runtime/node-ports.ts';
import { inspectJournal, memoryJournal, openSqliteJournal } from '../../../store/index.ts';
import {
  type Answer,
  crashImages,
  digestsOf,
  expectApprovals,
  expectAudit,
  expectRuns,
  expectSkills,
  type Fixture,
  KEEP_DAYS,
  unpack,
} from '../../support/data-fixtures.ts';
import { FULL } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';

const { clock, timers } = realPorts;
const DAY_MS = 86_400_000;
const FORMATS = Array.from({ length: DATA_FORMAT }, (_, at) => at + 1);
const RUNS = { kind: 'runs', limit: 1_000 } as const;
const AUDIT = { kind: 'audit', limit: 1_000 } as const;
const ISSUER = { by: 'test', reason: 'test' };

async function start(dataDir: string, options: Partial<NodeOptions> = {}): Promise<SkeinNode> {
  const keep = { succeededMs: KEEP_DAYS * DAY_MS, failedMs: KEEP_DAYS * DAY_MS };
  const log = { level: 'silent', format: 'plain' } as const;
  const node = valueIn(
    await startNode({ dataDir, threads: 1, warmHosts: 0, keep, log, ...options }),
  );
  onTestFinished(() => node.close());
  return node;
}

async function run(node: SkeinNode, skill: string, input: Json = {}): Promise<unknown> {
  const outcome = await node.execute({ target: { kind: 'skill', skill }, input });
  return outcome.ok ? outcome.value : outcome.error;
}

const askStopped = async (dataDir: string, query: JournalQuery): Promise<Answer> =>
  valueIn(await askStoppedNode(dataDir, query, timers));
const doctor = (dataDir: string) => storesCheck.run({ dataDir, ports: realPorts } as DoctorContext);
const migrate = async (dataDir: string, onProgress?: (line: string) => void) =>
  valueIn(await prepareDataDir(dataDir, { ports: realPorts, onProgress }));
const runOf = ({ expected }: Fixture, plan: string): Answer =>
  expected.runs.find((each: Answer) => each.plan === plan);

async function expectIntactWhileStopped(dataDir: string, fixture: Fixture): Promise<void> {
  expectRuns(await askStopped(dataDir, RUNS), fixture);
  expectAudit(await askStopped(dataDir, AUDIT), fixture);
  for (const [runId, { budget, used, attempts, left }] of Object.entries<Answer>(
    fixture.expected.reports,
  )) {
    const report = await askStopped(dataDir, { kind: 'run', run: runId });
    expect(report).toMatchObject({ budget, used, attempts, left });
  }
  expect(valueIn(await inspectJournal(join(dataDir, 'journal.db'), timers)).kind).toBe('sound');
}

/** Checks everything that both formats have, on a node that has just started. */
async function expectIntact(node: SkeinNode, fixture: Fixture): Promise<void> {
  const { expected, folder } = fixture;
  expect(node.id.startsWith(expected.nodes[0])).toBe(true);
  expectRuns(valueIn(await node.query(RUNS)), fixture);
  expectAudit(valueIn(await node.query(AUDIT)), fixture);
  expectApprovals(valueIn(await node.approvals.list()), fixture);
  expectSkills(node.registry().entries, fixture);

  // The last order was given to the stopped node, under the ID that it had then.
  const { standing, haltedBy } = node.halts.status();
  expect(standing.map(({ scope }) => scope)).toEqual([
    { kind: 'skill', name: 'large' },
    { kind: 'node', name: expected.nodes[0] },
  ]);
  expect(haltedBy).toBe(standing[1]?.id);
  // An actor that a reminder has woken stays active only briefly, so the test watches from the release on.
  const [release] = await Promise.all([
    node.halts.release('all', ISSUER, 30_000),
    until('the overdue reminder has woken its actor', () =>
      node.actors.active().some(({ key }) => key === 'alarm'),
    ),
  ]);
  const { released } = valueIn(release);
  const confirmations = released.flatMap((each) => each.confirmations);
  expect(confirmations.map(({ node: id, reason }) => [id, reason])).toEqual([
    [node.id, null],
    [node.id, null],
  ]);

  for (const { skill, key, value } of expected.values) {
    const target = skill.startsWith('./') ? join(folder, skill) : skill;
    expect(await run(node, target, { key })).toEqual(value);
  }
  expect(await run(node, 'greeter')).toBe('hello from 1.0.0');
  const read = async (key: string): Promise<Answer> =>
    valueIn(await node.actors.ask({ skill: 'tally', key, type: 'read', payload: null }));
  expect(expected.actors.alarm.rung).toBe(false);
  await until('the reminder has fired', async () => (await read('alarm')).rung);
  expect([await read('north'), await read('south')]).toEqual([
    expected.actors.north,
    expected.actors.south,
  ]);
}

it('has one migration from every earlier format', () => {
  expect(migrationsFrom(1).map(({ from }) => from)).toEqual(FORMATS.slice(0, -1));
});

describe.each(FORMATS)('a stopped node of format %i', (format) => {
  it('is queried, checked and backed up without a change to its data', async () => {
    const fixture = unpack(format, 'node');
    const { dataDir, folder } = fixture;
    const before = digestsOf(dataDir);
    await expectIntactWhileStopped(dataDir, fixture);
    const isPending = format < DATA_FORMAT;
    expect(await doctor(dataDir)).toMatchObject({
      verdict: isPending ? 'warn' : 'ok',
      found: expect.stringContaining(`data format ${format}${isPending ? ', migration' : ';'}`),
    });
    expect(digestsOf(dataDir)).toEqual(before);
    const copy = join(folder, 'backup');
    valueIn(await backUp(dataDir, copy));
    await migrate(copy);
    await expectIntactWhileStopped(copy, fixture);
  });
});

describe('a node of format 1', () => {
  it('opens intact, and fails the run that cannot be resumed', async () => {
    const fixture = unpack(1, 'node');
    const { dataDir, folder } = fixture;
    const phases: string[] = [];
    const node = await start(dataDir, { onPhase: ({ name }) => phases.push(name) });
    expect(phases[0]).toMatch(/^migration to format 2, step 1 of/);
    await expectIntact(node, fixture);

    const report = async (plan: string) =>
      valueIn(await node.query({ kind: 'run', run: runOf(fixture, plan).runId, withOutput: true }));
    expect(await report('fan out')).toMatchObject({
      output: 'hello from 1.0.0',
      steps: [
        { step: 'greet', skill: 'hello', state: 'succeeded', calls: 3, done: 3, attempts: 3 },
        { step: 'check', skill: 'greeter', state: 'succeeded' },
      ],
    });
    expect(await report('failing')).toMatchObject({
      error: expect.stringContaining('out of order'),
      steps: [{ state: 'succeeded' }, { state: 'failed' }, { step: 'third', state: 'not begun' }],
    });
    expect(await report('large')).toMatchObject({
      run: { state: 'succeeded' },
      output: { omittedBytes: expect.any(Number) },
    });
    const incomplete = { ok: false, error: { code: 'RUN_HISTORY_INCOMPLETE' } };
    expect(runOf(fixture, 'payer').state).toBe('waiting');
    await until('the run has ended', async () => (await report('payer')).run.state === 'failed');
    expect((await report('payer')).run.code).toBe('RUN_HISTORY_INCOMPLETE');
    const { runId } = runOf(fixture, 'failing');
    expect(await node.runs.retry(runId, { by: 'test' })).toMatchObject(incomplete);
    expect(await node.runs.fork(runId, { by: 'test' })).toMatchObject(incomplete);
    expect(await node.query({ kind: 'receipt', run: runId })).toMatchObject(incomplete);

    // Built-in skills have taken these names since.
    expect(await run(node, 'summarize')).toBe('my own summary');
    expect(await run(node, 'notify')).toBe('my own notice');
    // Only the first folder of a name adopts the old values.
    fs.cpSync(join(folder, 'scratch'), join(folder, 'other'), { recursive: true });
    expect(await run(node, join(folder, 'other'), { key: 'draft' })).toBeNull();

    await node.close();
    await expectIntactWhileStopped(dataDir, fixture);
    expect(await doctor(dataDir)).toMatchObject({ verdict: 'ok' });
    expect(valueIn(await planNuke(dataDir)).foreign.map((path) => path.split('/').at(-1))).toEqual(
      expect.not.arrayContaining(['format.json', 'format-1.names', 'migration.lock']),
    );
  });

  it('lets a repeated run find the approval that its first run waited for', FULL, async () => {
    const { dataDir, expected } = unpack(1, 'node');
    const waiting = expected.approvals.find(({ state }: Answer) => state === 'waiting');
    const offsetMs = waiting.requestedAtMs - clock.wallMs();
    const then = { ...realNode, clock: { ...clock, wallMs: () => clock.wallMs() + offsetMs } };
    const node = valueIn(await startNode({ dataDir, threads: 1, warmHosts: 0 }, then));
    onTestFinished(() => node.close());
    valueIn(await node.halts.release('all', ISSUER, 30_000));
    const asked = Promise.withResolvers<string>();
    const target = { kind: 'skill', skill: 'payer' } as const;
    void node.execute({ target, input: { key: 'invoice', value: 3 } }, (event) => {
      if (event.type === 'step.waiting') asked.resolve(event.approval);
    });
    expect(await asked.promise).toBe(waiting.approval);
  });

  it('counts the retention of its runs from the migration', async () => {
    const { dataDir, expected } = unpack(1, 'node');
    const migratedAtMs = expected.runs[0].startedAtMs + 1_000 * DAY_MS;
    const ports = { ...realPorts, clock: { ...clock, wallMs: () => migratedAtMs } };
    const stores = valueIn(await openStores(dataDir, ports, false));
    const index = new RunIndex(stores.journal, timers);
    const keeping = { succeededMs: 30 * DAY_MS, failedMs: 30 * DAY_MS };
    const expiredAfter = async (days: number) =>
      valueIn(await index.expired(keeping, migratedAtMs + days * DAY_MS, 100)).length;
    expect([await expiredAfter(29), await expiredAfter(31)]).toEqual([0, expected.runs.length - 1]);
    index.close();
    await closeStores(stores);
  });

  it('is recognised after the first release of format 2 has upgraded its tables', async () => {
    const { dataDir } = unpack(1, 'node');
    await valueIn(
      await openSqliteJournal({ file: join(dataDir, 'journal.db'), clock, timers }),
    ).close();
    expect((await doctor(dataDir)).found).toContain('data format 1, migration');
  });

  it('is migrated intact after a crash at any point', FULL, async () => {
    const fixture = unpack(1, 'node');
    const images = await crashImages(fixture.dataDir, (snapshot) =>
      migrate(fixture.dataDir, snapshot),
    );
    expect(images.length).toBeGreaterThan(10);
    const { 'journal.db': _db, 'journal.db-head': _head, ...others } = digestsOf(fixture.dataDir);
    for (const image of images) {
      await migrate(image);
      await expectIntactWhileStopped(image, fixture);
      const digests = digestsOf(image);
      for (const name of Object.keys(others).filter((each) => !/^(runs|kv)\.db/.test(each)))
        expect(digests[name], name).toBe(others[name]);
      const stores = valueIn(await openStores(image, realPorts, false));
      expect(valueIn(await stores.journal.read('migrations'))).toHaveLength(1);
      const draft = await stores.keyValue.get('skill/default/scratch.0123abcd', 'draft');
      expect(valueIn(draft)?.value).toEqual([1, 2, 3]);
      await closeStores(stores);
    }
  });

  it('is migrated once when two starts race', async () => {
    const fixture = unpack(1, 'node');
    const lines: string[] = [];
    await Promise.all([1, 2].map(() => migrate(fixture.dataDir, (line) => lines.push(line))));
    const started = lines.flatMap((line) => /to format (\d+), step 1 of/.exec(line)?.[1] ?? []);
    expect(started).toEqual(['2', '4', '5', '6']);
    await expectIntactWhileStopped(fixture.dataDir, fixture);
  });

  it('is not migrated while its old node runs', async () => {
    const { dataDir } = unpack(1, 'node');
    using old = new DatabaseSync(join(dataDir, 'journal.db'));
    old.exec('PRAGMA locking_mode = EXCLUSIVE; BEGIN IMMEDIATE; COMMIT');
    expect(await startNode({ dataDir })).toMatchObject({ error: { code: 'NODE_RUNNING' } });
    expect(fs.existsSync(join(dataDir, 'format.json'))).toBe(false);
  });
});

it('a node of format 2 opens intact and resumes its runs', async () => {
  const fixture = unpack(2, 'node');
  const { dataDir, expected } = fixture;
  const node = await start(dataDir);
  await expectIntact(node, fixture);
  const signalled = runOf(fixture, 'waits for a signal').runId;
  valueIn(await node.runs.signal(signalled, 'go', { by: 'test', value: 'now' }));
  expect(valueIn(await node.runs.follow(signalled))).toMatchObject({
    value: ['hello from 1.0.0', 'now'],
  });
  const sleeping = runOf(fixture, 'sleeps briefly');
  expect(sleeping.state).toBe('waiting');
  await until('the sleeping run has finished', async () => {
    const report = valueIn(await node.query({ kind: 'run', run: sleeping.runId }));
    return report.run.state === 'succeeded';
  });
  const memory = await node.query({ kind: 'relevant-memories', agent: 'clerk' });
  expect(valueIn(memory).facts).toEqual(expected.memory.facts);
  const [labelled] = valueIn(await node.query({ ...RUNS, tenant: 'acme', label: 'team=north' }));
  expect(await node.query({ kind: 'receipt', run: labelled?.runId ?? '' })).toMatchObject({
    ok: true,
  });
  const caller = new ApiKeys(dataDir, realPorts).callerOf(expected.apiKey.key);
  expect(caller).toMatchObject({ tenant: 'default', role: 'runner' });
});

it.each(FORMATS.slice(2))('a node of format %i opens intact', async (format) => {
  const fixture = unpack(format, 'node');
  await expectIntact(await start(fixture.dataDir), fixture);
});

describe('data of a newer format', () => {
  const newer = DATA_FORMAT + 1;
  const refusal = {
    ok: false,
    error: { code: 'DATA_TOO_NEW', details: { format: newer, known: DATA_FORMAT } },
  };

  it('is refused by its format, and left untouched', async () => {
    const { dataDir, folder } = unpack(DATA_FORMAT, 'node');
    fs.writeFileSync(join(dataDir, 'format.json'), JSON.stringify({ format: newer }));
    const before = digestsOf(dataDir);
    expect(await startNode({ dataDir, recoverJournal: true })).toMatchObject(refusal);
    expect(await startNode({ dataDir: join(dataDir, 'nodes/n1') })).toMatchObject(refusal);
    expect(await startNodeGroup({ dataDir, nodes: equalNodes(1) })).toMatchObject(refusal);
    expect(await askStoppedNode(dataDir, RUNS, timers)).toMatchObject(refusal);
    expect(await openRegistry({ dataDir })).toMatchObject(refusal);
    expect(await backUp(dataDir, join(folder, 'backup'))).toMatchObject(refusal);
    expect(await planNuke(dataDir)).toMatchObject(refusal);
    expect(await doctor(dataDir)).toMatchObject({
      verdict: 'fail',
      found: expect.stringContaining(`its format is ${newer}`),
    });
    expect(digestsOf(dataDir)).toEqual(before);
  });

  it('is refused in a single event too', async () => {
    const event = {
      sequence: 1,
      stream: 's',
      streamSequence: 1,
      atMs: 0,
      type: 't',
      body: null,
      hash: '',
      format: newer,
    };
    const journal = { ...memoryJournal({ clock }), read: async () => success([event]) };
    expect(await upcasting(journal as Journal, 'data').read('s')).toMatchObject(refusal);
  });
});

describe('doctor fails on data that a node cannot open', () => {
  it('an event that passes the hash check but cannot be indexed', async () => {
    const { dataDir } = unpack(DATA_FORMAT, 'node');
    const stores = valueIn(await openStores(dataDir, realPorts, false));
    valueIn(await stores.journal.append('run/run-0', [{ type: 'run.started', body: {} }]));
    await closeStores(stores);
    expect(await doctor(dataDir)).toMatchObject({ verdict: 'fail' });
  });

  it.each(['skills/notes@1.0.0.json', 'node.key', 'format.json'])('a damaged %s', async (file) => {
    const { dataDir } = unpack(1, 'node');
    fs.writeFileSync(join(dataDir, file), '{}');
    expect(await startNode({ dataDir })).toMatchObject({ ok: false });
    expect(await doctor(dataDir)).toMatchObject({
      verdict: 'fail',
      found: expect.stringContaining(file),
    });
  });
});
