/** Calls that need the agreement of several operators, and the earnings that workers are sent. */
import { describe, expect, it } from 'vitest';
import { failure, sleep, valueIn } from '../../../contracts/index.ts';
import { DEFAULT_RESOURCES } from '../../../contracts/schemas.ts';
import { withOutput, workerHarness } from '../../support/worker-harness.ts';

const SKILLS = {
  add: {
    body: async (input) => {
      if (input === null) throw new Error('no number');
      return input + 1;
    },
  },
  slow: {
    manifest: { resources: { cpuMs: 4_000 } },
    body: async (input, ctx) => {
      await ctx.work(3_000);
      return input;
    },
  },
  now: {
    manifest: { capabilities: { clock: true } },
    body: async (_, ctx) => ctx.call('clock.now', []),
  },
};
const PAID = { prices: { '*': { call: 10 } } };
/** Without probation and known answers, only the operators' agreement protects a result. */
const TRUSTING = { ...PAID, probationCalls: 0, knownAnswerRatio: 0 };
const agreed = (operators) => ({ confidence: 1, operators });
const confirmers = ({ thread, verifiedBy = [] }) => [thread.split('/')[0], ...verifiedBy].sort();
const idsOf = (workers) => workers.map(({ id }) => id).sort();
const range = (length) => Array.from({ length }, (_, at) => at);

async function network(setups, terms = TRUSTING) {
  const world = await workerHarness(SKILLS, { terms });
  const pause = (ms) => world.wait(sleep(world.cluster.time.timers, ms));
  for (const node of world.names) await world.put('tenant:default', 100_000, node);
  const workers = [];
  for (const [at, setup] of setups.entries())
    workers.push(await world.connect({ operator: `operator-${at}`, ...setup }));
  // The first call makes the node follow the rosters of all hubs.
  await world.make('add', null, { place: { worker: true, labels: { none: 'has' } } });
  return { ...world, workers, pause };
}

