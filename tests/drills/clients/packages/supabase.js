/** `@supabase/supabase-js`: query, insert, upload, download */
import { createClient } from '@supabase/supabase-js';
import { apiKey, file, json, script, text } from '../script.js';

export default async ({ base }) => {
  await script(
    base,
    json([{ id: 1 }], { headers: { 'content-range': '0-0/7' } }),
    { status: 201 },
    json({ Id: '1', Key: 'b/a' }),
    text('text/plain', 'ü'),
  );
  const client = createClient(base, apiKey, {
    auth: { persistSession: false, autoRefreshToken: false },
  });
  const bucket = client.storage.from('b');
  return [
    await client.from('t').select('*', { count: 'exact' }).eq('a', 'ü').range(0, 0),
    await client.from('t').insert({ a: 1 }),
    await bucket.upload('a', file()),
    await (await bucket.download('a')).data.text(),
  ];
};
