/** Each scenario runs in a process of its own, because a module stays loaded once any test has used it. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, expect, it } from 'vitest';
import { ROOT } from '../../support/sources.ts';

const folder = mkdtempSync(join(tmpdir(), 'skein-features-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const PRELUDE = `
  import { writeFileSync } from 'node:fs';
  import { registerHooks } from 'node:module';
  const loaded = new Set();
  registerHooks({
    load(url, context, next) {
      const [, feature] = /^features\\/([^/]+)\\//.exec(url.split(${JSON.stringify(ROOT)})[1]) ?? [];
      if (feature) loaded.add(feature);
      return next(url, context);
    },
  });
  const seen = {};
  const note = (moment) => (seen[moment] = [...loaded].sort());
  const { startNode } = await import(${JSON.stringify(join(ROOT, 'entry/index.ts'))});
  const value = (result) => {
    if (!result.ok) throw new Error(result.error.message);
    return result.value;
  };
  const start = async (options) => value(await startNode({ threads: 1, ...options }));
  const hello = (node) =>
    node.execute({ target: { kind: 'skill', skill: 'hello' }, input: { name: 'Ada' } });
`;

/** Returns the features that had been loaded at each call of `note`. */
async function featuresLoadedBy(name: string, scenario: string) {
  const script = join(folder, `${name}.mjs`);
  writeFileSync(script, `${PRELUDE}\n${scenario}\nconsole.log(JSON.stringify(seen));`);
  const { stdout } = await promisify(execFile)(process.execPath, ['--no-node-snapshot', script]);
  return JSON.parse(stdout);
}

it('a plain node loads no feature, and loads each one when it is first needed', async () => {
  const dataDir = JSON.stringify(join(folder, 'node'));
  const seen = await featuresLoadedBy(
    'first-start',
    `
    const node = await start({ dataDir: ${dataDir}, cluster: { name: 'plain' } });
    const outcome = await hello(node);
    value(outcome);
    await node.status();
    await node.alerts.list();
    value(node.invite('another'));
    note('plain');
    value(await node.query({ kind: 'receipt', run: outcome.runId }));
    note('after a receipt');
    const deposit = { kind: 'transfer', id: 'first', from: 'outside', to: 'treasury', amount: '5' };
    value(await node.accounts.order(deposit));
    note('after a deposit');
    writeFileSync(${dataDir} + '/peers.yaml', 'name: here');
    await hello(node);
    note('after peers.yaml was added');
    await node.close();
    `,
  );
  expect(seen).toEqual({
    plain: [],
    'after a receipt': ['receipts'],
    'after a deposit': ['accounts', 'receipts'],
    'after peers.yaml was added': ['accounts', 'federation', 'receipts'],
  });

  rmSync(join(folder, 'node', 'peers.yaml'));
  const restarted = await featuresLoadedBy(
    'second-start',
    `
    const node = await start({ dataDir: ${dataDir} });
    note('with a ledger in its journal');
    await node.close();
    `,
  );
  expect(restarted).toEqual({ 'with a ledger in its journal': ['accounts'] });
}, 120_000);
