/**
 * Starts a node with its defaults: an on-disk journal, policy, audit log, effect logs and traces.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startNode } from '../../../start.ts';
import type { Runner } from './load.ts';

/** With `isTrusted`, the skill runs without the sandbox, as Restate's steps do. */
export async function startSkein({ isTrusted = false } = {}): Promise<Runner> {
  const folder = mkdtempSync(join(tmpdir(), 'skein-bench-'));
  const greet = join(folder, 'greet');
  mkdirSync(greet);
  const manifest = { name: 'greet', version: '1.0.0', description: 'Greets.', effects: 'none' };
  const code = 'export default ({ name }) => ({ greeting: `Hello, ${name}!` });\n';
  writeFileSync(
    join(greet, 'skill.json'),
    JSON.stringify({
      ...manifest,
      input: true,
      output: true,
      ...(isTrusted ? { sandbox: false } : {}),
    }),
  );
  const signersFile = join(folder, 'trusted-signers.yaml');
  writeFileSync(signersFile, `withoutSandbox: ${isTrusted ? '[greet]' : '[]'}\n`);
  writeFileSync(join(greet, 'index.js'), code);
  const started = await startNode({
    dataDir: join(folder, 'data'),
    skillFolders: [greet],
    signersFile,
    log: { level: 'error', format: 'json' },
  });
  if (!started.ok) throw new Error(started.error.message);
  const node = started.value;
  const step = (id: string, needs: readonly string[]) => ({
    id,
    skill: 'greet',
    input: { name: '${input.name}' },
    needs,
  });
  const steps = [step('a', []), step('b', ['a']), step('c', ['b'])];
  const plan = { plan: 'greetings', steps, output: '${steps.c}' };
  return {
    run: async () => {
      const outcome = await node.execute({
        target: { kind: 'plan', plan },
        input: { name: 'you' },
      });
      if (!outcome.ok) throw new Error(outcome.error.message);
      return outcome.value;
    },
    end: async () => {
      await node.close();
      rmSync(folder, { recursive: true });
    },
  };
}
