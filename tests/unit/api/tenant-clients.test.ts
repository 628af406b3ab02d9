import { setImmediate as nextTurn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { TenantClients } from '../../../api/app/tenant-clients.ts';
import { Connection } from '../../../api/client/connection.ts';

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc');

it('an application keeps the handle of a tenant only while it is in use, and closes after its request', async () => {
  const response = Promise.withResolvers();
  const connection = new Connection({
    url: 'http://127.0.0.1:1',
    key: 'key',
    fetch: () => response.promise,
  });
  const clients = new TenantClients(connection, 'key', undefined);
  const [idle, busy] = ['idle', 'busy'].map((name) => new WeakRef(clients.of(name)));
  const order = [];
  void clients
    .of('busy')
    .status()
    .then(() => order.push('answered'));
  await nextTurn();
  collectGarbage();
  expect(idle.deref()).toBeUndefined();
  expect(busy.deref()).toBe(clients.of('busy'));

  const closed = clients.close().then(() => order.push('closed'));
  await nextTurn();
  expect(order).toEqual([]);
  response.resolve(Response.json({}));
  await closed;
});
