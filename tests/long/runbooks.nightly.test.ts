/**
 * Every shipped runbook is executed by `skein drill NAME` on three real nodes, and a wrong runbook fails its drill. Nodes that get no
 * CPU time raise alerts of their own, so this file is a part of the nightly tier by itself.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it, vi } from 'vitest';
import { runbookNames } from '../../cli/troubleshoot/runbook.ts';
import { dataDir, skein } from '../support/skein-command.ts';
import { withNats } from '../support/with-nats.ts';

const data = dataDir();
afterAll(data.remove);
// A drill mostly waits for its alert, so two share two cores. More would starve each other's nodes.
vi.setConfig({ maxConcurrency: 2 });
const DRILL_MS = 600_000;
/** Their cause uses all the CPU time there is, so they run one at a time. */
const CPU_BOUND = ['forged-packets', 'runaway-skill', 'slow-consumer'];

const PAGE = `# A node has a damaged journal

Alert: \`n2 is not running: …damaged…\`

## Look

\`\`\`console
$ skein status
n2: … the journal is damaged
$ skein alerts
a green elephant
\`\`\`

## Mend

\`\`\`console
$ skein redeploy --recover-journal
n2 ready
$ skein redeploy n9
\`\`\`

## Practise

\`\`\`console
$ skein chaos run noop --for 10m --yes &
$ skein drain n2
$ rm .skein/nodes/n2/journal.db
$ kill -9 $(pgrep -f "$PWD/.skein/nodes/n2")
\`\`\`
`;

async function expectToPass(name: string): Promise<void> {
  const { code, stdout, stderr } = await skein(['drill', name], data.path);
  expect(code, stdout + stderr).toBe(0);
  expect(stdout).toMatch(new RegExp(`^${name} +passed +alert after .+, recovered after `, 'm'));
}

withNats.describe('skein drill, one at a time', { timeout: DRILL_MS }, () => {
  it.each(CPU_BOUND)('%s passes', expectToPass);
});

withNats.describe('skein drill, two at a time', { concurrent: true, timeout: DRILL_MS }, () => {
  it.each(runbookNames().filter((name) => !CPU_BOUND.includes(name)))('%s passes', expectToPass);

  it('names wrong output and a failing repair in a runbook of the user', async () => {
    const file = join(data.path, 'own.md');
    writeFileSync(file, PAGE);
    const { code, stdout } = await skein(['drill', file, '--json'], data.path);
    const [result] = JSON.parse(stdout);
    expect(result).toEqual({
      name: 'own',
      toldAfterMs: expect.any(Number),
      wellAfterMs: expect.any(Number),
      problems: [
        '"skein alerts" did not print: a green elephant',
        expect.stringContaining('"skein redeploy n9" failed with exit code'),
      ],
    });
    expect(code).toBe(1);
  });
});
