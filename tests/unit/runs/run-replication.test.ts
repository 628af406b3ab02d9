/**
 * Replicated event histories: each log entry has one writer, and other nodes can read a log
 * wherever its writer stopped.
 */
import { describe, expect, it } from 'vitest';
import {
  portsOf,
  SimulatedLife,
  seededRandom,
  simulatedState,
  simulatedTime,
} from '../../../chaos/environment/index.ts';
import {
  failure,
  type JournalEvent,
  type Json,
  type NodeId,
  type RunId,
  type SharedState,
  success,
} from '../../../contracts/index.ts';
import { RunFailover, type RunFailoverParts } from '../../../runs/failover/run-failover.ts';
import { RunReplicator } from '../../../runs/failover/run-replication.ts';
import { RunIndex } from '../../../runs/history/run-index.ts';
import { recordOf } from '../../../runs/history/run-record.ts';
import { Contents, memoryJournal, memoryState } from '../../../store/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';
import { recordingLog } from '../../support/systems.ts';

const RUN = 'run-0000000000000001' as RunId;
const [A, B] = ['n-a', 'n-b'] as NodeId[] as [NodeId, NodeId];

const NOT_NOW = { operation: 'get', key: '', reason: 'not now', mayHaveHappened: false };

function setUp() {
  const time = simulatedTime();
  const state = memoryState();
  const member = (node: NodeId, through: SharedState = state) => {
    const journal = memoryJournal(time);
    const random = seededRandom(node);
    const contents = new Contents(journal, time.clock);
    const parts = { state: through, node, journal, contents, timers: time.timers, random };
    const shared = new RunReplicator({ ...parts, isNeeded: () => true });
    const write = (type: string, body: Json = {}) =>
      journal.append(`run/${RUN}`, [{ type, body }]).then(() => shared.replicate(RUN));
    const events = async () => {
      const read = await journal.read(`run/${RUN}`);
      return read.ok ? read.value.map(({ type }) => type) : [];
    };
    const adopt = async (owner: NodeId) => {
      const found: RunId[] = [];
      const logs = shared.logsOf(owner);
      await logs.caughtUp();
      await shared.adopt(owner, logs.all(), (runs) => found.push(...runs));
      logs.close();
      return found;
    };
    /** Finishes enough runs that the next one reuses the slot of the oldest finished run. */
    const doOthers = async () => {
      for (let at = 0; at < 99; at++) {
        const run = `run-1${String(at).padStart(15, '0')}` as RunId;
        await journal.append(`run/${run}`, [{ type: 'run.started', body: {} }]);
        await shared.replicate(run);
        await journal.append(`run/${run}`, [{ type: 'run.completed', body: {} }]);
        await shared.replicate(run);
        shared.end(run);
      }
    };
    return { journal, contents, shared, write, events, adopt, doOthers };
  };
  return { time, state, member };
}

describe('a run that two nodes believe they own', () => {
  it('belongs to the node that writes next, and the other learns that it has lost it', async () => {
    const { member } = setUp();
    const [a, b] = [member(A), member(B)];
    await a.write('run.started');
    expect(await a.write('step.started')).toBe('kept');
    expect(await b.adopt(A)).toEqual([RUN]);
    expect(await b.events()).toEqual(['run.started', 'step.started']);
    expect(await b.write('run.resumed')).toBe('kept');
    expect(await a.write('attempt.started')).toBe('lost');
    expect(await b.write('run.completed')).toBe('kept');
    expect(await member('n-c' as NodeId).adopt(A)).toEqual([]);
  });

  it('stays lost for a node that rereads its log', async () => {
    const { member } = setUp();
    const [a, b] = [member(A), member(B)];
    await a.write('run.started');
    await b.adopt(A);
    await b.write('run.resumed');
    await a.adopt(A);
    expect(await a.write('attempt.started')).toBe('lost');
  });
});

it('a node finds the signals and cancellations that it accepted but could not replicate', async () => {
  const { member } = setUp();
  const [a, b] = [member(A), member(B)];
  await a.write('run.started');
  const signal = { name: 'go', by: 'ada' };
  await a.write('run.signalled', { ...signal, value: { value: 1 } });
  const commands: readonly JournalEvent[] = [
    { type: 'run.signalled', body: { ...signal, name: 'pay', value: { value: 2 } } },
    { type: 'run.completed', body: { outcome: { ok: false, error: { code: 'RUN_CANCELLED' } } } },
  ];
  await a.journal.append(`run/${RUN}`, commands);
  await b.adopt(A);
  await b.write('run.resumed');
  const logs = a.shared.logsOf(A);
  await logs.caughtUp();
  const pay = { name: 'pay', by: 'ada', value: 2 };
  expect(await a.shared.missedCommands(logs)).toEqual([{ run: RUN, signal: pay }, { run: RUN }]);
  logs.close();
});

