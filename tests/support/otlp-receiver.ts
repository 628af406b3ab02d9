/**
 * An OTLP collector that shares no code with the exporter. It decodes the Protocol Buffers wire
 * format (https://protobuf.dev/programming-guides/encoding/) using the field numbers of
 * opentelemetry-proto.
 */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { gunzipSync } from 'node:zlib';

export interface ReceivedSpan {
  readonly traceId: string;
  readonly spanId: string;
  readonly parentSpanId: string;
  readonly name: string;
  readonly startMs: number;
  readonly endMs: number;
  readonly isError: boolean;
  /** The linked spans, as `TRACE-SPAN`. */
  readonly links: readonly string[];
  /** `service.instance.id`. */
  readonly node: string;
}

/** Fields by number. Each value is a varint, a fixed-width value or a byte string. */
type Fields = ReadonlyMap<number, readonly (number | Buffer)[]>;

function fieldsIn(bytes: Buffer): Fields {
  const fields = new Map<number, (number | Buffer)[]>();
  let at = 0;
  const varint = (): number => {
    let value = 0;
    for (let scale = 1; ; scale *= 128) {
      const byte = bytes.readUInt8(at++);
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
  };
  const take = (length: number): Buffer => {
    at += length;
    return bytes.subarray(at - length, at);
  };
  while (at < bytes.length) {
    const key = varint();
    const kind = key % 8;
    const value = kind === 0 ? varint() : take(kind === 2 ? varint() : kind === 1 ? 8 : 4);
    fields.set(Math.floor(key / 8), [...(fields.get(Math.floor(key / 8)) ?? []), value]);
  }
  return fields;
}

const all = (fields: Fields | undefined, number: number): readonly Fields[] =>
  (fields?.get(number) ?? []).map((each) => fieldsIn(each as Buffer));
const bytesOf = (fields: Fields | undefined, number: number): Buffer =>
  (fields?.get(number)?.[0] as Buffer | undefined) ?? Buffer.alloc(0);
const textOf = (fields: Fields | undefined, number: number) => bytesOf(fields, number).toString();
const msOf = (fields: Fields, number: number): number =>
  Number(bytesOf(fields, number).readBigUInt64LE() / 1_000n) / 1_000;

/** Returns the string attributes by key. */
const attributesOf = (fields: Fields | undefined, number: number) =>
  new Map(all(fields, number).map((pair) => [textOf(pair, 1), textOf(all(pair, 2)[0], 1)]));

const spansIn = (body: Buffer): readonly ReceivedSpan[] =>
  all(fieldsIn(body), 1).flatMap((ofResource) => {
    const node = attributesOf(all(ofResource, 1)[0], 1).get('service.instance.id') ?? '';
    return all(ofResource, 2)
      .flatMap((scope) => all(scope, 2))
      .map((span) => ({
        traceId: bytesOf(span, 1).toString('hex'),
        spanId: bytesOf(span, 2).toString('hex'),
        parentSpanId: bytesOf(span, 4).toString('hex'),
        name: textOf(span, 5),
        startMs: msOf(span, 7),
        endMs: msOf(span, 8),
        node,
        links: all(span, 13).map((link) =>
          [1, 2].map((at) => bytesOf(link, at).toString('hex')).join('-'),
        ),
        isError: all(span, 15)[0]?.get(3)?.[0] === 2,
      }));
  });

/** Returns the names of the metrics in a request. */
const metricsIn = (body: Buffer): readonly string[] =>
  all(fieldsIn(body), 1)
    .flatMap((ofResource) => all(ofResource, 2))
    .flatMap((scope) => all(scope, 2))
    .map((metric) => textOf(metric, 1));

const logsIn = (
  body: Buffer,
): readonly (readonly [body: string, traceId: string, attributes: Map<string, string>])[] =>
  all(fieldsIn(body), 1)
    .flatMap((ofResource) => all(ofResource, 2))
    .flatMap((scope) => all(scope, 2))
    .map((record) => [
      textOf(all(record, 5)[0], 1),
      bytesOf(record, 9).toString('hex'),
      attributesOf(record, 6),
    ]);

export interface OtlpReceiver {
  readonly url: string;
  readonly spans: ReceivedSpan[];
  readonly metrics: Set<string>;
  /** The bodies of the log records. */
  readonly logs: string[];
  /** The trace ID of the last log record with each body. */
  readonly traceIdsOfLogs: Map<string, string>;
  /** The string attributes of that record. */
  readonly attributesOfLogs: Map<string, Map<string, string>>;
  /** The response status, initially 200. With any other status the data is discarded. */
  status: number;
  /** Further headers of every response. */
  headers: Readonly<Record<string, string>>;
  /** The body of the responses to each path, which is empty by default. */
  readonly responses: Map<string, Buffer>;
  readonly refused: () => number;
  readonly close: () => void;
}

export async function startOtlpReceiver(): Promise<OtlpReceiver> {
  let refused = 0;
  const server = createServer((request, response) => {
    const chunks: Buffer[] = [];
    request.on('data', (chunk) => chunks.push(chunk));
    request.on('end', () => {
      if (receiver.status !== 200) refused++;
      else {
        const sent = Buffer.concat(chunks);
        const body = request.headers['content-encoding'] === 'gzip' ? gunzipSync(sent) : sent;
        if (request.url === '/v1/traces') receiver.spans.push(...spansIn(body));
        if (request.url === '/v1/metrics')
          for (const name of metricsIn(body)) receiver.metrics.add(name);
        for (const [line, traceId, attributes] of request.url === '/v1/logs' ? logsIn(body) : []) {
          receiver.logs.push(line);
          receiver.traceIdsOfLogs.set(line, traceId);
          receiver.attributesOfLogs.set(line, attributes);
        }
      }
      response.writeHead(receiver.status, {
        'content-type': 'application/x-protobuf',
        ...receiver.headers,
      });
      response.end(receiver.responses.get(request.url ?? ''));
    });
  });
  await new Promise<void>((listening) => server.listen(0, '127.0.0.1', listening));
  const receiver: OtlpReceiver = {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    spans: [],
    metrics: new Set(),
    logs: [],
    traceIdsOfLogs: new Map(),
    attributesOfLogs: new Map(),
    status: 200,
    headers: {},
    responses: new Map(),
    refused: () => refused,
    close: () => {
      server.closeAllConnections();
      server.close();
    },
  };
  return receiver;
}
