/** `@upstash/redis`: commands, pipelining */
import { Redis } from '@upstash/redis';
import { apiKey, json, script } from '../script.js';

export default async ({ base }) => {
  await script(base, json([{ result: null }, { result: btoa('{"a":1}') }]));
  const redis = new Redis({ url: base, token: apiKey, enableTelemetry: false });
  return Promise.all([redis.get('j'), redis.get('k')]);
};
