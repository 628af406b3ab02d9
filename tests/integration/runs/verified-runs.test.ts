/**
 * Verification on nodes with few threads, and the journal state of a run that exceeds its budget.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { startNode } from '../../../entry/start.ts';
import type { ExecuteRequest } from '../../../runs/engine/start/prepare-run.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';
import { FULL } from '../../support/tiers.ts';

const dataDir = mkdtempSync(join(tmpdir(), 'skein-verified-'));
const nodes: SkeinNode[] = [];
afterAll(async () => {
  for (const node of nodes) await node.close();
  rmSync(dataDir, { recursive: true, force: true });
});
const start = async (threads: number): Promise<SkeinNode> => {
  const log = { level: 'silent', format: 'json' } as const;
  const node = valueIn(await startNode({ dataDir: 'memory', threads, warmHosts: 0, log }));
  nodes.push(node);
  return node;
};
const verified = (budget: object = {}): ExecuteRequest => ({
  target: {
    kind: 'plan',
    plan: {
      plan: 'verified',
      budget,
      steps: [
        { id: 'greet', skill: 'hello', input: { name: 'A' }, verify: { replicas: 3, quorum: 2 } },
      ],
    },
  },
});

it('a node with one thread verifies on that thread, repeatedly', FULL, async () => {
  const node = await start(1);
  for (let round = 0; round < 3; round++)
    expect(await node.execute(verified())).toMatchObject({ ok: true });
});

it('a node with two threads verifies on the other thread', FULL, async () => {
  const node = await start(2);
  for (let round = 0; round < 3; round++) {
    const threads: string[] = [];
    const outcome = await node.execute(verified(), (event) => {
      if (event.type === 'step.verified')
        threads.push(...event.executions.map(({ thread }) => thread.split('/').at(-1) ?? ''));
    });
    expect(outcome).toMatchObject({ ok: true });
    const [first, ...replicas] = threads;
    expect(replicas).toHaveLength(2);
    expect(replicas).not.toContain(first);
  }
});

it('a run that exceeds its budget is recorded as failed in the journal', async () => {
  const node = await start(1);
  const outcome = await node.execute(verified({ wallMs: 1 }));
  expect(outcome).toMatchObject({ ok: false, error: { code: 'BUDGET_EXCEEDED' } });
  expect(await node.execute(verified())).toMatchObject({ ok: true });
  const runs = valueIn(await node.query({ kind: 'runs' }));
  expect(runs.map(({ state }) => state)).toEqual(['succeeded', 'failed']);
});
