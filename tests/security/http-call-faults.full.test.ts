/**
 * `http_call` against failing services: the exact outcome of each fault, and when a request is
 * retried.
 */
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Json, StructuredOutcome } from '../../contracts/index.ts';
import { startNode } from '../../entry/start.ts';
import type { RunEvent } from '../../runs/history/events.ts';
import type { SkeinNode } from '../../runtime/index.ts';
import { type FaultServer, startFaultServer } from '../support/fault-server.ts';
import { refusingHost } from '../support/own-addresses.ts';

/** A DNS label has at most 63 bytes, so the resolver rejects this name without sending a query. */
const UNRESOLVABLE = `${'x'.repeat(64)}.invalid`;
const folder = mkdtempSync(join(tmpdir(), 'skein-faults-'));
let server: FaultServer;
let node: SkeinNode;
let closedHost: string;

/** Copies the built-in skill under another name and marks it as not repeatable. */
function httpCallOnce(): string {
  const target = join(folder, 'http_once');
  cpSync(fileURLToPath(new URL('../../skills/built-in/http_call', import.meta.url)), target, {
    recursive: true,
  });
  const file = join(target, 'skill.json');
  const manifest = JSON.parse(readFileSync(file, 'utf8'));
  writeFileSync(file, JSON.stringify({ ...manifest, name: 'http_once', effects: 'once' }));
  return target;
}

beforeAll(async () => {
  server = await startFaultServer();
  closedHost = await refusingHost();
  const started = await startNode({
    dataDir: 'memory',
    threads: 1,
    log: { level: 'silent', format: 'json' },
    skillFolders: [httpCallOnce()],
  });
  if (!started.ok) throw new Error(started.error.message);
  node = started.value;
});
afterAll(async () => {
  await node?.close();
  await server?.close();
  rmSync(folder, { recursive: true, force: true });
});

const TRIES = 3;
const retry = { attempts: TRIES, minMs: 1, maxMs: 1, jitterRatio: 0 };

interface Call {
  readonly input: Readonly<Record<string, Json>>;
  readonly skill?: string;
  readonly retry?: object;
}

async function call({ input, skill = 'http_call', ...step }: Call) {
  const events: RunEvent[] = [];
  const hosts = [server.host, closedHost, UNRESOLVABLE];
  const http = { hosts, methods: ['GET', 'POST'], privateAddresses: true };
  const plan = { plan: 'faults', grants: { http }, steps: [{ id: 'call', skill, input, ...step }] };
  const outcome = await node.execute({ target: { kind: 'plan', plan } }, (event) => {
    events.push(event);
  });
  return { outcome, events };
}
const at = (path: string) => `http://${server.host}${path}`;

/** Reduces an outcome to its value, or to its code, retryability and details. */
const summaryOf = (outcome: StructuredOutcome) =>
  outcome.ok
    ? { value: outcome.value }
    : { code: outcome.error.code, retryable: outcome.error.retryable, ...outcome.error.details };

interface FaultCase {
  readonly fault: string;
  readonly url: () => string;
  readonly expected: object;
  readonly attempts: number;
}
const served = (path: string, expected: object, attempts: number): FaultCase => ({
  fault: path,
  url: () => at(path),
  expected,
  attempts,
});
/** A client error status is a normal result, because the plan decides what a 404 means. */
const status = (code: number) => ({ value: { status: code, body: `status ${code}` } });
const retryableStatus = (code: number) => ({ code: 'HTTP_STATUS', retryable: true, status: code });
const failed = (reason: string | RegExp) => ({
  code: 'EGRESS_FAILED',
  retryable: true,
  reason: expect.stringMatching(reason),
});
const LATE_MS = 200;
const late = { code: 'EGRESS_TIMEOUT', retryable: true, timeoutMs: LATE_MS };

/** Each case runs under a plan that allows three attempts. */
const MATRIX: readonly FaultCase[] = [
  served('/hangs-before-headers', late, TRIES),
  served('/hangs-in-headers', late, TRIES),
  served('/hangs-in-body', late, TRIES),
  {
    fault: 'a closed port',
    url: () => `http://${closedHost}/`,
    expected: failed('ECONNREFUSED'),
    attempts: TRIES,
  },
  {
    fault: 'a name that does not resolve',
    url: () => `http://${UNRESOLVABLE}/`,
    expected: failed(`${UNRESOLVABLE} cannot be resolved`),
    attempts: TRIES,
  },
  served('/resets-in-headers', failed('ECONNRESET'), TRIES),
  served('/resets-in-body', failed(/ECONNRESET|the response was cut off/), TRIES),
  served('/closes-without-a-word', failed('ECONNRESET'), TRIES),
  served('/malformed', failed(/^HPE_/), TRIES),
  served('/status/400', status(400), 1),
  served('/status/404', status(404), 1),
  served('/status/408', retryableStatus(408), TRIES),
  served('/status/409', status(409), 1),
  served('/status/429', retryableStatus(429), TRIES),
  served('/status/500', retryableStatus(500), TRIES),
  served('/unwell-once', status(200), 2),
];

