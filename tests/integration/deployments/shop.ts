/** Writes the folders that the tests of deployments upload. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { valueIn } from '../../../contracts/index.ts';
import { scanDeployment } from '../../../skills/index.ts';
import { type FileTree, writeTree } from '../../support/file-tree.ts';

const folders: string[] = [];

/** Test files share this module, so each registers this hook itself. */
export function removeFolders(): void {
  for (const folder of folders.splice(0)) rmSync(folder, { recursive: true, force: true });
}

export const WORKFLOW = "import { workflow } from 'skein/workflow';\n";
export const ACTOR = "import { defineDurableActor } from 'skein/actor';\n";

export function folderWith(files: FileTree = {}): string {
  const folder = mkdtempSync(join(tmpdir(), 'skein-deployments-'));
  folders.push(folder);
  writeTree(folder, { 'package.json': '{ "name": "shop" }', ...files });
  return folder;
}

export const built = async (folder: string, settings = {}) =>
  valueIn(await valueIn(await scanDeployment(folder, settings)).build());

/** Returns a new folder whose code answers with the name of its release. */
export const shop = (release: string): string =>
  folderWith({
    'release.ts': `export const release = '${release}';`,
    'tools.ts': "export { readFile } from 'node:fs/promises';",
    'order.test.ts': `${WORKFLOW}import 'vitest'; export const a = workflow('processOrder', async () => 1);`,
    'index.ts': "export * from './order.ts';",
    'order.ts': `${WORKFLOW}import { release } from './release.ts';
import { countVisit } from './more/visits.ts';
export const failInV1 = workflow('failInV1', async (ctx) => {
  await ctx.sleep(1);
  if (release === 'v1') throw new Error('a bug');
  return release;
});
const unexported = workflow('unexported', async () => release);
export const processOrder = workflow('processOrder', async (ctx) => {
  await ctx.signal('go');
  const started = ctx.runs.start('renew', {}, { key: ctx.runId });
  await ctx.runs.signal({ workflow: 'renew', key: ctx.runId }, 'go');
  const children = [ctx.call('whichRelease'), ctx.child(unexported), ctx.child(countVisit)];
  return { children: await Promise.all(children), started: (await started).runId };
});`,
    'more/visits.ts': `${WORKFLOW}import { release } from '../release.ts';
export const countVisit = workflow('countVisit', async (ctx) => {
  const count = ((await ctx.kv.get('count')) ?? 0) + 1;
  await ctx.kv.set('count', count);
  return release + ':' + count;
}, { capabilities: { kv: true } });`,
    'more/mixed.ts': `${WORKFLOW}${ACTOR}import { release } from '../release.ts';
export default workflow('whichRelease', async () => release);
export const renew = workflow('renew', async (ctx, { upgrade, isLast }) => {
  if (isLast) return release;
  await ctx.signal('go');
  return ctx.continueAsNew({ isLast: true }, { upgrade });
});
export const oneAtATime = workflow('oneAtATime', (ctx) => ctx.signal('go'), { concurrency: { limit: 1 } });
export const addItem = workflow('addItem', (ctx) => ctx.actor('shopCart', 'a').add(), {
  capabilities: { actor: { kinds: ['shopCart'] } },
});
export const alarm = defineDurableActor({
  kind: 'alarm',
  methods: { set: (state, afterMs, ctx) => void ctx.remind('ring', { afterMs }) },
  reminders: { ring: (state, _, ctx) => void ctx.runs.start('countVisit') },
});
export const cart = defineDurableActor({
  kind: 'shopCart',
  state: () => ({ items: 0 }),
  methods: { add: (state) => release + ':' + ++state.items },
});`,
  });
