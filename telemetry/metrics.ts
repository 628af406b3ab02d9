/**
 * Metrics by OpenTelemetry, served in Prometheus' text format at `GET /metrics`, and beside them how the node is, for orchestrators. What is counted is decided where it
 * happens; here is only the meter and its endpoint. Each instrument keeps at most SERIES_MAX combinations of labels: what
 * comes after is summed up in one series with the label `otel_metric_overflow`.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Meter } from '@opentelemetry/api';
import type { Resource } from '@opentelemetry/resources';
import type { MetricReader } from '@opentelemetry/sdk-metrics';
import { failure, type Result, reasonOf, success } from '../contracts/index.ts';
import { Exemplars } from './exemplars.ts';

/** Where metrics are served. */
export interface MetricsOptions {
  /** TCP port of the endpoint; 0 takes a free one. */
  readonly port: number;
  /** Default: loopback, since the numbers name skills. */
  readonly host?: string;
}

/** Whether work should be sent to a node. */
export interface Health {
  readonly isReady: boolean;
  /** Why not. */
  readonly reasons: readonly string[];
  /** What it works without. */
  readonly degraded?: string;
}

/** The metrics of a node. */
export interface Metrics {
  readonly meter: Meter;
  readonly exemplars: Exemplars;
  /** Where Prometheus scrapes; undefined: they are only sent. */
  readonly url: string | undefined;
  /** Who says whether the node can take work, as soon as it is there. */
  readonly onHealth: (judge: () => Health) => void;
  readonly close: () => Promise<void>;
}

const SERIES_MAX = 1_000;
const OPEN_METRICS = 'application/openmetrics-text';
const SCRAPE_TIMEOUT_MS = 10_000;

/** `endpoint`: undefined for none. `sent`: they are also sent to a collector. Failure: PORT_UNAVAILABLE. */
export async function startMetrics(
  endpoint: MetricsOptions | undefined,
  version: string,
  sent?: { readonly reader: MetricReader; readonly resource: Resource },
): Promise<Result<Metrics>> {
  // Loaded by the one thread that serves them: they are a fifth of what a thread would load.
  const { PrometheusExporter, PrometheusSerializer } = await import(
    '@opentelemetry/exporter-prometheus'
  );
  const { MeterProvider } = await import('@opentelemetry/sdk-metrics');
  const exporter = new PrometheusExporter({
    preventServerStart: true,
    withoutScopeInfo: true,
    withoutTargetInfo: true,
  });
  const serializer = new PrometheusSerializer('', false, undefined, true, true);
  const exemplars = new Exemplars();
  const provider = new MeterProvider({
    readers: [...(endpoint ? [exporter] : []), ...(sent ? [sent.reader] : [])],
    ...(sent ? { resource: sent.resource } : {}),
    views: [{ instrumentName: '*', aggregationCardinalityLimit: SERIES_MAX }],
  });
  let judge = (): Health => ({ isReady: false, reasons: ['it starts'] });
  const served = endpoint
    ? await serve(endpoint, (request, response) => {
        if (request.url === '/metrics') {
          // It is the newer format that has room for traces.
          const isOpen = request.headers.accept?.includes(OPEN_METRICS) ?? false;
          if (!isOpen) return exporter.getMetricsRequestHandler(request, response);
          return void exporter.collect().then(
            ({ resourceMetrics }) => {
              response.writeHead(200, { 'content-type': `${OPEN_METRICS}; version=1.0.0` });
              response.end(exemplars.openMetrics(serializer.serialize(resourceMetrics)));
            },
            (thrown: unknown) => response.writeHead(500).end(reasonOf(thrown)),
          );
        }
        const [status, text] = healthAt(request.url, version, () => judge());
        response.writeHead(status, { 'content-type': 'text/plain' }).end(`${text}\n`);
      })
    : success(undefined);
  if (!served.ok) return served;
  return success({
    meter: provider.getMeter('skein'),
    exemplars,
    url: served.value?.url,
    onHealth: (next) => {
      judge = next;
    },
    close: async () => {
      if (served.value) await closed(served.value.server);
      await provider.shutdown();
    },
  });
}

/** What orchestrators ask: https://kubernetes.io/docs/reference/using-api/health-checks/ */
function healthAt(
  path: string | undefined,
  version: string,
  judge: () => Health,
): readonly [status: number, text: string] {
  if (path === '/livez') return [200, 'ok'];
  if (path === '/version') return [200, version];
  if (path !== '/readyz') return [404, 'there are /metrics, /livez, /readyz and /version'];
  const { isReady, reasons, degraded = 'ok' } = judge();
  return isReady ? [200, degraded] : [503, reasons.join('\n')];
}

async function serve(
  { port, host = '127.0.0.1' }: MetricsOptions,
  answer: (request: IncomingMessage, response: ServerResponse) => void,
): Promise<Result<{ readonly server: Server; readonly url: string }>> {
  const server = createServer({ requestTimeout: SCRAPE_TIMEOUT_MS }, (request, response) => {
    if (request.method === 'GET') answer(request, response);
    else response.writeHead(405, { allow: 'GET' }).end();
  });
  try {
    await listen(server, port, host);
  } catch (thrown) {
    return failure('PORT_UNAVAILABLE', { host, port, reason: reasonOf(thrown) });
  }
  const { port: bound } = server.address() as AddressInfo;
  const name = host.includes(':') ? `[${host}]` : host;
  return success({ server, url: `http://${name}:${bound}/metrics` });
}

const listen = (server: Server, port: number, host: string): Promise<void> =>
  new Promise((listening, failed) => {
    server.once('error', failed);
    server.listen(port, host, listening);
  });

const closed = (server: Server): Promise<void> =>
  new Promise((resolve) => {
    server.close(() => resolve());
    server.closeAllConnections();
  });
