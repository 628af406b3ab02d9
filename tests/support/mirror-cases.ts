/** What the actor in `fixtures/mirror-actor.ts` must do through every client and in every mode. */
import { expect } from 'vitest';
import type { ActorClient } from '../../entry/actor.ts';
import type mirror from '../fixtures/mirror-actor.ts';

type Calls = Pick<ActorClient<typeof mirror, never>, 'call'>['call'];

async function expectError(pending: Promise<unknown>, code: string, text: string): Promise<void> {
  await expect(pending).rejects.toMatchObject({ code, message: expect.stringContaining(text) });
}

/** Each case needs an actor that has not been called before. */
export const MIRROR_CASES: readonly (readonly [string, (call: Calls) => Promise<void>])[] = [
  [
    'tells an omitted input from null',
    async (call) => {
      expect([await call.see(), await call.see(null)]).toEqual(['omitted', 'null']);
      expect([await call.defaulted(), await call.defaulted(null)]).toEqual(['default', null]);
      await expectError(call.counted(null as never), 'INPUT_INVALID', 'found null');
    },
  ],
  [
    'pages past the longest storage key, and refuses a longer one and invalid options',
    async (call) => {
      const longest = 'é'.repeat(512);
      await Promise.all([call.put(longest), call.put('ü')]);
      expect(await call.range({ start: `${longest}\0` })).toEqual(['ü']);
      await expectError(call.put(`${longest}e`), 'SKILL_OUTPUT_INVALID', 'at most 1024 bytes');
      await expectError(call.range({ reverse: 'yes' }), 'SKILL_OUTPUT_INVALID', 'true or false');
      await expectError(call.range('a'), 'SKILL_OUTPUT_INVALID', 'an object of options');
    },
  ],
  [
    'lets a method call another through `this`',
    async (call) => expect(await call.viaThis()).toBe('1'),
  ],
  [
    'refuses an input that would not arrive as it was passed',
    async (call) => {
      class Point {
        x = 1;
      }
      for (const input of [new Point(), Number.NaN, [{ at: /x/ }], new Map([['at', new Point()]])])
        await expectError(call.see(input as never), 'ARGUMENT_INVALID', 'payload');
      expect(await call.seen()).toEqual([]);
    },
  ],
  [
    'takes, stores and returns the values that workflows do',
    async (call) => {
      const error = Object.assign(new RangeError('too far'), { code: 'FAR' });
      const bytes = new Uint8Array([1, 255]);
      const rich = {
        at: new Date(5),
        byName: new Map([['a', new Set([1n])]]),
        bytes,
        buffer: bytes.buffer,
        error,
      };
      // JSON that resembles an encoded value stays as it is, alone and beside a rich value.
      const alike = { $skein: 'Date', value: '2027-01-01T00:00:00.000Z' };
      const whole = { $skein: 'Value', value: alike };
      for (const value of [rich, new Date(7), alike, whole, [alike, 1n]]) {
        expect(await call.hold(value)).toEqual(value);
        expect(await call.held()).toEqual({
          state: value,
          storage: value,
          range: [['held', value]],
        });
      }
      await expectError(call.hold([new Date(), Number.NaN]), 'INPUT_INVALID', 'a finite number');
    },
  ],
  [
    'accepts an input of 100 KB',
    async (call) => expect(await call.defaulted('x'.repeat(100_000))).toHaveLength(100_000),
  ],
  [
    'stores no state that the sandbox could not read',
    async (call) => {
      await expectError(call.keep('half'), 'SKILL_OUTPUT_INVALID', '/state/kept');
      await expectError(call.keep('proto'), 'SKILL_OUTPUT_INVALID', '/state/kept/__proto__');
    },
  ],
  [
    'names the method, the reminder or the capability that is at fault',
    async (call) => {
      await expectError(call.defaulted(1 as never), 'INPUT_INVALID', 'mirror.defaulted');
      await expectError(
        call.remind({ name: 'due.a@b', afterMs: 1 }),
        'SKILL_OUTPUT_INVALID',
        'found due.a@b',
      );
      await expectError(
        call.remind({ name: 'due', afterMs: -5 }),
        'SKILL_OUTPUT_INVALID',
        'found -5',
      );
      await expectError(call.time(), 'CAPABILITY_DENIED', 'the actor mirror does not request it');
    },
  ],
  [
    'knows its latest event, also after it was erased',
    async (call) => {
      expect([await call.tick(), await call.tick()]).toEqual([
        [0, 1],
        [1, 2],
      ]);
      await call.erase();
      expect(await call.tick()).toEqual([2, 3]);
    },
  ],
];
