import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { restoreBlobs, storeBlobs } from '../../../ops/backup/blobs.ts';

const NAMES = Array.from({ length: 50 }, (_, at) => `packages/${at.toString(16)}`);
const filled = () => new Map(NAMES.map((name) => [name, Buffer.from(`bytes of ${name}`)]));
const quiet = () => undefined;

/** Serves as a blob store or as an archive. Requests overtake each other. */
function storeOf(objects = new Map()) {
  const requests = { started: 0, inFlight: 0, mostInFlight: 0 };
  const slowly = async (answer) => {
    requests.mostInFlight = Math.max(requests.mostInFlight, ++requests.inFlight);
    for (let turns = requests.started++ % 3; turns >= 0; turns--) await setImmediate();
    requests.inFlight--;
    return answer;
  };
  return {
    objects,
    requests,
    list: async (folder) => NAMES.filter((name) => name.startsWith(folder)),
    get: (name) => slowly(objects.get(name)),
    put: (name, bytes) => slowly(objects.set(name, bytes) && name),
  };
}

it('copies several objects at once in both directions, and leaves out one that has expired', async () => {
  const [source, archive, target] = [storeOf(filled()), storeOf(), storeOf()];
  source.objects.delete(NAMES[0]);
  const parts = await storeBlobs(source, archive, quiet);
  expect(parts.map(({ object }) => object)).toEqual(NAMES.slice(1));
  await restoreBlobs(parts, { archive, store: target }, quiet);
  expect(target.objects).toEqual(source.objects);
  expect([source.requests.mostInFlight, archive.requests.mostInFlight]).toEqual([8, 8]);
});

it('stops at a damaged object, and writes nothing after it has failed', async () => {
  const [source, archive] = [storeOf(filled().set(NAMES[3], Buffer.alloc(0))), storeOf()];
  await expect(storeBlobs(source, archive, quiet)).rejects.toThrow(`${NAMES[3]} in the blob store`);
  expect(source.requests.inFlight + archive.requests.inFlight).toBe(0);
  expect(source.requests.started).toBeLessThan(20);
});
