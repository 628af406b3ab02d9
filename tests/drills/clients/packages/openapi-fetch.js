/** `openapi-fetch`: middleware, PATCH, form upload */
import createClient from 'openapi-fetch';
import { apiKey, busy, form, json, script } from '../script.js';

export default async ({ base }) => {
  await script(base, json({ id: 1 }), busy(422));
  const client = createClient({ baseUrl: base });
  client.use({ onRequest: ({ request }) => request.headers.set('authorization', apiKey) });
  return [
    (await client.PATCH('/a/{id}', { params: { path: { id: 'ü' } }, body: { a: 1 } })).data,
    (await client.POST('/b', { body: form() })).error,
  ];
};
