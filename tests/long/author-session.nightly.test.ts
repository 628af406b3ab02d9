import { expect } from 'vitest';
import { authorSession } from '../support/author-session.ts';
import { withNats } from '../support/with-nats.ts';

withNats.it(
  'publishes a signed skill that runs on every node, starting from an empty folder',
  async () => {
    const steps = await authorSession({ nodes: 2, isShort: true });
    expect(steps.filter(({ what }) => what.startsWith('run on'))).toHaveLength(2);
    expect(steps.at(-2)?.shown).toContain('was modified after it was packed');
    expect(steps.at(-1)?.shown).toContain('did you mean shout@1.0.0 (yanked)');
  },
);
