/** `replicate`: upload, polling */
import Replicate from 'replicate';
import { apiKey, file, json, script } from '../script.js';

export default async ({ base }) => {
  await script(
    base,
    json({ urls: { get: `${base}/f` } }),
    json({ id: 'p', status: 'starting' }),
    json({ id: 'p', status: 'processing' }),
    json({ id: 'p', status: 'succeeded', output: ['ü'] }),
  );
  const client = new Replicate({ auth: apiKey, baseUrl: base });
  return client.run('a/b', { input: { image: file() }, wait: { mode: 'poll', interval: 50 } });
};
