/** What the caller of a turn gets if an actor that the turn calls is paused. */
import { afterAll, expect, it } from 'vitest';
import { startPlatform } from '../../support/tenants.ts';

const files = {
  'actors.ts': `import { defineDurableActor, getActor } from 'skein/actor';
export const seat = defineDurableActor({
  kind: 'seat',
  state: () => ({ taken: 0 }),
  methods: {
    take: (state) => ++state.taken,
  },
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

const platform = await startPlatform();
afterAll(() => platform.close());
const { app } = platform;
await app.deploy({ files });

it('a turn that is repeated while an actor is paused does not repeat its earlier calls', async () => {
  await app.actor('seat', 'second').call.take();
  await app.actorRepairs.pause('seat', 'second');
  // A waiting workflow repeats its call in the same way.
  const enrol = () => app.actor('pupil', 'ada').call.enrol(null, { idempotencyKey: 'once' });
  await expect(enrol()).rejects.toThrow(/a call that pupil\/ada made has failed: .*seat\/second/);
  await expect(enrol()).rejects.toMatchObject({ code: 'ACTOR_PAUSED' });
  await app.actorRepairs.resume('seat', 'second');
  expect(await enrol()).toEqual([1, 2]);
});
