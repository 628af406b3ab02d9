/** The deletion of a shared object, while other nodes begin to use it again. */
import { randomBytes } from 'node:crypto';
import { expect, it } from 'vitest';
import { seededRandom } from '../../../chaos/environment/index.ts';
import { failure, valueIn } from '../../../contracts/index.ts';
import { LogObjects, LogStream, memoryLogStore, ObjectCollector } from '../../../store/index.ts';

const bytes = randomBytes(2_500);

/** Stores an object of three chunks, and marks it. */
async function marked() {
  const stream = new LogStream();
  stream.recordBytes = 1_000;
  const node = (send) => {
    const store = memoryLogStore(stream, send);
    const [objects, collector] = [new LogObjects(store), new ObjectCollector(store)];
    const read = async () => valueIn(await objects.get('p.a'));
    const use = async () => {
      await collector.keep('p.a');
      if (!(await read())) valueIn(await objects.put('p.a', bytes));
    };
    return { collector, read, use };
  };
  await node().use();
  const size = stream.usage().bytes;
  await node().collector.mark('p.a');
  return { stream, node, size, mark: (await node().collector.list('p.')).get('p.a') };
}

it('keeps one whole copy in every order of two collectors and two users', async () => {
  for (let seed = 0; seed < 300; seed++) {
    const random = seededRandom(`${seed}`);
    const { stream, node, size, mark } = await marked();
    const slow = () =>
      node(async (_operation, _log, serve) => {
        for (let turns = random.next() ** 6 * 200; turns > 0; turns--) await undefined;
        return serve();
      });
    const use = async () => {
      await slow().use();
      expect(bytes.equals(await node().read()), `seed ${seed}`).toBe(true);
    };
    const sweep = () => slow().collector.sweep('p.a', mark);
    await Promise.all([sweep(), use(), sweep(), use()]);
    await sweep();
    expect([bytes.equals(await node().read()), stream.usage().bytes]).toEqual([true, size]);
  }
});

it.for([0, 1, 2, 3])('finishes a deletion that failed after %i records', async (count) => {
  const { stream, node, mark } = await marked();
  let removed = 0;
  const failing = node(async (operation, key, serve) =>
    operation === 'remove' && removed++ >= count
      ? failure('STATE_UNAVAILABLE', { operation, key, reason: 'no leader' })
      : serve(),
  );
  await expect(failing.collector.sweep('p.a', mark)).rejects.toThrow('no leader');
  for (const found of await node().collector.list('p.')) await node().collector.sweep(...found);
  expect(stream.names()).toEqual([]);
});
