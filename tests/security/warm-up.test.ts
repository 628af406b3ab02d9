/** A warm host may go to any tenant, so it executes only Skein's own code before that. */
import { expect, test } from 'vitest';
import { warmUpFor } from '../../actors/workflow/warm-up.ts';
import { valueIn } from '../../contracts/index.ts';
import { loadCodeRunner } from '../../skills/index.ts';
import { runRequest, sandboxHarness } from '../support/sandbox.ts';

const world = sandboxHarness();
const runner = valueIn(await loadCodeRunner());

test('a package that imitates the code runner gets nothing of its own into a warm-up', () => {
  expect(warmUpFor({ ...runner, source: `${runner.source}\n` })).toBeUndefined();
  const manifest = { ...runner.manifest, resources: { memoryMiB: 8 } };
  expect(warmUpFor({ ...runner, manifest })).toEqual(warmUpFor(runner));
});

test('the warm-up starts a script, and its host can still run a skill', async () => {
  const warmUp = warmUpFor(runner);
  const request = runRequest('export default () => 7');
  const host = await world.lease(undefined, warmUp.resources);
  const { result } = await host.run({ ...request, ...warmUp, tenant: request.tenant });
  expect(result.value[0].commands).toEqual([expect.stringContaining('"echo"')]);
  expect((await host.run(request)).result).toEqual({ ok: true, value: 7 });
});
