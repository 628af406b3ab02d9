import { setImmediate as nextTask } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { sharedImmediate } from '../../../cluster/partitions/shared-immediate.ts';
import { realTimers } from '../../../host/index.ts';

it('runs all callbacks before the microtask in which the NATS client would write to its socket', async () => {
  const immediate = sharedImmediate(realTimers);
  const events: string[] = [];
  const append = (name: string) => () => {
    events.push(name);
    queueMicrotask(() => events.push('write'));
  };
  immediate(append('a'));
  immediate(append('b'));
  expect(events).toEqual([]);
  await nextTask();
  expect(events).toEqual(['a', 'b', 'write', 'write']);
});

it('leaves a callback that another one adds to the next task', async () => {
  const immediate = sharedImmediate(realTimers);
  let calls = 0;
  immediate(() => immediate(() => calls++));
  await nextTask();
  expect(calls).toBe(0);
  await nextTask();
  expect(calls).toBe(1);
});
