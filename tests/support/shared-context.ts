/** Builds workflows with `reuseContext`, and drives their runs in a real host, input by input. */
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { valueIn } from '../../contracts/index.ts';
import { withoutMap } from '../../sandbox/index.ts';
import { decompress, scanDeployment } from '../../skills/index.ts';
import { folderWith } from '../integration/deployments/shop.ts';
import { runRequest, type SandboxHarness } from './sandbox.ts';

/** Returns the bundle of a file that may import the named packages of this repository. */
export async function sharingBundle(text: string, packages: readonly string[] = []) {
  const folder = folderWith({
    'main.ts': `import { workflow } from 'skein/workflow';\n${text}`,
  });
  for (const name of packages)
    cpSync(
      join(import.meta.dirname, '../../node_modules', name),
      join(folder, 'node_modules', name),
      { recursive: true },
    );
  const scanned = valueIn(await scanDeployment(folder, { reuseContext: true }));
  const { files } = await decompress(valueIn(await scanned.build()).code);
  return withoutMap(files[0].source);
}

/** Returns a function that starts a run of the workflow `main`. All runs are in one host. */
export async function hostFor(world: SandboxHarness, source: string, reusesContext = true) {
  const base = runRequest(source, { resources: { cpuMs: 10_000, memoryMiB: 128 } });
  const host = await world.lease(undefined, base.resources);
  const released: string[] = [];
  let instances = 0;
  return async function start({ input = null, seed = 1, startMs = 1_000 } = {}) {
    const instance = String(++instances);
    let from = 0;
    async function deliver(given: object, query?: string) {
      const inputs = [[startMs + from, JSON.stringify(given)]];
      const activation = { instance, from: from++, inputs, seed: [seed, 2, 3, 4], recorded: 0 };
      const activations = [
        {
          ...activation,
          isReplay: false,
          query: query && JSON.stringify([query, null]),
          emitsFrom: 0,
        },
      ];
      const batch = {
        activations,
        released: released.splice(0),
        ...(reusesContext && { reusesContext }),
      };
      const { result } = await host.run({ ...base, entry: { kind: 'workflow' }, input: batch });
      const [{ commands, items = [], logs, status }] = valueIn(result);
      return {
        commands: commands.map((line) => line.split('\t')[0]),
        items: items.flatMap(([, list]) => JSON.parse(`[${list}]`)),
        logs,
        status: JSON.parse(status),
      };
    }
    const first = await deliver({
      kind: 'start',
      workflow: 'main',
      runId: 'run',
      input,
      runtime: 3,
    });
    return { first, deliver, release: () => released.push(instance) };
  };
}