it('a partly written frame does not keep other nodes from reading the rest', async () => {
  const { state, member } = setUp();
  let left = 3;
  const dying: SharedState = {
    ...state,
    create: async (key, value) =>
      left-- > 0
        ? state.create(key, value)
        : new Promise<never>(() => undefined).then(() =>
            failure('STATE_UNAVAILABLE', { operation: '', key, reason: '', mayHaveHappened: true }),
          ),
  };
  const a = member(A, dying);
  await a.write('run.started');
  const large = a.contents.store('x'.repeat(50_000)).stored as unknown as Json;
  void a.write('attempt.succeeded', { output: large });
  await new Promise((done) => setImmediate(done));
  const b = member(B);
  expect(await b.adopt(A)).toEqual([RUN]);
  expect(await b.events()).toEqual(['run.started']);
  await b.write('run.resumed');
  const c = member('n-c' as NodeId);
  expect(await c.adopt(A)).toEqual([RUN]);
  expect(await c.events()).toEqual(['run.started', 'run.resumed']);
});

it('a lost entry of an earlier run does not make a node lose its next run', async () => {
  const { state, member } = setUp();
  const a = member(A);
  await a.write('run.started');
  await a.write('run.completed');
  a.shared.end(RUN);
  await a.doOthers();
  const before = valueIn(await state.keys('log.'));
  const [entry = ''] = before.toSorted();
  valueIn(await state.delete(entry));
  const next = 'run-0000000000000002' as RunId;
  await a.journal.append(`run/${next}`, [{ type: 'run.started', body: {} }]);
  expect(await a.shared.replicate(next)).toBe('kept');
  expect(valueIn(await state.keys('log.')).toSorted()).toEqual(before.toSorted());
});

describe('writes that a server lost in a power failure', () => {
  /** Node A has written three events, and the server loses its last `writes` writes. */
  async function afterLoss(writes: number, last: string) {
    const { time, member } = setUp();
    const server = simulatedState(time, seededRandom('power'));
    const joined = (node: NodeId) => member(node, server.join(node, new SimulatedLife()));
    const [a, b] = [joined(A), joined(B)];
    const done = async <T>(work: Promise<T>): Promise<T> => {
      await time.advance(10_000);
      return work;
    };
    await done(Promise.resolve(a.shared.watchOwners(() => undefined)));
    for (const type of ['run.started', 'attempt.reached', last]) await done(a.write(type));
    if (last === 'run.completed') a.shared.end(RUN);
    server.faults.flushMs = 120_000;
    expect(server.crash(writes)).toBe(writes);
    await time.advance(1_000);
    server.heal();
    return { server, a, b, done, pass: () => time.advance(10_000) };
  }

  it.each([1, 2, 3, 4])(
    'are repeated (%i writes), so a finished run stays finished',
    async (writes) => {
      const { server, b, done, pass } = await afterLoss(writes, 'run.completed');
      await pass();
      expect(await done(b.adopt(A))).toEqual([]);
      const keys = await done(server.join('reader', new SimulatedLife()).keys(''));
      expect(valueIn(keys)).toEqual(['home.n-a', 'log.n-a.0.0', 'log.n-a.0.1', 'log.n-a.0.2']);
    },
  );

  it('leave no gap before later writes', async () => {
    const { a, b, done } = await afterLoss(2, 'attempt.succeeded');
    expect(await done(a.write('step.succeeded'))).toBe('kept');
    expect(await done(b.adopt(A))).toEqual([RUN]);
    expect(await b.events()).toEqual(await a.events());
  });

  it("do not overwrite another node's entries, and the first node loses the run", async () => {
    const { server, a, b, done, pass } = await afterLoss(1, 'attempt.succeeded');
    const heal = server.cut(A);
    expect(await done(b.adopt(A))).toEqual([RUN]);
    expect(await done(b.write('run.resumed'))).toBe('kept');
    heal();
    await pass();
    expect(await done(a.write('step.succeeded'))).toBe('lost');
    expect(await done(b.write('run.completed'))).toBe('kept');
  });
});

it('a node that stands in for another learns how its latest runs ended', async () => {
  const { member } = setUp();
  const [a, b] = [member(A), member(B)];
  const value = a.contents.store({ text: 'x'.repeat(5_000) }).stored as unknown as Json;
  await a.write('run.started');
  await a.write('run.completed', { outcome: { ok: true, output: value } });
  a.shared.end(RUN);
  expect(await b.adopt(A)).toEqual([]);
  const logs = b.shared.logsOf(A);
  await logs.caughtUp();
  await b.shared.copyFinished(A, logs.all());
  expect(await b.events()).toEqual(['run.started', 'run.completed']);
  const { hash } = value as { hash: string };
  expect(await b.journal.read(`content/${hash}`)).toMatchObject({ ok: true });
  logs.close();
});

