/** Runs the commands of every tutorial and of the README, and checks the output that they quote. */
import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { postgresFolder, startPostgres } from '../support/postgres.ts';
import { root } from '../support/skein-command.ts';
import { followPage } from '../support/tutorial.ts';
import { withNats } from '../support/with-nats.ts';

const NEED_NATS = ['chaos-test-a-skill.md', 'find-a-bug.md'];
/** tests/e2e/chat-room.full.test.ts follows the first with browsers, and the others have their own tests below. */
const TESTED_ELSEWHERE = ['chat-room.md', 'getting-started.md', 'shop.md'];

// The pages link this checkout as the package `skein`, whose type declarations are in `dist/`.
beforeAll(() => void execFileSync(process.execPath, ['dev/build.ts'], { cwd: root }), 600_000);

for (const page of readdirSync(join(root, 'docs/tutorials'))) {
  if (TESTED_ELSEWHERE.includes(page)) continue;
  const test = NEED_NATS.includes(page) ? withNats.it : it;
  test(`the tutorial ${page} works as written`, async () => {
    expect(await followPage(`docs/tutorials/${page}`, { packages: [] })).toBeGreaterThan(5);
  });
}

it('the README and getting-started.md, which continues it, work as written', async () => {
  const options = { after: 'README.md', packages: [] };
  expect(await followPage('docs/tutorials/getting-started.md', options)).toBeGreaterThan(15);
});

withNats.describe('with NATS', () => {
  it.skipIf(!postgresFolder())('the tutorial shop.md works as written', async () => {
    const postgres = await startPostgres();
    try {
      const commands = await followPage('docs/tutorials/shop.md', {
        adapt: { 'postgres://localhost/shop': postgres.url },
        ports: ['4222', '7421', '7422', '7423', '3001', '3002'],
        packages: ['@ai-sdk', '@hono', 'ai', 'hono', 'pg', 'zod'],
      });
      expect(commands).toBeGreaterThan(15);
      expect(postgres.ask('SELECT count(*) FROM payments')).toBe('2');
    } finally {
      await postgres.stop();
    }
  });
});
