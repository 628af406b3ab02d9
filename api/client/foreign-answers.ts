/** Describes the answers that come from a proxy or another server instead of from Skein. */

export const CONTENT_TOO_LARGE = 413;
const MIB = 1024 * 1024;

export interface ForeignAnswer {
  /** It is 0 for a redirect in a browser, which hides the details. */
  readonly status: number;
  readonly statusText: string;
  readonly location: string | null | undefined;
  /** The body of the request. */
  readonly sent: string | undefined;
}

/** Says what has answered, and what to do about it. */
export function describeForeign({ status, statusText, location, sent }: ForeignAnswer): string {
  const answered = `a proxy or another server answered ${`${status} ${statusText}`.trim()}`;
  if (status === CONTENT_TOO_LARGE) {
    const bytes = new TextEncoder().encode(sent).length;
    const size = Math.max(1, Math.ceil(bytes / MIB));
    return `a proxy refused a request body of ${bytes} bytes with status 413; let it accept ${size} MiB, in nginx with \`client_max_body_size ${size}m\``;
  }
  if (status === 0) return 'a proxy or another server answered with a redirect; use the final URL';
  // The query of a login page can hold a credential.
  if (location)
    return `${answered}, a redirect to ${location.replace(/[?#].*/, '').slice(0, 200)} that is not followed; if Skein is there, use that URL`;
  return status >= 500 || status === 429
    ? answered
    : `${answered}; if that lasts, check the URL with its path prefix, and the proxy's route`;
}