describe('http_call', () => {
  it('returns the status, headers and parsed body of a healthy service', async () => {
    const { outcome } = await call({ input: { url: at('/ok') }, retry });
    expect(outcome).toMatchObject({
      ok: true,
      value: { status: 200, body: { price: 42 } },
      attempts: 1,
      usage: { hostCalls: 1, egressBytes: '{"price":42}'.length },
    });
  });

  it.each(MATRIX)('ends $fault with a typed outcome after $attempts attempts', async (row) => {
    const input = { url: row.url(), ...(row.expected === late ? { timeoutMs: LATE_MS } : {}) };
    const { outcome, events } = await call({ input, retry });
    expect(summaryOf(outcome)).toMatchObject(row.expected);
    expect(outcome.attempts).toBe(row.attempts);
    expect(outcome.usage.hostCalls).toBe(row.attempts);
    const { pathname, host } = new URL(row.url());
    if (host === server.host) expect(server.seen(pathname)).toHaveLength(row.attempts);
    const failures = events.filter(({ type }) => type === 'attempt.failed');
    expect(failures).toHaveLength(outcome.ok ? row.attempts - 1 : row.attempts);
  });

  it('fails with a typed error when the body is truncated or too large', async () => {
    const short = await call({ input: { url: at('/ends-in-body') } });
    expect(summaryOf(short.outcome)).toMatchObject(failed('the response was cut off'));
    const large = await call({ input: { url: at('/too-large') } });
    expect(summaryOf(large.outcome)).toMatchObject({
      code: 'EGRESS_TOO_LARGE',
      retryable: false,
      maxBytes: 8_388_608,
    });
  });

  it('returns a redirect, and refuses a request to its ungranted target', async () => {
    const { outcome } = await call({ input: { url: at('/redirects') }, retry });
    const location = at('/redirected').replace('127.0.0.1', 'localhost');
    expect(summaryOf(outcome)).toMatchObject({ value: { status: 302, headers: { location } } });
    const followed = await call({ input: { url: location }, retry });
    expect(summaryOf(followed.outcome)).toMatchObject({ code: 'EGRESS_REFUSED', retryable: false });
    expect(followed.outcome.attempts).toBe(1);
    expect(server.seen('/redirected')).toEqual([]);
  });

  it('records each request in the trace, with its URL and outcome', async () => {
    const { outcome } = await call({ input: { url: at('/status/503') }, retry });
    const spans = await node.trace(outcome.correlationId);
    const sent = spans.filter(({ name }) => name === 'host call http.request');
    expect(sent.map(({ error }) => error)).toEqual(
      Array(TRIES).fill(`${at('/status/503')} HTTP_STATUS`),
    );
  });
});

describe('a request is retried', () => {
  const posted = (path: string) => server.seen(path).filter(({ method }) => method === 'POST');

  it('never, unless the plan allows it', async () => {
    const before = posted('/status/503').length;
    const input = { url: at('/status/503'), method: 'POST', json: { pay: 10 } };
    const { outcome } = await call({ input });
    expect(summaryOf(outcome)).toMatchObject(retryableStatus(503));
    expect(outcome.attempts).toBe(1);
    expect(posted('/status/503').slice(before)).toEqual([
      { method: 'POST', path: '/status/503', body: '{"pay":10}' },
    ]);
  });

  it('with the same body when the plan allows it', async () => {
    const before = posted('/status/503').length;
    const input = { url: at('/status/503'), method: 'POST', json: { pay: 10 } };
    const { outcome } = await call({ input, retry });
    expect(outcome.attempts).toBe(TRIES);
    const bodies = posted('/status/503').slice(before);
    expect(bodies.map(({ body }) => body)).toEqual(Array(TRIES).fill('{"pay":10}'));
  });

  it('never if the skill declares effects: once, even when the plan allows it', async () => {
    const before = server.seen('/status/500').length;
    const { outcome, events } = await call({
      skill: 'http_once',
      input: { url: at('/status/500') },
      retry,
    });
    // It is unknown whether the service performed the request.
    expect(summaryOf(outcome)).toMatchObject({ code: 'EFFECT_UNKNOWN', retryable: false });
    expect(outcome.attempts).toBe(1);
    expect(server.seen('/status/500')).toHaveLength(before + 1);
    expect(events).toContainEqual(
      expect.objectContaining({ type: 'attempt.failed', retryInMs: null }),
    );
  });
});
