/** Which sandbox host the runs of one workflow go to. */
import { expect, it } from 'vitest';
import { resourcesOf, WorkflowLanes } from '../../../actors/index.ts';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { failure, NO_USAGE, success } from '../../../contracts/index.ts';
import { runRequest } from '../../support/sandbox.ts';

const timers = { immediate: setImmediate };

/** Returns the number of lanes that the last wave of runs used. */
async function lanesUsed({ runs, cores, slots = 8, isIdle = false, bundleShare = 0 }) {
  const lanes = new Set();
  const ask = async (_pool, _type, { lane, input }) => {
    lanes.add(lane);
    const reports = input.activations.map(() => ({ commands: [], logs: [], status: '' }));
    return { kind: 'answered', value: { result: success(reports), usage: NO_USAGE } };
  };
  const sandbox = new WorkflowLanes(
    { clock: simulatedTime().clock, timers, ask },
    {},
    { cores, hosts: slots },
  );
  const { skill, tenant, resources } = runRequest('source');
  const source = skill.source.padEnd(bundleShare * resources.memoryMiB * 2 ** 20);
  const program = { skill: { ...skill, source }, tenant, contract: { resources, grants: {} } };
  const activate = (session) => session.activate({ from: 0, inputs: [] });
  for (let wave = 0; wave < 4; wave++) {
    lanes.clear();
    const sessions = Array.from({ length: runs }, () => sandbox.open(program));
    if (isIdle) for (const session of sessions) await activate(session);
    else await Promise.all(sessions.map(activate));
    for (const session of sessions) session.close();
  }
  return lanes.size;
}

it.each([
  ['a few busy runs share one lane', { runs: 8, cores: 4 }, 1],
  ['many runs that mostly wait share one lane', { runs: 60, cores: 4, isIdle: true }, 1],
  [
    'the runs of a large bundle spread before they overflow a host',
    { runs: 60, cores: 4, isIdle: true, bundleShare: 1 / 64 },
    3,
  ],
  ['many busy runs get a lane for each core', { runs: 60, cores: 2 }, 2],
  ['busy runs on one core share one lane', { runs: 60, cores: 1 }, 1],
  ['runs that fill the lanes get more than one for each core', { runs: 150, cores: 2 }, 3],
  ['a backlog leaves half of the slots to other skills', { runs: 400, cores: 2, slots: 4 }, 2],
  ['a backlog on a node with one slot shares one lane', { runs: 400, cores: 2, slots: 1 }, 1],
])('%s', async (_name, load, lanes) => {
  expect(await lanesUsed(load)).toBe(lanes);
});

const DONE = { commands: [], logs: [], status: '' };

/** `execute` gets the first input of each activation of a batch. */
function lanesWith(execute, usage = NO_USAGE) {
  const laneOfInput = new Map();
  const ask = async (_pool, _type, { lane: name, input }) => {
    const inputs = input.activations.map(({ inputs }) => inputs[0][1]);
    const [lane] = name.split(' ');
    for (const each of inputs) laneOfInput.set(each, lane);
    return { kind: 'answered', value: { result: execute(inputs), usage } };
  };
  const sandbox = new WorkflowLanes(
    { clock: simulatedTime().clock, timers, ask, tell: () => {} },
    {},
  );
  const { skill, tenant, resources } = runRequest('source');
  const open = () => {
    const session = sandbox.open({ skill, tenant, contract: { resources, grants: {} } });
    return (from, input) => session.activate({ from, inputs: [[0, input]], isReplay: false });
  };
  /** Keeps the shared lane busy, so that the next activations form one batch. */
  const occupy = () => void open()(0, 'first');
  return { open, occupy, laneOfInput };
}

/** An input names the report that it gets. Those after a limit are deferred. */
const asNamed = (inputs) => {
  const culprit = inputs.findIndex((input) => input === 'cpu' || input === 'heap');
  return success(
    inputs.map((input, at) => {
      if (at === culprit) return input;
      if (culprit >= 0 && at > culprit) return { ...DONE, deferred: 1 };
      return input === 'lost' ? null : DONE;
    }),
  );
};

it('the runs that advance in one turn of the event loop share a batch', async () => {
  const batches = [];
  const { open } = lanesWith((inputs) => batches.push(inputs) && asNamed(inputs));
  await Promise.all([open(), open(), open()].map((run, at) => run(0, `run ${at}`)));
  expect(batches).toEqual([['run 0', 'run 1', 'run 2']]);
});

it('only the run that exceeds the CPU limit fails, and the others stay in their lane', async () => {
  const { open, occupy, laneOfInput } = lanesWith(asNamed);
  occupy();
  const reports = await Promise.all(['before', 'cpu', 'after'].map((input) => open()(0, input)));
  expect(reports.map(({ value, error }) => value ?? error.code)).toEqual([
    DONE,
    'SKILL_CPU_EXCEEDED',
    DONE,
  ]);
  expect(new Set(laneOfInput.values())).toEqual(new Set(['0']));
});

