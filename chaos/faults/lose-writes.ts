/**
 * A node can be paused across the crash, so that it resumes knowing of writes that no longer exist.
 */
import Type from 'typebox';
import { between, type Fault } from './fault.ts';

const RESUME_MS = 200;

export const loseWrites: Fault = {
  name: 'lose-writes',
  title: 'Crashes the shared state and the logs, which lose their latest acknowledged writes',
  target: 'cluster',
  attributes: Type.Object(
    {
      writes: Type.Integer({ minimum: 0, maximum: 10_000 }),
      afterMs: Type.Integer({ minimum: 0, maximum: 60_000 }),
      pausedNodes: Type.Integer({ minimum: 0, maximum: 1 }),
    },
    { additionalProperties: false },
  ),
  cutsOff: true,
  draw: (random) => ({
    writes: between(random, 1, 40),
    afterMs: between(random, 0, 2_000),
    pausedNodes: between(random, 0, 1),
  }),
  lastsMs: [2_005, 4_500],
  isRare: true,
  isSimulatedOnly: true,
  inject: (world, _target, { writes = 0, afterMs = 0, pausedNodes = 0 }) => {
    const { network, nodeIds, node, random, later, loss, simulated } = world;
    if (!simulated) return undefined;
    const id = nodeIds[Math.floor(random.next() * nodeIds.length)];
    const paused = pausedNodes > 0 && id !== undefined ? node(id) : undefined;
    if (paused) loss(`${id} hangs as a whole`);
    const wake = paused?.pause();
    let isOver = false;
    later(afterMs, () => {
      if (isOver) return;
      // One server provides the state and the bus, so both go down.
      network.setServerDown(true);
      const lost = simulated.state.crash(simulated.isStateForgetful ? writes : 0);
      if (lost > 0) simulated.rolledBack(lost);
    });
    return () => {
      isOver = true;
      network.setServerDown(false);
      if (wake) later(random.next() * RESUME_MS, wake);
    };
  },
};
