/** Encodes user-supplied names for use in keys of the shared state. */

/**
 * Replaces each byte of a disallowed character with `=` and two hex digits, as in quoted-printable.
 */
export const encodeKey = (key: string): string =>
  key.replaceAll(/[^A-Za-z0-9_-]/gu, (character) =>
    [...Buffer.from(character)].map((byte) => `=${byte.toString(16).padStart(2, '0')}`).join(''),
  );

/** Reverses `encodeKey`. */
export const decodeKey = (encoded: string): string =>
  encoded.replaceAll(/(?:=[0-9a-f]{2})+/g, (bytes) =>
    Buffer.from(bytes.replaceAll('=', ''), 'hex').toString(),
  );
