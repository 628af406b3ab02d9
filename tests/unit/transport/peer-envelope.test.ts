/** The keys of a question between two clusters: both make the same, and nobody else does. */
import { expect, it } from 'vitest';
import { seededRandom } from '../../../chaos/environment/index.ts';
import { keyText, newEnvelope, openEnvelope, peerKeyOf } from '../../../transport/index.ts';

const random = seededRandom('envelopes');
const newKey = () => peerKeyOf(random.bytes(32));
const at = { random, atMs: 1_800_000_000_000 };

it('opens for whom it is, with any two keys, and for nobody else', () => {
  for (let round = 0; round < 50; round++) {
    const [from, to] = [newKey(), newKey()];
    const made = newEnvelope(from, to.text, at);
    expect(made?.secret).toHaveLength(32);
    expect(openEnvelope(to, made?.head ?? '')).toEqual(made);
    for (const other of [from, newKey()])
      expect(openEnvelope(other, made?.head ?? '')).toBeUndefined();
  }
});

it('opens with no character of its head changed', () => {
  const to = newKey();
  const { head = '' } = newEnvelope(newKey(), to.text, at) ?? {};
  const changed = [...head].map(
    (letter, place) =>
      `${head.slice(0, place)}${letter === '1' ? '2' : '1'}${head.slice(place + 1)}`,
  );
  expect(changed.filter((each) => openEnvelope(to, each))).toEqual([]);
});

it('is made for no key with which anybody knows the secret', () => {
  const one = Uint8Array.from({ length: 32 }, (_, place) => (place === 0 ? 1 : 0));
  for (const weak of [keyText(new Uint8Array(32)), keyText(one), 'none'])
    expect(newEnvelope(newKey(), weak, at)).toBeUndefined();
});
