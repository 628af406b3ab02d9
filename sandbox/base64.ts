/**
 * Returns whether a text is padded base64. `Buffer.from` would skip anything else without an error.
 * The pattern has no group, because a repeated group overflows the stack on a long text.
 */
export const isBase64 = (text: string): boolean =>
  text.length % 4 === 0 && /^[A-Za-z0-9+/]*={0,2}$/.test(text);

/** Also accepts the line breaks that MIME and the `base64` command insert. */
export const isWrappedBase64 = (text: string): boolean => isBase64(text.replace(/\r?\n/g, ''));
