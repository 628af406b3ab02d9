/** `node-fetch`, `cross-fetch`: both stand for the sandbox's `fetch` */
import { fetch as crossFetch } from 'cross-fetch';
import nodeFetch, { Headers } from 'node-fetch';
import { json, script } from '../script.js';

export default async ({ base }) => {
  await script(base, json({ id: 1 }), json({ id: 2 }));
  const init = { method: 'POST', body: 'ü', headers: new Headers({ 'x-shop': 'tea' }) };
  return [
    await (await nodeFetch(`${base}/a`, init)).json(),
    await (await crossFetch(`${base}/b`)).json(),
  ];
};
