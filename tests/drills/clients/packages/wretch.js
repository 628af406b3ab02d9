/** `wretch`: JSON, form upload, error */
import wretch from 'wretch';
import { busy, form, json, script } from '../script.js';

export default async ({ base }) => {
  await script(base, json({ id: 1 }), busy(404));
  const client = wretch(base);
  return [
    await client.post({ a: 'ü' }, '/echo').json(),
    await client.body(form()).post().json(),
    await client
      .get('/a')
      .notFound(({ status }) => status)
      .json(),
  ];
};
