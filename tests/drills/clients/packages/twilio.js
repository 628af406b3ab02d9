/** `twilio`: message, paging, webhook signature */
import twilio from 'twilio';
import { apiKey, json, script } from '../script.js';

export default async ({ base }) => {
  await script(
    base,
    json({ sid: '1' }, { status: 201 }),
    json({ messages: [{ sid: '1' }], next_page_uri: '/next' }),
    json({ messages: [{ sid: '2' }], next_page_uri: null }),
  );
  const client = twilio('AC1', apiKey);
  client.api.baseUrl = base;
  return [
    (await client.messages.create({ from: '+15005550006', to: '+15005550001', body: 'ü' })).sid,
    (await client.messages.list()).map(({ sid }) => sid),
    twilio.getExpectedTwilioSignature(apiKey, base, { a: 'ü' }),
  ];
};
