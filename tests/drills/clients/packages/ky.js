/** `ky`: retry with a body, form upload, progress, error */
import ky from 'ky';
import { busy, bytes, form, json, script } from '../script.js';

export default async ({ base }) => {
  await script(base, busy(), json({ id: 1 }), json({ id: 2 }), busy(404));
  let transferred = 0;
  const onDownloadProgress = ({ transferredBytes }) => {
    transferred = transferredBytes;
  };
  return [
    await ky.put(base, { json: { a: 'ü' }, searchParams: { q: 'a b' } }).json(),
    await ky.post(base, { body: form() }).json(),
    (await ky.post(`${base}/echo`, { body: bytes(), onDownloadProgress }).blob()).size,
    transferred,
    await ky(base).catch(({ message }) => message),
  ];
};
