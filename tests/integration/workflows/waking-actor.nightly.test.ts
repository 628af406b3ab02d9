import { join } from 'node:path';
import { expect, it } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { loadSkillPackage } from '../../../skills/index.ts';
import stock from '../../fixtures/workflows/stock.ts';
import { simulatedEngine } from '../../support/simulated-engine.ts';

const backorder = valueIn(
  await loadSkillPackage(join(import.meta.dirname, '../../fixtures/workflows/backorder.ts')),
);
/** Longer than the actors of a crashed node are unavailable. */
const RECOVERY_MS = 10_000;

async function execute(crashAt: number) {
  let writes = 0;
  const engine = simulatedEngine({
    packages: { backorder },
    actors: [stock],
    onWrite: () => ++writes === crashAt && engine.life.die(),
  });
  const pass = async () => {
    await engine.time.advance(RECOVERY_MS);
    if (engine.life.isAlive) return;
    await engine.restart();
    await engine.time.advance(RECOVERY_MS);
  };
  const orders = [];
  for (const step of ['order', 'order', 'green', 'black', 'white', 'order']) {
    if (step === 'order')
      orders.push(engine.start('backorder', { grants: { actor: { kinds: ['stock'] } } }));
    else void engine.actors.ask({ skill: 'stock', key: 'tea', type: 'receive', payload: step });
    await pass();
  }
  for (let round = 0; round < 3; round++) await pass();
  const results = [];
  for (const order of orders) results.push((await engine.outcomeOf(order))?.value);
  return { results, writes };
}

it('wakes each waiting workflow once, whichever write or turn a crash follows', async () => {
  const { writes } = await execute(0);
  expect(writes).toBeGreaterThan(20);
  for (let at = 0; at <= writes; at++)
    expect((await execute(at)).results, `crash at write ${at}`).toEqual(
      ['green', 'black', 'white'].map((item) => [item, 'nothing more']),
    );
}, 180_000);
