/** `stripe`: POST, retry, paging, webhook signature */
import Stripe from 'stripe';
import { apiKey, busy, json, script } from '../script.js';

export default async ({ base }) => {
  await script(
    base,
    busy(500),
    json({ id: 'c' }),
    json({ data: [{ id: 'a' }], has_more: true }),
    json({ data: [{ id: 'b' }], has_more: false }),
  );
  const { hostname: host, port } = new URL(base);
  const stripe = new Stripe(apiKey, { host, port, protocol: 'http', telemetry: false });
  const payload = '{"id":"e"}';
  const signature = await stripe.webhooks.generateTestHeaderStringAsync({
    payload,
    secret: apiKey,
  });
  return [
    await stripe.customers.create({ name: 'Jörg', metadata: { a: '1' } }),
    await stripe.customers.list().autoPagingToArray({ limit: 9 }),
    await stripe.webhooks.constructEventAsync(payload, signature, apiKey),
  ];
};
