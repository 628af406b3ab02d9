import { mkdtempSync, rmSync } from 'node:fs';
import { request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { startControlServer } from '../../../api/index.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { until } from '../../support/until.ts';

const dataDir = mkdtempSync(join(tmpdir(), 'skein-answers-'));
const outcome = Promise.withResolvers<object>();
let begun = 0;
let allSent: () => Promise<void> = async () => undefined;
/** The parts of a node that the control server needs for a run. */
const node = {
  onDrain: (handOver: () => Promise<void>) => {
    allSent = handOver;
  },
  gateway: { reserveRunId: () => 'run-0123456789abcdef' },
  execute: () => {
    begun++;
    return outcome.promise;
  },
} as unknown as SkeinNode;
let server: { readonly path: string; readonly close: () => Promise<void> };

beforeAll(async () => {
  const started = await startControlServer(node, dataDir);
  if (!started.ok) throw new Error(started.error.message);
  server = started.value;
});
afterAll(async () => {
  await server.close();
  rmSync(dataDir, { recursive: true, force: true });
});

/** Starts a run, and records its response so far and whether that is complete. */
function run() {
  const got = { text: '', isWhole: false };
  const asked = request({ socketPath: server.path, method: 'POST', path: '/v1/runs' });
  asked.on('response', (response) => {
    response.on('data', (chunk) => {
      got.text += chunk;
    });
    response.on('end', () => {
      got.isWhole = response.complete;
    });
    response.on('error', () => undefined);
  });
  asked.on('error', () => undefined);
  asked.end(JSON.stringify({ target: { kind: 'skill', skill: 'hello' } }));
  return { got, asked };
}

it("finishes a drain only when each run's response is sent or its client has disconnected", async () => {
  let isDrained = false;
  const first = run();
  const abandoned = run();
  await until('both runs have started', () => begun === 2);
  const drained = allSent().then(() => {
    isDrained = true;
  });
  abandoned.asked.destroy();
  await new Promise((turn) => setImmediate(turn));
  expect(isDrained).toBe(false);
  outcome.resolve({ ok: true, value: 1, correlationId: 'c' });
  await drained;
  await server.close();
  await until('the response is complete', () => first.got.isWhole);
  expect(
    first.got.text
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line)),
  ).toEqual([
    { isProvisional: true, outcome: expect.objectContaining({ runId: 'run-0123456789abcdef' }) },
    { outcome: { ok: true, value: 1, correlationId: 'c' } },
  ]);
});
