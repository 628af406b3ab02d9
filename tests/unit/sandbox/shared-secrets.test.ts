/** A secret store with the secrets of a cluster. */
import { expect, it, onTestFinished } from 'vitest';
import type { NodeId } from '../../../contracts/index.ts';
import { createSharedSecrets, SecretStore, sharedSecretsOf } from '../../../sandbox/index.ts';

const NODE = 'a-node' as NodeId;
const secret = (value: string) => ({ value, hosts: [] });

function open(env = {}) {
  const shared = createSharedSecrets(NODE);
  onTestFinished(() => shared.release());
  return { shared, store: new SecretStore({ env, shared: sharedSecretsOf(NODE) }) };
}

it("follows the cluster's secrets, and prefers the node's own", () => {
  const { shared, store } = open({ SKEIN_SECRET_BANK: 'my-own-value' });
  expect(store.find('mail')).toMatchObject({ error: { code: 'SECRET_UNAVAILABLE' } });
  shared.write([
    ['mail', secret('a-shared-value')],
    ['bank', secret('their-value')],
  ]);
  expect(store.find('mail')).toMatchObject({ value: { value: 'a-shared-value' } });
  expect(store.find('bank')).toMatchObject({ value: { value: 'my-own-value' } });
  shared.write([]);
  expect(store.find('mail')).toMatchObject({ error: { code: 'SECRET_UNAVAILABLE' } });
  expect(store.values().toSorted()).toEqual(['a-shared-value', 'my-own-value', 'their-value']);
});

it('redacts every value in use, however many there are', () => {
  const { shared, store } = open();
  const values = Array.from({ length: 1_000 }, (_, at) => `the-value-${at}`);
  shared.write(values.map((value, at) => [`s${at}`, secret(value)]));
  expect(store.values()).toEqual(values);
});

it("keeps the cluster's secrets while the node's own are unusable", () => {
  const { shared, store } = open({ SKEIN_SECRET_BANK: 'short' });
  shared.write([['mail', secret('a-shared-value')]]);
  expect(store.find('mail')).toMatchObject({ ok: true });
  expect(store.find('bank')).toMatchObject({
    error: { message: expect.stringContaining('unusable') },
  });
});
