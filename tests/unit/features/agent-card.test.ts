import { generateKeyPairSync, sign, verify } from 'node:crypto';
import { verifyAgentCardSignature } from '@a2a-js/sdk';
import canonicalize from 'canonicalize';
import { expect, it, vi } from 'vitest';
import { peerKeyOf } from '../../../features/federation/envelope.ts';
import { cardOf } from '../../../features/federation/http/agent-card.ts';
import { verifyCard } from '../../../features/federation/peer-card.ts';

it('a card without skills has an empty list, and verifies by the specification and the SDK', async () => {
  const { publicKey, privateKey } = generateKeyPairSync('ed25519');
  const jwk = publicKey.export({ format: 'jwk' });
  const key = { text: jwk.x, sign: (bytes: Uint8Array) => sign(null, bytes, privateKey) };
  const offer = { url: 'https://mill.example', version: '1', skills: [] };
  const card = cardOf({ name: 'mill', key } as never, offer);
  const { signatures, ...payload } = card;
  expect(payload.skills).toEqual([]);

  const [first] = signatures;
  const signed = `${first.protected}.${Buffer.from(canonicalize(payload)).toString('base64url')}`;
  const signature = Buffer.from(first.signature, 'base64url');
  expect(verify(null, Buffer.from(signed), publicKey, signature)).toBe(true);

  const quiet = vi.spyOn(console, 'debug').mockImplementation(() => undefined);
  await expect(verifyAgentCardSignature(async () => jwk)(card as never)).resolves.toBeUndefined();
  quiet.mockRestore();
});

it('yields its key only while it is unchanged and signed by that key', () => {
  const [own, other] = [1, 2].map((byte) => peerKeyOf(new Uint8Array(32).fill(byte)));
  const skills = [{ name: 'ocr', version: '1.0.0', description: 'Reads.' }];
  const offer = { url: 'https://mill.example', version: '1', skills };
  const card = cardOf({ name: 'mill', key: own } as never, offer);
  expect(verifyCard(JSON.stringify(card))).toEqual({ key: own.text, offers: ['ocr'] });
  const forged = cardOf({ name: 'mill', key: { ...other, text: own.text } } as never, offer);
  for (const bad of [forged, { ...card, skills: [] }, { ...card, signatures: [] }, null, 'card'])
    expect(verifyCard(JSON.stringify(bad))).toBeUndefined();
  expect(verifyCard('<html>')).toBeUndefined();
});
