/** `@slack/web-api`: message, rate limit, paging, upload */
import { WebClient } from '@slack/web-api';
import { apiKey, busy, bytes, json, script, text } from '../script.js';

export default async ({ base }) => {
  const ok = (fields) => json({ ok: true, ...fields });
  await script(
    base,
    busy(),
    ok({ ts: '1' }),
    ok({ members: [1], response_metadata: { next_cursor: '2' } }),
    ok({ members: [2] }),
    ok({ file_id: 'f', upload_url: `${base}/upload` }),
    text('text/plain', 'OK'),
    ok({ files: [] }),
  );
  const client = new WebClient(apiKey, {
    slackApiUrl: `${base}/`,
    logLevel: 'error',
    retryConfig: { retries: 1 },
  });
  return [
    await client.chat.postMessage({ channel: 'c', text: 'ü' }),
    await Array.fromAsync(client.paginate('users.list')),
    await client.filesUploadV2({ file: Buffer.from(bytes()), filename: 'a.bin' }),
  ];
};
