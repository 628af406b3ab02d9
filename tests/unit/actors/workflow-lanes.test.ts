/** Which sandbox host the runs of one workflow go to. */
import { expect, it } from 'vitest';
import { WorkflowLanes } from '../../../actors/index.ts';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { failure, NO_USAGE, success } from '../../../contracts/index.ts';
import { runRequest } from '../../support/sandbox.ts';

/** Returns the number of lanes that the last wave of runs used. */
async function lanesUsed({ runs, cores, slots = 8, isIdle = false }) {
  const lanes = new Set();
  const ask = async (_pool, _type, { lane, input }) => {
    lanes.add(lane);
    const reports = input.activations.map(() => ({ commands: [], logs: [], status: '' }));
    return { kind: 'answered', value: { result: success(reports), usage: NO_USAGE } };
  };
  const sandbox = new WorkflowLanes({ clock: simulatedTime().clock, ask }, {}, cores, slots);
  const { skill, tenant, resources } = runRequest('source');
  const program = { skill, tenant, contract: { resources, grants: {} } };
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
  ['many busy runs get a lane for each core', { runs: 60, cores: 2 }, 2],
  ['busy runs on one core share one lane', { runs: 60, cores: 1 }, 1],
  ['runs that fill the lanes get more than one for each core', { runs: 150, cores: 2 }, 3],
  ['a backlog leaves half of the slots to other skills', { runs: 400, cores: 2, slots: 4 }, 2],
  ['a backlog on a node with one slot shares one lane', { runs: 400, cores: 2, slots: 1 }, 1],
])('%s', async (_name, load, lanes) => {
  expect(await lanesUsed(load)).toBe(lanes);
});

/** Every batch with the input `endless` exceeds the CPU limit. */
function lanesWithLimit() {
  const laneOfInput = new Map();
  const ask = async (_pool, _type, { lane, input }) => {
    const inputs = input.activations.map(({ inputs }) => inputs[0][1]);
    for (const each of inputs) laneOfInput.set(each, lane.split(' ')[0]);
    const result = inputs.includes('endless')
      ? failure('SKILL_CPU_EXCEEDED', { limit: 1_000, unit: 'ms' })
      : success(inputs.map(() => ({ commands: [], logs: [], status: '' })));
    return { kind: 'answered', value: { result, usage: NO_USAGE } };
  };
  const sandbox = new WorkflowLanes({ clock: simulatedTime().clock, ask }, {});
  const { skill, tenant, resources } = runRequest('source');
  const open = () => {
    const session = sandbox.open({ skill, tenant, contract: { resources, grants: {} } });
    return (from, input) => session.activate({ from, inputs: [[0, input]], isReplay: false });
  };
  /** Keeps the shared lane busy, so that the next activations form one batch. */
  const occupy = () => void open()(0, 'first');
  return { open, occupy, laneOfInput };
}

it('an older run stays in its lane when a new run in its batch exceeds a limit', async () => {
  const { open, occupy, laneOfInput } = lanesWithLimit();
  const [older, fresh] = [open(), open()];
  occupy();
  const lost = await Promise.all([older(1, 'good'), fresh(0, 'endless')]);
  expect(lost).toEqual([success(null), success(null)]);
  expect(await older(0, 'good')).toMatchObject({ value: { commands: [] } });
  expect(await fresh(0, 'endless')).toMatchObject({ error: { code: 'SKILL_CPU_EXCEEDED' } });
  expect(Object.fromEntries(laneOfInput)).toMatchObject({ good: '0', endless: 'alone' });
});

it('an older run that exceeds a limit fails although new runs keep joining its batches', async () => {
  const { open, occupy } = lanesWithLimit();
  const older = open();
  const codes = [];
  for (let round = 0; round < 4; round++) {
    occupy();
    const [report] = await Promise.all([older(1, 'endless'), open()(0, 'good')]);
    codes.push(report.error?.code ?? 'lost');
  }
  expect(codes).toEqual(['lost', 'lost', 'lost', 'SKILL_CPU_EXCEEDED']);
});
