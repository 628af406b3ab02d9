/** The client's default `fetch`. That of Node.js ignores `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY`. */
import type { IncomingMessage } from 'node:http';
import { requestVia } from '../../host/proxy-agent.ts';
import { hasProxy, proxyToNode } from '../../host/proxy-route.ts';

export interface FetchOptions {
  readonly method?: string;
  readonly headers: Record<string, string>;
  readonly body?: string;
  readonly signal: AbortSignal | null;
  readonly redirect: 'manual';
}

const WITHOUT_BODY: ReadonlySet<number> = new Set([204, 205, 304]);

/** `base` is the node's base URL, with which `url` starts. */
export async function defaultFetch(
  base: string,
  url: string,
  options: FetchOptions,
): Promise<Response> {
  const proxy = hasProxy(base) && (await proxyToNode(base, {}, options.signal));
  if (!proxy) return globalThis.fetch(url, options);
  const { method, headers, body, signal } = options;
  const message = await new Promise<IncomingMessage>((resolve, reject) => {
    requestVia(proxy, url, { method, headers, signal: signal ?? undefined }, resolve)
      .on('error', (cause) => reject(signal?.aborted ? signal.reason : networkError(cause)))
      .end(body === undefined ? undefined : Buffer.from(body));
  });
  return responseOf(message);
}

/** Callers recognise a network error of `fetch` by its class. */
const networkError = (cause: unknown): TypeError =>
  new TypeError(`fetch failed: ${(cause as Error).message}`, { cause });

function responseOf(message: IncomingMessage): Response {
  const { statusCode: status = 502, statusMessage: statusText = '' } = message;
  const headers = Object.entries(message.headers).map(([name, value]): [string, string] => [
    name,
    String(value),
  ]);
  const init = { status, statusText, headers };
  if (WITHOUT_BODY.has(status)) {
    message.resume();
    return new Response(null, init);
  }
  const chunks = message[Symbol.asyncIterator]();
  const body = new ReadableStream<Uint8Array>({
    async pull(controller) {
      const next = await chunks.next().catch((cause) => Promise.reject(networkError(cause)));
      if (next.done) controller.close();
      else controller.enqueue(next.value);
    },
    cancel: () => void message.destroy(),
  });
  return new Response(body, init);
}
