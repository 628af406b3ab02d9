/**
 * Tells a request that still waits for its connection from one that a node is slow to answer. `fetch` opens a connection for
 * each concurrent request, and a TLS handshake costs far more than a request. In Node.js, `fetch` reports its connections on
 * diagnostics channels. A browser reports none, but limits them itself.
 */

/** Fewer may be the attempts to reach one unavailable node, which must not slow the requests to the others. */
const BACKLOG = 16;
/** `fetch` gives up on a connection after this time. It reports no end for one that it has abandoned. */
const CONNECT_MS = 10_000;

/** The times at which the unfinished connections of this process began, oldest first, for each origin that a client uses. */
const begun = new Map<string, number[]>();

function timesOf(message: unknown): number[] | undefined {
  const { connectParams } = message as { connectParams: { protocol: string; host: string } };
  return begun.get(`${connectParams.protocol}//${connectParams.host}`);
}

function subscribe(): void {
  const channels = globalThis.process?.getBuiltinModule?.('node:diagnostics_channel');
  const onEnd = (message: unknown): void => void timesOf(message)?.shift();
  channels?.subscribe('undici:client:beforeConnect', (message) => {
    timesOf(message)?.push(performance.now());
  });
  channels?.subscribe('undici:client:connected', onEnd);
  channels?.subscribe('undici:client:connectError', onEnd);
}

/** Returns a function that says whether many connections to one of these URLs are still being opened. */
export function watchHandshakes(urls: readonly string[]): () => boolean {
  const watched = urls.map((url) => {
    // A relative URL is that of a browser's page.
    const origin = /^https?:/i.test(url) && URL.canParse(url) ? new URL(url).origin : '';
    if (begun.size === 0) subscribe();
    const times = begun.get(origin) ?? [];
    begun.set(origin, times);
    return times;
  });
  return () =>
    watched.some((times) => (times.at(-BACKLOG) ?? -Infinity) > performance.now() - CONNECT_MS);
}
