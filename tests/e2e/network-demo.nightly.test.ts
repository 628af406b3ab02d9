import { readdirSync } from 'node:fs';
import { afterAll, expect, vi } from 'vitest';
import { dataDir, skein } from '../support/skein-command.ts';
import { withNats } from '../support/with-nats.ts';

const [data, temporary] = [dataDir(), dataDir()];
afterAll(() => {
  vi.unstubAllEnvs();
  for (const each of [data, temporary]) each.remove();
});

withNats.it(
  'the network demo catches the cheater, promotes a version, pays the others and reaches the peer',
  { timeout: 600_000 },
  async () => {
    vi.stubEnv('TMPDIR', temporary.path);
    // The demo's commands must not follow the user's settings.
    vi.stubEnv('SKEIN_TERMS', 'missing.yaml');
    const { code, stdout } = await skein(['demo', '--network', '--once', '--json'], data.path);
    const shown = JSON.parse(stdout);
    expect([shown.reason, code]).toEqual([undefined, 0]);
    expect(shown).toMatchObject({
      cohort: 'beta',
      forwarded: { greeting: 'Hello, harbour!' },
      promotion: { version: '1.0.1', evaluation: { correct: 8, correctBefore: 4 } },
    });
    expect(shown.promotion.evaluation.operators).not.toHaveProperty('worker/eve');
    expect(
      shown.workers.map(({ operator, earned, wrongIn }) => [operator, earned !== '0', wrongIn]),
    ).toEqual([
      ['worker/ada', true, []],
      ['worker/ben', true, []],
      ['worker/dee', true, []],
      ['worker/eve', false, ['slug@1.0.0', 'slug@1.0.1']],
    ]);
    expect(readdirSync(temporary.path).filter((name) => name.startsWith('skein-demo-'))).toEqual(
      [],
    );
  },
);
