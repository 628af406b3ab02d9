/** Keeps the placeholder of a secret from being used as a key, with which anyone could forge a signature. */
import { latin1Text } from './bytes.ts';
import { DOMException } from './dom-exception.ts';

const SECRET_PLACEHOLDER = /^\{\{secret\.[^{}]+\}\}$/;

export function hmacKey(bytes: Uint8Array): Uint8Array {
  if (!SECRET_PLACEHOLDER.test(latin1Text(bytes))) return bytes;
  throw new DOMException(
    'the key is only the placeholder of a secret; read its value with ctx.secret.get',
    'DataError',
  );
}
