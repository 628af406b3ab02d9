/** The standard OTEL_* variables, tested against collectors that record the raw requests. */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type IncomingHttpHeaders } from 'node:http';
import { createServer as createHttp2Server, type Http2ServerRequest } from 'node:http2';
import type { AddressInfo, Server, Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { logs, trace } from '@opentelemetry/api';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { startNode } from '../../../entry/start.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { type NodePorts, realNode } from '../../../runtime/node-ports.ts';
import { startSpanSender } from '../../../telemetry/index.ts';
import { dataDir, skein, startSkeinUp } from '../../support/skein-command.ts';
import { until } from '../../support/until.ts';

interface Received {
  readonly path: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

/** A gRPC message of length 0, which is a valid export response. */
const EMPTY_GRPC_MESSAGE = Buffer.alloc(5);

/** Starts a collector and points the OTEL_* variables at it. */
async function startCollector(protocol: 'http/json' | 'grpc'): Promise<readonly Received[]> {
  const received: Received[] = [];
  const record = async (
    request: Pick<Http2ServerRequest, 'headers'> & NodeJS.ReadableStream,
    path = '',
  ) => {
    const body = await buffer(request).catch(() => '');
    received.push({ path, headers: request.headers, body: body.toString() });
  };
  const server: Server =
    protocol === 'grpc'
      ? createHttp2Server(async (request, response) => {
          await record(request, request.url);
          response.writeHead(200, { 'content-type': 'application/grpc' });
          response.addTrailers({ 'grpc-status': '0' });
          response.end(EMPTY_GRPC_MESSAGE);
        })
      : createServer(async (request, response) => {
          await record(request, request.url);
          response.writeHead(200, { 'content-type': 'application/json' }).end('{}');
        });
  const sockets: Socket[] = [];
  server.on('connection', (socket) => sockets.push(socket));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  const { port } = server.address() as AddressInfo;
  vi.stubEnv('OTEL_EXPORTER_OTLP_ENDPOINT', `http://127.0.0.1:${port}`);
  vi.stubEnv('OTEL_EXPORTER_OTLP_PROTOCOL', protocol);
  vi.stubEnv('OTEL_METRIC_EXPORT_INTERVAL', '200');
  return received;
}

async function start(ports: NodePorts = realNode): Promise<SkeinNode> {
  const folder = mkdtempSync(join(tmpdir(), 'skein-otel-'));
  const log = { level: 'silent', format: 'json' } as const;
  const started = await startNode({ dataDir: folder, threads: 1, warmHosts: 0, log }, ports);
  if (!started.ok) throw new Error(started.error.message);
  onTestFinished(async () => {
    await started.value.close();
    rmSync(folder, { recursive: true, force: true });
  });
  return started.value;
}

const greet = (node: SkeinNode) =>
  node.execute({ target: { kind: 'skill', skill: 'hello' }, input: { name: 'you' } });

/** Waits for a request whose path and body match. */
const arrival = (received: readonly Received[], path: RegExp, text: string): Promise<Received> =>
  until(`${path} has received ${text}`, () =>
    received.find((each) => path.test(each.path) && each.body.includes(text)),
  );

afterEach(() => vi.unstubAllEnvs());

it('honours the protocol, headers and resource variables for two nodes in one process', async () => {
  const received = await startCollector('http/json');
  vi.stubEnv('OTEL_EXPORTER_OTLP_HEADERS', 'x-team=shop');
  vi.stubEnv('OTEL_SERVICE_NAME', 'checkout');
  vi.stubEnv('OTEL_RESOURCE_ATTRIBUTES', 'deployment.environment.name=staging');
  vi.stubEnv('OTEL_NODE_RESOURCE_DETECTORS', 'all');
  for (const node of [await start(), await start()]) {
    await greet(node);
    for (const path of [/traces/, /metrics/, /logs/]) {
      const { headers, body } = await arrival(received, path, node.id);
      expect(headers).toMatchObject({ 'content-type': 'application/json', 'x-team': 'shop' });
      expect(body).toContain('{"key":"service.name","value":{"stringValue":"checkout"}}');
      expect(body).toContain('"staging"');
      // The command line may contain secrets, so it is never exported.
      expect(body).not.toContain('process.command');
    }
  }
});

it('exports all three signals over gRPC', async () => {
  const received = await startCollector('grpc');
  await greet(await start());
  await arrival(received, /TraceService\/Export/, 'skein.thread');
  await arrival(received, /MetricsService\/Export/, 'skein_calls_total');
  await arrival(received, /LogsService\/Export/, 'skein');
});

it('prefers the protocol of a signal to the general one', async () => {
  const received = await startCollector('http/json');
  vi.stubEnv('OTEL_EXPORTER_OTLP_PROTOCOL', 'grpc');
  vi.stubEnv('OTEL_EXPORTER_OTLP_TRACES_PROTOCOL', 'http/json');
  for (const signal of ['METRICS', 'LOGS']) vi.stubEnv(`OTEL_${signal}_EXPORTER`, 'NONE');
  await greet(await start());
  await arrival(received, /\/v1\/traces/, 'skein.thread');
});

it('takes the metric export interval from the `otlp` port when it gives one', async () => {
  const received = await startCollector('http/json');
  vi.stubEnv('OTEL_METRIC_EXPORT_INTERVAL', '3600000');
  const config = { traces: false, metrics: true, logs: false, ratio: 1, metricsEveryMs: 200 };
  const node = await start({ ...realNode, otlp: () => ({ ok: true, value: config }) });
  await arrival(received, /metrics/, node.id);
  expect(process.env.OTEL_METRIC_EXPORT_INTERVAL).toBe('3600000');
});

it('leaves the global providers of the process unchanged', async () => {
  await startCollector('http/json');
  const sender = await startSpanSender('n-a' as SkeinNode['id'], '1.0.0');
  onTestFinished(() => sender.close());
  expect(trace.getTracer('test').startSpan('probe').isRecording()).toBe(false);
  expect(logs.getLoggerProvider()).not.toHaveProperty('shutdown');
});

it('exports over gRPC from the bundled command', async () => {
  const received = await startCollector('grpc');
  const data = dataDir();
  const { up, ended } = await startSkeinUp(data.path, ['--threads', '1']);
  onTestFinished(async () => {
    up.kill('SIGINT');
    await ended;
    data.remove();
  });
  await skein(['run', 'hello', '--input', '{"name":"me"}'], data.path);
  await arrival(received, /TraceService\/Export/, 'skein.thread');
  await arrival(received, /MetricsService\/Export/, 'skein_calls_total');
}, 120_000);

it('exports over OTLP when the variable also names an unsupported exporter', async () => {
  const received = await startCollector('http/json');
  vi.stubEnv('OTEL_METRICS_EXPORTER', 'prometheus,otlp');
  const { metricReaders } = await import('../../../telemetry/otel-sdk.ts');
  expect(await metricReaders()).toHaveLength(1);
  await start();
  await arrival(received, /metrics/, 'skein_ready');
  expect(process.env.OTEL_METRICS_EXPORTER).toBe('prometheus,otlp');
});
