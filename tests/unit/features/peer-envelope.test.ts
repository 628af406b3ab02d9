/**
 * The keys of a request between two clusters: both sides derive the same secret, and no third party
 * can.
 */
import { expect, it } from 'vitest';
import { seededRandom } from '../../../chaos/environment/index.ts';
import { newEnvelope, openEnvelope, peerKeyOf } from '../../../features/federation/envelope.ts';
import { keyText } from '../../../transport/index.ts';

const random = seededRandom('envelopes');
const newKey = () => peerKeyOf(random.bytes(32));
const at = { random, atMs: 1_800_000_000_000 };

it('an envelope opens only for its recipient', () => {
  for (let round = 0; round < 50; round++) {
    const [from, to] = [newKey(), newKey()];
    const made = newEnvelope(from, to.text, at);
    expect(made?.secret).toHaveLength(32);
    expect(openEnvelope(to, made?.head ?? '')).toEqual(made);
    for (const other of [from, newKey()])
      expect(openEnvelope(other, made?.head ?? '')).toBeUndefined();
  }
});

it('an envelope does not open if any character of its header is changed', () => {
  const to = newKey();
  const { head = '' } = newEnvelope(newKey(), to.text, at) ?? {};
  const changed = [...head].map(
    (letter, place) =>
      `${head.slice(0, place)}${letter === '1' ? '2' : '1'}${head.slice(place + 1)}`,
  );
  expect(changed.filter((each) => openEnvelope(to, each))).toEqual([]);
});

it('no envelope is created for an invalid or small-order public key', () => {
  const one = Uint8Array.from({ length: 32 }, (_, place) => (place === 0 ? 1 : 0));
  for (const weak of [keyText(new Uint8Array(32)), keyText(one), 'none'])
    expect(newEnvelope(newKey(), weak, at)).toBeUndefined();
});
