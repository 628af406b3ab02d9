/**
 * Parses `Retry-After` in seconds. The date form is ignored: it is rare and depends on two clocks
 * agreeing. https://www.rfc-editor.org/rfc/rfc9110#section-10.2.3
 */
export const retryAfterMs = (header: string | undefined): number | undefined =>
  header !== undefined && /^\d{1,6}$/.test(header) ? Number(header) * 1_000 : undefined;
