/** `@notionhq/client`: paging, upload */
import { Client, collectPaginatedAPI } from '@notionhq/client';
import { apiKey, file, json, script } from '../script.js';

export default async ({ base }) => {
  await script(
    base,
    json({ results: [1], has_more: true, next_cursor: '2' }),
    json({ results: [2], next_cursor: null }),
    json({ id: 'f' }),
  );
  const client = new Client({ auth: apiKey, baseUrl: base });
  return [
    await collectPaginatedAPI(client.search, { query: 'ü' }),
    await client.fileUploads.send({
      file_upload_id: 'f',
      file: { filename: 'a.bin', data: file() },
    }),
  ];
};
