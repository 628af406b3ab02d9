/** `axios`: JSON, form upload, bytes, error, timeout */
import axios from 'axios';
import { apiKey, busy, bytes, form, json, script } from '../script.js';

export default async ({ base }) => {
  await script(base, json({ id: 1 }), busy(404), { delayMs: 3_000 });
  const client = axios.create({
    baseURL: base,
    proxy: false,
    auth: { username: 'a', password: apiKey },
  });
  return [
    (await client.post('/echo', { a: 'ü' })).data,
    (await client.post('/files', form())).data,
    (await client.put('/echo', bytes().buffer, { responseType: 'arraybuffer' })).data.byteLength,
    await client
      .get('/a', { params: { q: 'a b' } })
      .catch(({ response }) => [response.status, response.data]),
    await client.get('/late', { timeout: 1_000 }).catch(axios.isAxiosError),
  ];
};