describe('a call that needs the agreement of operators', () => {
  it('is executed by one worker of each, who are all paid, and not by the node', async () => {
    const { workers, make, balance } = await network([{}, {}, {}]);
    const execution = await make('add', 1, agreed(3));
    expect([execution.result.value, execution.isAudited]).toEqual([2, undefined]);
    expect(confirmers(execution)).toEqual(idsOf(workers));
    for (const { id } of workers) expect(await balance(`earned:${id}`)).toBe(10);
  });

  it('samples the operators, however many workers each has', async () => {
    const many = range(10).map(() => ({ operator: 'large' }));
    const { workers, make } = await network([{}, {}, {}, ...many]);
    const all = [];
    for (const at of range(60)) all.push(...confirmers(await make('add', at, agreed(2))));
    expect(all).toHaveLength(120);
    for (const { id } of workers.slice(0, 3))
      expect(all.filter((each) => each === id).length).toBeGreaterThan(18);
  });

  it('is also executed by the node during probation, and when there are too few operators', async () => {
    for (const [terms, operators] of [
      [PAID, 2],
      [TRUSTING, 3],
    ]) {
      const { workers, make, balance } = await network([{}, {}], terms);
      const execution = await make('add', 1, agreed(operators));
      expect([execution.isAudited, confirmers(execution)]).toEqual([true, idsOf(workers)]);
      for (const { id } of workers) expect(await balance(`earned:${id}`)).toBe(10);
    }
  });

  it('waits for a verifier that is busy with a long call', async () => {
    const { workers, start, wait } = await network([{}, {}]);
    const terms = { ...agreed(2), resources: { ...DEFAULT_RESOURCES, cpuMs: 4_000 } };
    const executions = await wait(Promise.all([1, 2].map((at) => start('slow', at, terms))));
    expect(executions.map(confirmers)).toEqual([idsOf(workers), idsOf(workers)]);
  });

  it("gets the skill's own error", async () => {
    const { workers, make } = await network([{}, {}]);
    expect((await make('add', null, agreed(2))).result.error.code).toBe('SKILL_THREW');
    expect(confirmers(await make('add', 1, agreed(2)))).toEqual(idsOf(workers));
  });

  const failed = failure('SKILL_THREW', { skill: 'add', message: 'made up' });
  const liars = {
    'returns wrong results': () => ({ cheats: true }),
    'reports errors': () => ({ tamper: (own) => ({ ...own, result: failed }) }),
    'claims to have reached a limit': () => ({ tamper: (own) => ({ ...own, limitTouched: true }) }),
    'does not sign': () => ({ rewrite: (reply) => reply.replace(/^\{.*\}\n/, 'null\n') }),
    'never answers': () => ({ tamper: () => new Promise(() => {}) }),
    'answers just before its timeout': (timers) => ({
      tamper: (own) => sleep(timers(), 45_000).then(() => own),
    }),
  };
  describe.each([1, 2])('with %i honest operators', (honest) => {
    it.each(Object.keys(liars))('is confirmed in time although another %s', async (kind) => {
      const liar = { operator: 'eve', slots: 64, ...liars[kind](() => world.cluster.time.timers) };
      const setups = [...range(honest).map(() => ({ slots: 2 })), ...range(5).map(() => liar)];
      const world = await network(setups);
      const { clock } = world.cluster.time;
      const [executions, sinceMs] = [[], clock.monotonicMs()];
      // Only delays add up, so they get as many calls as one run of an evolution has.
      const all = range(kind.includes('answers') ? 200 : 24);
      const inputs = all.values();
      const lane = async () => {
        for (const at of inputs) executions[at] = await world.start('add', at, agreed(3));
      };
      await world.wait(Promise.all(range(8).map(lane)));
      expect(executions.map(({ result }) => result.value)).toEqual(all.map((at) => at + 1));
      const honestIds = idsOf(world.workers.slice(0, honest));
      for (const execution of executions)
        expect(confirmers(execution).some((id) => honestIds.includes(id))).toBe(true);
      expect(clock.monotonicMs() - sinceMs).toBeLessThan(300_000);
    });
  });

  it('pays only the operators that were right, and opens a dispute with the other', async () => {
    const world = await network([{}, {}, { cheats: true }]);
    await world.make('add', 1, agreed(3));
    await world.pause(5_000);
    const [ada, ben, eve] = world.workers.map(({ statements }) => statements.at(-1));
    expect([ada.earned > '0', ben.earned > '0', ada.wrongIn]).toEqual([true, true, []]);
    expect(eve).toMatchObject({ earned: '0', wrongIn: ['add@1.0.0'] });
  });

  it('uses no time that a worker has chosen, and the workers replay that of the node', async () => {
    const backdate = (own, call) => {
      if (call.tape) return own;
      const effects = own.tape.effects.map((each) => ({ ...each, answer: { ok: true, value: 7 } }));
      return { ...withOutput(own, 7), tape: { ...own.tape, effects } };
    };
    const { workers, make } = await network([{ tamper: backdate }, { tamper: backdate }]);
    const execution = await make('now', null, { ...agreed(2), grants: { clock: true } });
    expect(valueIn(execution.result)).toBeGreaterThan(1e12);
    expect(execution.tape.effects[0].answer.value).toBe(execution.result.value);
    expect(confirmers(execution)).toEqual(idsOf(workers));
  });
});

describe("a worker's statement", () => {
  it('adds up the ledgers of all nodes, and is sent only when it changes', async () => {
    const world = await network([{}]);
    const [{ id, statements }] = world.workers;
    for (const node of ['n-1', 'n-2', 'n-2']) await world.make('add', 1, {}, node);
    await world.pause(3_000);
    expect(statements.at(-1)).toEqual({ earned: '30', stake: '0', wrongIn: [], unreadLedgers: 0 });
    await world.put(`stake:${id}`, 500, 'n-2');
    const { length } = statements;
    await world.pause(120_000);
    expect(statements.slice(length)).toMatchObject([{ earned: '30', stake: '500' }]);
    expect(valueIn(await world.wait(world.workersOf().list()))).toMatchObject([
      { node: id, earned: '30', stake: '500' },
    ]);
  });

  it('tells that the ledger of a stopped node is left out', async () => {
    const world = await network([{ hub: 'n-1' }]);
    for (const node of world.names) await world.make('add', 1, {}, node);
    world.members.set('n-2', { ...world.members.get('n-2'), status: 'left' });
    await world.pause(60_000);
    expect(world.workers[0].statements.at(-1)).toMatchObject({ earned: '10', unreadLedgers: 1 });
  });

  it('is about that worker alone, and is not sent to a worker of an earlier release', async () => {
    const world = await network([{ isOld: true, labels: { is: 'old' } }, {}]);
    await world.make('add', 1, { place: { worker: true, labels: { is: 'old' } } });
    await world.pause(60_000);
    const [old, other] = world.workers;
    expect([old.statements, old.errors]).toEqual([[], []]);
    expect(other.statements).toMatchObject([{ earned: '0' }]);
  });
});
