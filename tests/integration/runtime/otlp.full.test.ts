/** What a collector at OTEL_EXPORTER_OTLP_ENDPOINT receives from a node. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { startNode } from '../../../entry/start.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { LOG_FOLDER, readLogs } from '../../../telemetry/index.ts';
import { type OtlpReceiver, startOtlpReceiver } from '../../support/otlp-receiver.ts';
import { dataDir as commandData, skein, startSkeinUp } from '../../support/skein-command.ts';
import { until } from '../../support/until.ts';

const dataDir = mkdtempSync(join(tmpdir(), 'skein-otlp-'));
let receiver: OtlpReceiver;
let node: SkeinNode;

const start = async (): Promise<SkeinNode> => {
  const log = { level: 'silent', format: 'json' } as const;
  const started = await startNode({
    dataDir,
    threads: 1,
    warmHosts: 0,
    log,
    exportSpans: 'legacy',
  });
  if (!started.ok) throw new Error(started.error.message);
  return started.value;
};
const greet = (input: object) =>
  node.execute({ target: { kind: 'skill', skill: 'hello' }, input: input as never });
/** Returns the sorted span IDs of a trace, or undefined if none has arrived. */
const received = (id: string) => {
  const ids = receiver.spans.filter(({ traceId }) => traceId === id).map(({ spanId }) => spanId);
  return ids.length > 0 ? ids.sort() : undefined;
};

beforeAll(async () => {
  receiver = await startOtlpReceiver();
  process.env.OTEL_EXPORTER_OTLP_ENDPOINT = receiver.url;
  // A short timeout cuts off the exporter's own retries, which would only slow the test.
  process.env.OTEL_EXPORTER_OTLP_TIMEOUT = '500';
  // Neither value may keep the node from exporting with the default protocol.
  process.env.OTEL_EXPORTER_OTLP_PROTOCOL = 'thrift';
  process.env.OTEL_EXPORTER_OTLP_TRACES_PROTOCOL = 'HTTP/PROTOBUF';
  process.env.OTEL_METRIC_EXPORT_INTERVAL = '200';
  node = await start();
});
afterAll(async () => {
  await node.close();
  receiver.close();
  rmSync(dataDir, { recursive: true, force: true });
});

it('exports each span of a trace once, as well as metrics and logs', async () => {
  const { correlationId } = await greet({ name: 'you' });
  await until('the trace has arrived', () => received(correlationId));
  const known = await node.trace(correlationId);
  expect(received(correlationId)).toEqual(known.map(({ spanId }) => spanId).sort());
  const run = receiver.spans.find(({ name }) => name === 'run');
  expect(run).toMatchObject({ parentSpanId: '', isError: false, node: node.id });
  expect(run?.endMs).toBeGreaterThan(run?.startMs ?? 0);
  await until('metrics have arrived', () => receiver.metrics.has('skein_calls_total'));
  await until('log lines have arrived', () => receiver.logs.includes('greeting someone'));
  expect(receiver.logs.filter((line) => line === 'greeting someone')).toHaveLength(1);
});

it('exports stored traces once after a collector outage and a node restart', async () => {
  receiver.status = 503;
  const missed = [await greet({ name: 'you' }), await greet({ name: '' })];
  await until('the collector has rejected a request', () => receiver.refused() > 0);
  await node.close();
  expect(missed.map(({ correlationId }) => received(correlationId))).toEqual([
    undefined,
    undefined,
  ]);
  receiver.status = 200;
  node = await start();
  for (const { correlationId, ok } of missed) {
    await until('the trace has arrived', () => received(correlationId));
    const known = await node.trace(correlationId);
    expect(received(correlationId)).toEqual(known.map(({ spanId }) => spanId).sort());
    const run = receiver.spans.find(
      ({ traceId, name }) => traceId === correlationId && name === 'run',
    );
    expect(run?.isError).toBe(!ok);
  }
});

const logged = (message: string) =>
  readLogs(join(dataDir, LOG_FOLDER), { limit: 1_000 }).then((lines) =>
    lines.find((line) => line.message === message),
  );

it.each(['traces', 'metrics'])('logs what the collector rejected of accepted %s', async (name) => {
  // This encodes partial_success with 2 rejected items and the message "old".
  receiver.responses.set(`/v1/${name}`, Buffer.from('0a07080212036f6c64', 'hex'));
  await greet({ name: 'you' });
  const line = await until('the rejection is logged', () =>
    logged(`collector accepted only part of a batch of ${name}`),
  );
  receiver.responses.clear();
  expect(line).toMatchObject({ reason: 'old', rejectedItems: 2 });
});

it('drops a batch on which the collector keeps failing, and sends the next', async () => {
  receiver.status = 500;
  await greet({ name: 'you' });
  await until('the batch is dropped', () =>
    logged('collector rejected a batch of traces, dropping it'),
  );
  receiver.status = 200;
  const { correlationId } = await greet({ name: 'you' });
  await until('the next trace has arrived', () => received(correlationId));
});

it('exports traces from the bundled command', { timeout: 120_000 }, async () => {
  const data = commandData();
  const { up, ended } = await startSkeinUp(data.path, ['--threads', '1']);
  const { stdout } = await skein(['run', 'hello', '--json', '--input', '{"name":"me"}'], data.path);
  const { correlationId } = JSON.parse(stdout);
  await until('the trace has arrived', () => received(correlationId));
  up.kill('SIGINT');
  await ended;
  data.remove();
});
