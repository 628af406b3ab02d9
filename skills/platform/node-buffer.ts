/** `node:buffer`, extended with the `base64url` encoding that tokens and signatures use. */
import { Buffer } from '@jspm/core/nodelibs/buffer';

export * from '@jspm/core/nodelibs/buffer';
export { default } from '@jspm/core/nodelibs/buffer';

const { toString: textOf } = Buffer.prototype;
Buffer.prototype.toString = function (encoding?: string, start?: number, end?: number): string {
  if (encoding !== 'base64url') return textOf.call(this, encoding, start, end);
  const text = textOf.call(this, 'base64', start, end);
  return text.replaceAll('+', '-').replaceAll('/', '_').replace(/=+$/, '');
};
const { from } = Buffer;
Buffer.from = (value: unknown, encoding?: unknown, length?: unknown) =>
  encoding === 'base64url' ? from(value, 'base64') : from(value, encoding, length);
