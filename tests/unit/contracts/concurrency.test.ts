import { expect, it } from 'vitest';
import { limitConcurrency, RequestCoalescer } from '../../../contracts/index.ts';

it('limits concurrency and starts waiting tasks in order, even after a failure', async () => {
  const limited = limitConcurrency(2);
  const started: number[] = [];
  const ends: PromiseWithResolvers<void>[] = [];
  const all = [0, 1, 2, 3].map((each) =>
    limited(() => {
      started.push(each);
      ends[each] = Promise.withResolvers<void>();
      return ends[each].promise;
    }).catch((thrown: Error) => thrown.message),
  );
  const settle = () => new Promise((resolve) => setImmediate(resolve));
  await settle();
  expect(started).toEqual([0, 1]);
  ends[1]?.reject(new Error('it failed'));
  await settle();
  expect(started).toEqual([0, 1, 2]);
  ends[0]?.resolve();
  ends[2]?.resolve();
  await settle();
  ends[3]?.resolve();
  expect(await Promise.all(all)).toEqual([undefined, 'it failed', undefined, undefined]);
});

it('coalesces concurrent requests without returning a stale result', async () => {
  const ready: (() => void)[] = [];
  const immediate = (go: () => void): void => void ready.push(go);
  const answers = new RequestCoalescer({ immediate } as never);
  let version = 0;
  const open: (() => void)[] = [];
  const ask = () =>
    answers.ask('run', () => {
      const { promise, resolve } = Promise.withResolvers<number>();
      const read = version;
      open.push(() => resolve(read));
      return promise;
    });
  const settle = () => new Promise((resolve) => setImmediate(resolve));
  const flush = async (steps: (() => void)[]) => {
    await settle();
    for (const step of steps.splice(0)) step();
    await settle();
  };
  const [first, second] = [ask(), ask()];
  await flush(ready);
  expect(open).toHaveLength(1);
  // The value changes during a read, so new requests must not join that read.
  version = 1;
  const [third, fourth] = [ask(), ask()];
  await flush(open);
  expect(await Promise.all([first, second])).toEqual([0, 0]);
  await flush(ready);
  await flush(open);
  expect(await Promise.all([third, fourth])).toEqual([1, 1]);
  const failed = answers.ask('other', () => Promise.reject(new Error('away')));
  const seen = expect(failed).rejects.toThrow('away');
  await flush(ready);
  await seen;
});