it('the runs of a batch that fails as a whole are tried one by one, and the culprit leaves their lane', async () => {
  const { open, occupy, laneOfInput } = lanesWith((inputs) =>
    inputs.includes('crash')
      ? failure('SANDBOX_DIED', { skill: 's', exit: 'abort' })
      : asNamed(inputs),
  );
  const [good, bad] = [open(), open()];
  const round = () => {
    occupy();
    return Promise.all([good(0, 'good'), bad(0, 'crash')]);
  };
  expect(await round()).toEqual([success(null), success(null)]);
  expect(await round()).toEqual([success(DONE), success(null)]);
  expect(await round()).toMatchObject([success(DONE), { error: { code: 'SANDBOX_DIED' } }]);
  expect([laneOfInput.get('good'), laneOfInput.get('crash')]).toEqual(['alone', 'exclusive']);
});

it('a run leaves a lane whose other runs keep ending the host', async () => {
  const { open, laneOfInput } = lanesWith(asNamed);
  const victim = open();
  const lanes = [];
  for (let round = 0; round < 3; round++) {
    await open()(0, 'cpu');
    await victim(1, 'lost');
    lanes.push(laneOfInput.get('lost'));
  }
  expect(lanes).toEqual(['0', '0', 'alone']);
});

it.each([
  ['runs that overflow a host together are spread over more lanes', 'fits', DONE, '1'],
  ['a run that overflows a host of its own fails, and spreads no others', 'heap', undefined, '0'],
])('%s', async (_name, alone, value, nextLane) => {
  const { open, laneOfInput } = lanesWith(asNamed);
  for (let count = 0; count < 5; count++) await open()(0, 'holds');
  const last = open();
  expect(await last(0, 'heap')).toEqual(success(null));
  expect((await last(0, alone)).value).toEqual(value);
  expect(laneOfInput.get(alone)).toBe('exclusive');
  await open()(0, 'next');
  expect(laneOfInput.get('next')).toBe(nextLane);
});

it('a host that defers its whole batch is not sent it again', async () => {
  const { open } = lanesWith(() => success([{ ...DONE, deferred: 1 }]));
  expect(await open()(0, 'any')).toMatchObject({ error: { code: 'SKILL_OUTPUT_INVALID' } });
});

it('a run that reaches the CPU limit beside a large heap fails only if it does so again alone', async () => {
  const { open, laneOfInput } = lanesWith(asNamed, { ...NO_USAGE, heapPeakBytes: 2 ** 26 });
  const run = open();
  expect(await run(0, 'cpu')).toEqual(success(null));
  expect(await run(0, 'cpu')).toMatchObject({ error: { code: 'SKILL_CPU_EXCEEDED' } });
  expect(laneOfInput.get('cpu')).toBe('alone');
});

/** Returns the first call of the pool for each of some workflows of one deployment. */
async function deployedCalls(lengths, options = {}) {
  const calls = [];
  const ask = async (_pool, _type, call) => {
    calls.push(call);
    return { kind: 'answered', value: { result: success([DONE]), usage: NO_USAGE } };
  };
  const sandbox = new WorkflowLanes({ clock: simulatedTime().clock, timers, ask }, {}, options);
  const { skill, tenant, resources } = runRequest('source');
  const contract = { resources: { ...resources, memoryMiB: 96 }, grants: {} };
  const deployment = { name: 'shop', version: '1', workflows: ['a', 'b'] };
  for (const [at, length] of lengths.entries()) {
    const own = { ...skill, deployment, contentHash: `${at}`, source: `${at}`.padEnd(length) };
    await sandbox.open({ skill: own, tenant, contract }).activate({ from: 0, inputs: [] });
  }
  return calls;
}

it.each([
  ['share a host', [10, 10], {}, 1],
  ['share none if the node forbids it', [10, 10], { sharesHosts: false }, 2],
  ['leave a large bundle its own host', [10, 10, 2e6], {}, 2],
  ['take another host when their modules have filled one', Array(13).fill(1e6), {}, 2],
])('the workflows of a deployment %s', async (_, lengths, options, hosts) => {
  const calls = await deployedCalls(lengths, options);
  expect(new Set(calls.map(({ skill, lane }) => skill.contentHash + lane)).size).toBe(hosts);
});

it('the host of a deployment has room for the limits of its calls', async () => {
  const [{ skill, resources }] = await deployedCalls([10]);
  expect(resourcesOf(skill.manifest)).toEqual(resources);
});

it.each([
  ['share a context apart from those that do not', true, [true, undefined, true], 2, 0],
  [
    'get fresh contexts and one warning if the node forbids sharing',
    false,
    [undefined, undefined, undefined],
    1,
    1,
  ],
])('runs with reuseContext %s', async (_, sharesHosts, flags, lanes, warnings) => {
  const [calls, lines] = [[], []];
  const ask = async (_pool, _type, call) => {
    calls.push(call);
    const result = success([{ commands: [], logs: [], status: '' }]);
    return { kind: 'answered', value: { result, usage: NO_USAGE } };
  };
  const log = { warn: (line) => lines.push(line) };
  const system = { clock: simulatedTime().clock, timers, ask, log };
  const sandbox = new WorkflowLanes(system, {}, { sharesHosts });
  const { skill, tenant, resources } = runRequest('source');
  for (const reusesContext of [true, false, true]) {
    const program = { skill, tenant, contract: { resources, grants: {} }, reusesContext };
    await sandbox.open(program).activate({ from: 0, inputs: [] });
  }
  expect(calls.map(({ input }) => input.reusesContext)).toEqual(flags);
  expect(new Set(calls.map(({ lane }) => lane)).size).toBe(lanes);
  expect(lines).toEqual(Array(warnings).fill(expect.stringContaining('reuseContext')));
});
