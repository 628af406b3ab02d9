/**
 * The OpenTelemetry meter of a node, and the endpoint that serves Prometheus metrics and health
 * checks. Each instrument keeps at most SERIES_MAX label combinations. Further ones are summed into
 * one series with the label `otel_metric_overflow`.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Meter } from '@opentelemetry/api';
import type { Resource } from '@opentelemetry/resources';
import type { MetricReader } from '@opentelemetry/sdk-metrics';
import { failure, type Result, reasonOf, success } from '../contracts/index.ts';
import { Exemplars } from './exemplars.ts';
import { TENANT_SERIES_MAX } from './metric-series.ts';

/** The address of the metrics endpoint. */
export interface MetricsOptions {
  /** The TCP port. 0 picks a free one. */
  readonly port: number;
  /** Default: loopback, because metrics reveal skill names. */
  readonly host?: string;
}

/** The readers that push metrics to a collector, and the resource that they report. */
export interface MetricPush {
  readonly readers: readonly MetricReader[];
  readonly resource: Resource;
}

/** The readiness of a node. */
export interface Health {
  readonly isReady: boolean;
  /** Why the node is not ready. */
  readonly reasons: readonly string[];
  /** Describes a dependency that the node is running without. */
  readonly degraded?: string;
  /** Describes a fault that only a restart repairs. It fails the liveness check. */
  readonly fatal?: string | undefined;
  /** Problems that do not affect whether this node can serve. */
  readonly warnings?: readonly string[];
}

/** The metrics of a node. */
export interface Metrics {
  readonly meter: Meter;
  /** Its instruments bound their own series with `TenantSeries`, so the SDK allows them more. */
  readonly tenantMeter: Meter;
  readonly exemplars: Exemplars;
  /** The URL that Prometheus scrapes, or undefined if metrics are only pushed. */
  readonly url: string | undefined;
  /** Sets the readiness check. Until it is set, the node reports that it is starting. */
  readonly onHealth: (checkHealth: () => Health) => void;
  readonly close: () => Promise<void>;
}

const METER = 'skein';
const TENANT_METER = 'skein.tenants';
const SERIES_MAX = 1_000;
const OPEN_METRICS = 'application/openmetrics-text';
const SCRAPE_TIMEOUT_MS = 10_000;

/**
 * Starts the metrics. They are served on `endpoint` and pushed through `push`, if those are given.
 * Fails with PORT_UNAVAILABLE.
 */
export async function startMetrics(
  endpoint: MetricsOptions | undefined,
  version: string,
  push?: MetricPush,
): Promise<Result<Metrics>> {
  // Only the main thread loads these packages, which would be a fifth of what a worker thread
  // loads.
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
    readers: [...(endpoint ? [exporter] : []), ...(push?.readers ?? [])],
    ...(push ? { resource: push.resource } : {}),
    views: [
      { meterName: METER, aggregationCardinalityLimit: SERIES_MAX },
      // A series is multiplied by its three outcomes, and the SDK keeps one for its own overflow.
      { meterName: TENANT_METER, aggregationCardinalityLimit: 3 * TENANT_SERIES_MAX + 1 },
    ],
  });
  let checkHealth = (): Health => ({ isReady: false, reasons: ['the node is starting'] });
  const served = endpoint
    ? await serve(endpoint, (request, response) => {
        const [path] = (request.url ?? '').split('?');
        if (path === '/metrics') {
          // Only the OpenMetrics format can carry exemplars.
          if (!prefersOpenMetrics(request.headers.accept))
            return exporter.getMetricsRequestHandler(request, response);
          return void exporter.collect().then(
            ({ resourceMetrics }) => {
              response.writeHead(200, { 'content-type': `${OPEN_METRICS}; version=1.0.0` });
              response.end(exemplars.openMetrics(serializer.serialize(resourceMetrics)));
            },
            (thrown: unknown) => response.writeHead(500).end(reasonOf(thrown)),
          );
        }
        const [status, text] = healthAt(path, version, () => checkHealth());
        response.writeHead(status, { 'content-type': 'text/plain' }).end(`${text}\n`);
      })
    : success(undefined);
  if (!served.ok) return served;
  return success({
    meter: provider.getMeter(METER),
    tenantMeter: provider.getMeter(TENANT_METER),
    exemplars,
    url: served.value?.url,
    onHealth: (next) => {
      checkHealth = next;
    },
    close: async () => {
      if (served.value) await closed(served.value.server);
      await provider.shutdown();
    },
  });
}

/** Compares the quality values of an `Accept` header: https://www.rfc-editor.org/rfc/rfc9110#name-accept */
function prefersOpenMetrics(accept = ''): boolean {
  const ranges = accept.toLowerCase().replace(/\s/g, '').split(',');
  const qualityOf = (type: string): number =>
    Math.max(
      0,
      ...ranges
        .filter((range) => range.split(';')[0] === type)
        .map((range) => Number(/;q=([\d.]+)/.exec(range)?.[1] ?? 1)),
    );
  const quality = qualityOf(OPEN_METRICS);
  return quality > 0 && quality >= qualityOf('text/plain');
}

/** Answers health checks: https://kubernetes.io/docs/reference/using-api/health-checks/ */
function healthAt(
  path: string | undefined,
  version: string,
  checkHealth: () => Health,
): readonly [status: number, text: string] {
  if (path === '/livez') {
    const { fatal } = checkHealth();
    return fatal === undefined ? [200, 'ok'] : [503, fatal];
  }
  if (path === '/version') return [200, version];
  if (path !== '/readyz')
    return [404, 'not found; the paths are /metrics, /livez, /readyz and /version'];
  const { isReady, reasons, degraded, warnings = [] } = checkHealth();
  const lines = isReady ? [degraded ?? 'ok'] : [...reasons, ...(degraded ? [degraded] : [])];
  return [isReady ? 200 : 503, [...lines, ...warnings].join('\n')];
}

async function serve(
  { port, host = '127.0.0.1' }: MetricsOptions,
  handle: (request: IncomingMessage, response: ServerResponse) => void,
): Promise<Result<{ readonly server: Server; readonly url: string }>> {
  const server = createServer({ requestTimeout: SCRAPE_TIMEOUT_MS }, (request, response) => {
    if (request.method === 'GET' || request.method === 'HEAD') handle(request, response);
    else response.writeHead(405, { allow: 'GET, HEAD' }).end();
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
