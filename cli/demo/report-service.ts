/**
 * A service that stores each report once per idempotency key, and never answers the first request.
 * This creates the moment in which only the service knows that the effect happened.
 */
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';

export interface ReportService {
  readonly host: string;
  readonly url: string;
  /** Resolves when the first report has arrived. */
  readonly firstRequest: Promise<void>;
  readonly requests: () => number;
  readonly stored: () => readonly string[];
  readonly close: () => Promise<void>;
}

export async function startReportService(): Promise<ReportService> {
  const receipts = new Map<string, number>();
  let requests = 0;
  const { promise: firstRequest, resolve: came } = Promise.withResolvers<void>();
  const server = createServer((request, response) => {
    const key = keyOf(request);
    requests++;
    if (!receipts.has(key)) receipts.set(key, receipts.size + 1);
    request.resume();
    if (requests === 1) return came();
    response.writeHead(200, { 'content-type': 'application/json' });
    response.end(JSON.stringify({ receipt: receipts.get(key) }));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    host,
    url: `http://${host}/reports`,
    firstRequest,
    requests: () => requests,
    stored: () => [...receipts.keys()],
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}

const keyOf = ({ headers }: IncomingMessage): string => String(headers['idempotency-key'] ?? '');
