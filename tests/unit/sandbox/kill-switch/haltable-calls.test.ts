/** The kill switch applies to calls that a node makes for skills outside their threads. */

import { expect, it } from 'vitest';
import { simulatedTime } from '../../../../chaos/environment/index.ts';
import { type Result, success, type TenantId } from '../../../../contracts/index.ts';
import type { HttpClient } from '../../../../host/index.ts';
import {
  HaltableCalls,
  type HaltOrder,
  haltedError,
  Notifier,
  orderCovering,
  SecretStore,
} from '../../../../sandbox/index.ts';
import { orderOf } from '../../../support/halt-records.ts';

const TENANT = 'acme' as TenantId;
const NOTE = { channel: 'ops', subject: 's', text: 't', tenant: TENANT, skill: 'mail' };

function world() {
  let active: readonly HaltOrder[] = [];
  const calls = new HaltableCalls((subject) => {
    const order = orderCovering(active, subject, 'n-here');
    return order && haltedError(order);
  });
  const signals: AbortSignal[] = [];
  const http: HttpClient = {
    resolve: async () => ['93.184.215.14'],
    send: ({ signal }) => {
      signals.push(signal);
      return new Promise(() => undefined);
    },
  };
  const { clock } = simulatedTime();
  const notifier = new Notifier({
    http,
    clock,
    secrets: new SecretStore({ env: {} }),
    log: () => undefined,
    channels: { ops: { url: 'https://hooks.test/x' } },
  });
  const send = (skill: string): Promise<Result<unknown>> =>
    calls.serve({ ...NOTE, skill }, (signal) => notifier.send({ ...NOTE, skill }, signal));
  return {
    calls,
    signals,
    send,
    throwOver: (skill: string): number => {
      active = [orderOf({ scope: { kind: 'skill', name: skill } })];
      return calls.halt();
    },
    release: () => {
      active = [];
    },
  };
}
const settled = () => new Promise<void>((resolve) => setImmediate(resolve));

it('aborts the request of a halted skill and leaves others running', async () => {
  const { send, signals, throwOver } = world();
  const halted = send('mail');
  void send('post');
  await settled();
  expect(throwOver('mail')).toBe(1);
  expect(await halted).toMatchObject({ ok: false, error: { code: 'HALTED' } });
  expect(signals.map(({ aborted }) => aborted)).toEqual([true, false]);
  expect(throwOver('mail')).toBe(0);
});

it('starts no call for a halted skill until the order is released', async () => {
  const { calls, send, signals, throwOver, release } = world();
  throwOver('mail');
  expect(await send('mail')).toMatchObject({ ok: false, error: { code: 'HALTED' } });
  await settled();
  expect(signals).toHaveLength(0);
  release();
  expect(await calls.serve(NOTE, async () => success('sent'))).toEqual(success('sent'));
});
