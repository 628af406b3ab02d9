import { expect, it, onTestFinished } from 'vitest';
import { startPlatform } from '../../support/tenants.ts';

const files = {
  'actors.ts': `import { defineDurableActor, getActor } from 'skein/actor';
export const seat = defineDurableActor({
  kind: 'seat',
  state: () => ({ taken: 0 }),
  methods: { take: (state) => ++state.taken },
});
export const pupil = defineDurableActor({
  kind: 'pupil',
  capabilities: { actor: { kinds: ['seat'] } },
  state: () => ({}),
  methods: {
    enrol: async (_state, _input, ctx) => [
      await getActor(ctx, 'seat', 'first').call.take(),
      await getActor(ctx, 'seat', 'second').call.take(),
    ],
  },
});`,
};

it('a turn that is repeated while an actor is paused does not repeat its earlier calls', async () => {
  const platform = await startPlatform();
  onTestFinished(() => platform.close());
  const { app } = platform;
  await app.deploy({ files });
  await app.actor('seat', 'second').call.take();
  await app.actorRepairs.pause('seat', 'second');
  // A waiting workflow repeats its call in the same way.
  const enrol = () => app.actor('pupil', 'ada').call.enrol(null, { idempotencyKey: 'once' });
  await expect(enrol()).rejects.toMatchObject({ code: 'ACTOR_PAUSED' });
  await expect(enrol()).rejects.toMatchObject({ code: 'ACTOR_PAUSED' });
  await app.actorRepairs.resume('seat', 'second');
  expect(await enrol()).toEqual([1, 2]);
});
