/** `npm run build`: writes the generated parts of the published package: `dist/` and `schemas/`. */
import fs from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import { bundleInto } from './bundle.js';
import { editorSchemaFiles } from './editor-schemas.ts';
import { root, run } from './run.ts';

const dist = join(root, 'dist');
/** The entry points that start a node, and so check the version of Node first. */
const GUARDED_ENTRIES = ['index.js', 'testing.js'];
/** The names of the addon's binaries for Node 26 contain this. */
const NODE_ABI = '.abi147.';

/** These entry points share no chunk with the node and import no Node module, so they run in a browser too. */
async function buildPortableEntries(): Promise<void> {
  await build({
    absWorkingDir: root,
    entryPoints: ['entry/actor.ts', 'entry/client.ts', 'entry/workflow.ts'],
    outdir: dist,
    bundle: true,
    format: 'esm',
    platform: 'neutral',
    target: 'es2022',
    logLevel: 'warning',
  });
}

/** `skein/app` shares no chunk with the node either, so that an application can bundle it. */
async function buildAppEntry(): Promise<void> {
  await build({
    absWorkingDir: root,
    entryPoints: ['entry/app.ts'],
    outdir: dist,
    bundle: true,
    packages: 'external',
    format: 'esm',
    platform: 'node',
    target: 'node26',
    define: { SKEIN_PACKAGE: '"skein"' },
    logLevel: 'warning',
  });
}

/** The check must run before any other module, and the bundler does not keep the order of imports across chunks. */
function guardEntries(): void {
  for (const file of GUARDED_ENTRIES.map((name) => join(dist, name)))
    fs.writeFileSync(file, `import '../bin/check-node.js';\n${fs.readFileSync(file, 'utf8')}`);
}

/** See `sandbox/addon.ts`. The copy has no install script, which would try to compile the addon on an old Node and fail. */
function copyAddon(): void {
  const from = join(root, 'node_modules/isolated-vm');
  const to = join(dist, 'sandbox/isolated-vm');
  const filter = (path: string): boolean =>
    !path.includes('/prebuilds/win32') && (!path.endsWith('.node') || path.includes(NODE_ABI));
  for (const name of ['prebuilds', 'LICENSE'])
    fs.cpSync(join(from, name), join(to, name), { recursive: true, filter });
  const { name, version, license } = JSON.parse(
    fs.readFileSync(join(from, 'package.json'), 'utf8'),
  );
  const manifest = { name, version, license };
  fs.writeFileSync(join(to, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`);
}

function writeEditorSchemas(): void {
  fs.rmSync(join(root, 'schemas'), { recursive: true, force: true });
  fs.mkdirSync(join(root, 'schemas'));
  for (const [file, text] of Object.entries(editorSchemaFiles()))
    fs.writeFileSync(join(root, file), text);
}

fs.rmSync(dist, { recursive: true, force: true });
run('types', process.execPath, [
  'node_modules/typescript/bin/tsc',
  '-p',
  'dev/tsconfig.build.json',
]);
await bundleInto(dist);
// This replaces the bundle's actor.js, which imports a chunk.
await buildPortableEntries();
await buildAppEntry();
guardEntries();
copyAddon();
writeEditorSchemas();
