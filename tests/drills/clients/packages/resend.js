/** `resend`: email with an attachment, error */
import { Resend } from 'resend';
import { apiKey, bytes, json, script } from '../script.js';

export default async ({ base }) => {
  await script(
    base,
    json({ id: 'e' }),
    json({ name: 'not_found', message: 'No' }, { status: 404 }),
  );
  const { emails } = new Resend(apiKey, { baseUrl: base });
  const attachments = [{ filename: 'a.bin', content: Buffer.from(bytes()).toString('base64') }];
  return [
    (await emails.send({ from: 'a@a.test', to: 'b@a.test', subject: 'ü', html: 'Hi', attachments }))
      .data,
    (await emails.get('e')).error,
  ];
};
