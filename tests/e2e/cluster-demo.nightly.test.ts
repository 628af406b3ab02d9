import { afterAll, expect } from 'vitest';
import { dataDir, skein } from '../support/skein-command.ts';
import { withNats } from '../support/with-nats.ts';

const data = dataDir();
afterAll(() => data.remove());

withNats.it(
  'completes a run on three processes with exactly one side effect, although a node is killed mid-step',
  async () => {
    const { code, stdout } = await skein(['demo', '--nodes', '3', '--once', '--json'], data.path);
    expect(code).toBe(0);
    const shown = JSON.parse(stdout);
    expect(shown).toMatchObject({
      ok: true,
      value: { symbol: 'BTC', receipt: 1 },
      effects: { requests: 2, booked: 1 },
    });
    const { killed, nodesInTrace, spans } = shown;
    // Earlier steps of the plan may have been delegated to the same node and succeeded.
    expect(spans).toContainEqual(
      expect.objectContaining({
        name: `delegate http_call to ${killed.node}`,
        error: expect.stringMatching(/has died|was lost/),
      }),
    );
    expect(nodesInTrace.length).toBeGreaterThanOrEqual(1);
    expect(nodesInTrace.every((node: string) => /^n-[a-z2-7]{16}$/.test(node))).toBe(true);
  },
);