describe('a restarted node', () => {
  const logsOf = async (shared: RunReplicator, owner: NodeId) => {
    const logs = shared.logsOf(owner);
    await logs.caughtUp();
    return logs;
  };

  it('resumes the runs that it wrote to last, and leaves the others to their new owners', async () => {
    const { member } = setUp();
    const [a, b] = [member(A), member(B)];
    const other = 'run-0000000000000002' as RunId;
    await a.write('run.started');
    await a.journal.append(`run/${other}`, [{ type: 'run.started', body: {} }]);
    await a.shared.replicate(other);
    await b.adopt(A);
    await b.write('run.resumed');
    const next = member(A);
    const found: RunId[] = [];
    await next.shared.recover(await logsOf(next.shared, A), (runs) => found.push(...runs));
    expect(found).toEqual([other]);
    expect([...next.shared.elsewhere]).toEqual([RUN]);
  });

  it('does not reuse the slot of an unfinished log', async () => {
    const { state, member } = setUp();
    const [a, b] = [member(A), member(B)];
    await a.write('run.started');
    await b.adopt(A);
    await b.write('run.resumed');
    // A log that the node cannot read now must be left in place.
    let isBlind = true;
    const get: SharedState['get'] = async (key) =>
      isBlind ? failure('STATE_UNAVAILABLE', NOT_NOW) : state.get(key);
    const next = member(A, { ...state, get });
    await next.shared.recover(await logsOf(next.shared, A), () => undefined);
    const later = 'run-0000000000000002' as RunId;
    await next.journal.append(`run/${later}`, [{ type: 'run.started', body: {} }]);
    isBlind = false;
    expect(await next.shared.replicate(later)).toBe('kept');
    expect(await b.write('attempt.started')).toBe('kept');
    expect(valueIn(await state.keys('log.n-a.0.'))).toHaveLength(3);
  });

  it('cannot write to a log whose slot has been reused', async () => {
    const { member } = setUp();
    const [a, b] = [member(A), member(B)];
    await a.write('run.started');
    await a.write('step.started');
    await b.adopt(A);
    await a.write('run.completed');
    a.shared.end(RUN);
    await a.doOthers();
    const next = 'run-0000000000000002' as RunId;
    for (const type of ['run.started', 'step.started', 'attempt.started']) {
      await a.journal.append(`run/${next}`, [{ type, body: {} }]);
      expect(await a.shared.replicate(next)).toBe('kept');
    }
    expect(await b.write('run.resumed')).toBe('lost');
  });
});

it('replicates the values that events reference, and frees the slot of a finished run', async () => {
  const { member } = setUp();
  const [a, b] = [member(A), member(B)];
  const value = { text: 'é"\n'.repeat(20_000) };
  const stored = a.contents.store(value).stored as unknown as Json;
  await a.write('run.started');
  await a.write('attempt.succeeded', { output: stored });
  await b.adopt(A);
  const { hash } = stored as { hash: string };
  expect(await b.journal.read(`content/${hash}`)).toMatchObject({ ok: true });
  await a.write('run.completed', { outcome: { ok: false } });
  a.shared.end(RUN);
  // The failed run is retried, which starts a new log.
  await a.write('run.retried');
  const c = member('n-c' as NodeId);
  expect(await c.adopt(A)).toEqual([RUN]);
  expect((await c.events()).at(-1)).toBe('run.retried');
});

