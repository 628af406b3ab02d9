import { createHmac } from 'node:crypto';
import Type from 'typebox';
import { expect, it } from 'vitest';
import { isUnknownToNode } from '../../../api/control/protocol.ts';
import { checkBody } from '../../../api/control/socket.ts';
import { receiveOnEarlierNode } from '../../../api/http/earlier-nodes.ts';
import { checker, parseBody, success } from '../../../contracts/index.ts';
import { TriggerRequestSchema } from '../../../runtime/triggers/node-triggers.ts';
import { SimulatedTriggers } from '../../support/simulated-triggers.ts';

it('a node that does not know a request is told from one that refuses its body', () => {
  const earlier = TriggerRequestSchema.anyOf.filter(
    ({ properties }) => !['receiveWebhook', 'webhookRefused'].includes(properties.kind.const),
  );
  const request = { kind: 'receiveWebhook', token: 't', headers: {}, base64: '', requestId: '1' };
  expect(isUnknownToNode(checkBody(request, checker(Type.Union(earlier))))).toBe(true);
  expect(isUnknownToNode(parseBody(Buffer.from('{'), 'application/json', 'digits'))).toBe(false);
});

it('a webhook request is published with only the requests that release 454d930a knows', async () => {
  const world = new SimulatedTriggers();
  const [secret, body] = ['the signing secret', '{"total":12}'];
  const { url } = await world.ask('setWebhook', {
    id: 'w',
    definition: { event: 'paid', scheme: 'hmac', secret },
  });
  const signature = createHmac('sha256', secret).update(body).digest('hex');
  const headers = { 'content-type': 'application/json', 'x-signature': signature };
  const ask = async ({ kind, ...fields }) => success(await world.ask(kind, fields));
  await receiveOnEarlierNode(ask, 'acme', {
    token: url.split('/').at(-1),
    headers,
    base64: btoa(body),
  });
  expect([...world.runs.values()].map(({ input }) => input)).toEqual([
    { total: 12 },
    { total: 12 },
  ]);
});
