/**
 * The WebSocket of Node.js waits for its peer to confirm a close, and has no method that ends it sooner. A frozen node
 * would therefore keep the application's process alive. Its HTTP client reports each connection on a diagnostics channel.
 */
const CHANNEL = 'undici:client:sendHeaders';

interface SentRequest {
  readonly headers: string;
  readonly socket: { destroy(): void };
}

/**
 * Returns a function that ends the connection of a new WebSocket at once. In a browser, it does nothing.
 * @param marker A text that occurs in the socket's address or headers, and in no other request.
 */
export function terminatorOf(socket: WebSocket, marker: string): () => void {
  const channels = globalThis.process?.getBuiltinModule?.('node:diagnostics_channel');
  let connection: SentRequest['socket'] | undefined;
  const onRequest = (message: unknown): void => {
    const sent = message as SentRequest;
    // With HTTP/2, the method is CONNECT and other requests share the connection.
    if (sent.headers.startsWith('GET ') && sent.headers.includes(marker))
      connection ??= sent.socket;
  };
  channels?.subscribe(CHANNEL, onRequest);
  for (const event of ['open', 'error', 'close'])
    socket.addEventListener(event, () => channels?.unsubscribe(CHANNEL, onRequest));
  return () => connection?.destroy();
}
