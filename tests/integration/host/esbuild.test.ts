import { expect, it } from 'vitest';
import { withEsbuild } from '../../../host/index.ts';

/** Builds a module whose source is loaded once `source` settles. */
const buildOf = (source: () => Promise<string>, timeoutMs?: number) =>
  withEsbuild(async ({ build }) => {
    const setup = ({ onResolve, onLoad }) => {
      onResolve({ filter: /./ }, ({ path }) => ({ path, namespace: 'held' }));
      onLoad({ filter: /./ }, async () => ({ contents: await source() }));
    };
    const plugins = [{ name: 'held', setup }];
    const { outputFiles } = await build({ entryPoints: ['entry'], write: false, plugins });
    return outputFiles[0].text;
  }, timeoutMs);

it('finishes a task that is in flight when another one ends', async () => {
  const [loading, source] = [Promise.withResolvers(), Promise.withResolvers()];
  const slow = buildOf(() => {
    loading.resolve();
    return source.promise;
  });
  await loading.promise;
  expect(await buildOf(async () => 'quick()')).toBe('quick();\n');
  source.resolve('slow()');
  expect(await slow).toBe('slow();\n');
});

it('fails a task that hangs, and repeats the one that it took down', async () => {
  const loading = Promise.withResolvers();
  const never = new Promise(() => undefined);
  const sources = [never, 'repeated()'];
  const other = buildOf(async () => {
    loading.resolve();
    return sources.shift();
  });
  await loading.promise;
  await expect(buildOf(() => never, 1)).rejects.toThrow('the build timed out after 1 ms');
  expect(await other).toBe('repeated();\n');
});
