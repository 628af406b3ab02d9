import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { withEsbuild } from '../../../host/index.ts';
import { PLATFORM, platform } from '../../../skills/bundler/platform.ts';
import { buildInPasses } from '../../../skills/bundler/platform-passes.ts';

async function build(contents: string) {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'skein-passes-'));
  mkdirSync(join(folder.path, 'node_modules/one'), { recursive: true });
  writeFileSync(join(folder.path, 'node_modules/one/index.js'), 'export default 1;');
  let passes = 0;
  const { metafile } = await buildInPasses(
    {
      ...PLATFORM,
      stdin: { contents, resolveDir: folder.path },
      outfile: 'skill.js',
      bundle: true,
      write: false,
      metafile: true,
      format: 'esm',
      logLevel: 'silent',
      plugins: [platform],
    },
    (options) => {
      passes++;
      return withEsbuild((esbuild) => esbuild.build(options));
    },
  );
  return { passes, hasPlatform: 'skein:url.js' in metafile.inputs };
}

it.each([
  'export default (n) => n + 1;',
  'const URL = 1; export default () => URL;',
  'const unused = () => new URL("a:b"); export default 1;',
])('parses no platform file for %s', async (code) => {
  expect(await build(code)).toEqual({ passes: 1, hasPlatform: false });
});

it.each([
  ['export default () => new URL("a:b");', 2],
  ['export default () => typeof globalThis.URL;', 2],
  ['export { URL as default } from "node:url";', 2],
  ['export { default } from "one";', 2],
  ['const root = globalThis; export default () => root.URL;', 2],
  ['const root = globalThis; export default () => [root.URL, atob];', 3],
])('builds %s again with the platform', async (code, passes) => {
  expect(await build(code)).toEqual({ passes, hasPlatform: true });
});

it('reports the errors of the code itself', async () => {
  await expect(build('export default (;')).rejects.toMatchObject({
    errors: [{ text: 'Unexpected ";"' }],
  });
});