describe("failover of another node's runs", () => {
  /**
   * Starts a node that stands in for node B. The test controls whether B is a known member and
   * whether it responds.
   */
  async function standIn() {
    const time = simulatedTime();
    const { state, member } = setUp();
    const owner = member(B);
    owner.shared.watchOwners(() => undefined);
    const known = new Set([A]);
    const members = () =>
      [...known].map((node) => ({ node, status: 'alive', facts: { labels: {}, load: 0 } }));
    const resumed: RunId[] = [];
    const runs = {
      resume: (more: readonly RunId[]) => resumed.push(...more),
      leave: async () => undefined,
      share: () => undefined,
      wakeDue: async () => undefined,
    };
    const now = { answers: false, takesWork: true, room: 1 };
    const ports = portsOf(new SimulatedLife(), time, seededRandom('homes'));
    const failover = new RunFailover({
      hearApprovals: async () => undefined,
      system: { node: A, log: recordingLog().log },
      ports,
      journal: memoryJournal(time),
      members,
      runs: () => runs,
      unfinished: async () => [],
      open: async () => [],
      openState: async () => success({ ...state, room: async () => success(now.room) }),
      answers: async () => now.answers,
      takesWork: () => now.takesWork,
    } as unknown as RunFailoverParts);
    await failover.open();
    await time.advance(7_000);
    return { time, home: owner, known, homes: failover, resumed, now };
  }

  it('does not happen when that node has just joined, and happens when it is gone', async () => {
    const { time, home: owner, known, homes: failover, resumed } = await standIn();
    known.add(B);
    await owner.write('run.started');
    await time.advance(4_000);
    expect(resumed).toEqual([]);
    known.delete(B);
    failover.reconsider();
    await time.advance(10_000);
    expect(resumed).toEqual([RUN]);
    await failover.close();
  });

  it('does not happen while that node responds, even if it is not a known member yet', async () => {
    const { time, home: owner, homes: failover, resumed, now } = await standIn();
    now.answers = true;
    await owner.write('run.started');
    await time.advance(10_000);
    expect(resumed).toEqual([]);
    now.answers = false;
    await time.advance(2_000);
    expect(resumed).toEqual([RUN]);
    await failover.close();
  });

  it('reports when the cluster has no space for another history, and when it has again', async () => {
    const { time, homes: failover, known, now } = await standIn();
    known.add(B);
    now.room = 0.05;
    await time.advance(6_000);
    expect(failover.hasRoom()).toBe(false);
    known.delete(B);
    expect(failover.hasRoom(), 'a lone node replicates nothing').toBe(true);
    known.add(B);
    now.room = 0.5;
    await time.advance(6_000);
    expect(failover.hasRoom()).toBe(true);
    await failover.close();
  });

  it('is not done by a node that is stopping', async () => {
    const { time, home: owner, homes: failover, resumed, now } = await standIn();
    now.takesWork = false;
    await owner.write('run.started');
    await time.advance(10_000);
    expect(resumed).toEqual([]);
    await failover.close();
  });
});

it('a node takes back a run that it handed over and no other node resumed', async () => {
  const { member } = setUp();
  const a = member(A);
  await a.write('run.started');
  await a.write('run.parked', { wakeAtMs: null });
  a.shared.release(RUN);
  await a.journal.append(`run/${RUN}`, [{ type: 'run.moved', body: {} }]);
  // The next incarnation has the same journal.
  expect(await a.adopt(A)).toEqual([RUN]);
  expect((await a.events()).at(-1)).toBe('run.resumed');
  expect(await a.write('run.parked', { wakeAtMs: null })).toBe('kept');
});

it('a paused run stays paused, however often its node restarts', async () => {
  const { member } = setUp();
  const a = member(A);
  const index = new RunIndex(a.journal, simulatedTime().timers);
  await a.write('run.started', { plan: 'p', skills: [], correlationId: 'c', tenant: 't', node: A });
  await a.write('run.paused', { by: 'ada' });
  for (let incarnation = 0; incarnation < 3; incarnation++) {
    a.shared.release(RUN);
    await a.journal.append(`run/${RUN}`, [{ type: 'run.moved', body: {} }]);
    expect(valueIn(await index.find(RUN))).toBeUndefined();
    expect(await a.adopt(A)).toEqual([RUN]);
    expect(valueIn(await index.find(RUN))).toMatchObject({ state: 'paused' });
    expect(recordOf(valueIn(await a.journal.read(`run/${RUN}`)))?.paused).toMatchObject({
      by: 'ada',
    });
  }
  index.close();
});

it('an unreplicated run is not considered lost if its node stops while the cluster is unreachable', async () => {
  const time = simulatedTime();
  const journal = memoryJournal(time);
  const away = async () => failure('STATE_UNAVAILABLE', NOT_NOW);
  const shared = new RunReplicator({
    state: { ...memoryState(), get: away, create: away, update: away },
    node: A,
    journal,
    contents: new Contents(journal, time.clock),
    random: seededRandom('away'),
    timers: time.timers,
    isNeeded: () => true,
  });
  await journal.append(`run/${RUN}`, [{ type: 'run.started', body: {} }]);
  let kept: string | undefined;
  void shared.replicate(RUN).then((how) => {
    kept = how;
  });
  await time.advance(10_000);
  shared.close();
  await time.advance(10_000);
  expect(kept).toBeUndefined();
});

it("a node that died before replicating a run's end replicates it first, so the run is not repeated", async () => {
  const { member } = setUp();
  const a = member(A);
  await a.write('run.started');
  // The next incarnation has the same journal, but none of the in-memory state.
  await a.journal.append(`run/${RUN}`, [
    { type: 'run.completed', body: { outcome: { ok: true } } },
  ]);
  a.shared.release(RUN);
  expect(await a.adopt(A)).toEqual([]);
  await a.shared.settled();
  expect(await member(B).adopt(A)).toEqual([]);
});
