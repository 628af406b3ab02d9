/** Sends a request that an operator has written, so no egress rule applies to it. */

/** Sends a GET, and reads the whole response. Rejects if that fails or takes too long. */
export async function getText(
  url: string | URL,
  timeoutMs: number,
): Promise<{ readonly status: number; readonly text: string }> {
  const { origin, pathname, search, username, password } = new URL(url);
  const credentials = Buffer.from(decodeURIComponent(`${username}:${password}`)).toString('base64');
  const response = await fetch(origin + pathname + search, {
    headers: username ? { authorization: `Basic ${credentials}` } : {},
    signal: AbortSignal.timeout(timeoutMs),
  });
  return { status: response.status, text: await response.text() };
}
