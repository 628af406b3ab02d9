/** Which sandbox host the runs of one workflow go to. */
import { expect, it } from 'vitest';
import { WorkflowLanes } from '../../../actors/index.ts';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { NO_USAGE, success } from '../../../contracts/index.ts';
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
