/** `ofetch`: retry, form upload, streams in both directions */
import { ofetch } from 'ofetch';
import { busy, form, joined, json, script } from '../script.js';

export default async ({ base }) => {
  await script(base, busy(503), json({ id: 1 }), json({ id: 2 }));
  const client = ofetch.create({ baseURL: base });
  const stream = await client('/echo', {
    method: 'PUT',
    body: new Blob(['ü']).stream(),
    responseType: 'stream',
  });
  return [
    await joined(stream.pipeThrough(new TextDecoderStream())),
    await client('/a', { query: { q: 'ü' } }),
    await client('/b', { method: 'POST', body: form() }),
  ];
};
