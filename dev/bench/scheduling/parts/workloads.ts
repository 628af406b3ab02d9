/** A node with default settings, and runs that each call a function of this program three times. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { TenantId } from '../../../../contracts/index.ts';
import type { NodeOptions, Result, SkeinNode } from '../../../../entry/index.ts';
import { startNode, temporaryFolder, unwrap } from '../../runs/parts/skein.ts';
import type { Run } from './load.ts';

const increment = (count: number): number => count + 1;
const add = (value: { readonly count: number }): object => ({ ...value, count: value.count + 1 });
const slow = (): Promise<null> => delay(1_000, null);

export interface Bench {
  readonly node: SkeinNode;
  readonly folder: string;
  /** Registers a workflow. `body` is the body of its function, with `ctx` and `input`. */
  readonly register: (name: string, body: string) => Promise<void>;
}

/** The node's tools are `increment`, `add`, which does the same to a field, and `slow`, which takes a second. */
export async function withNode<T>(
  measure: (bench: Bench) => Promise<T>,
  options: Partial<NodeOptions> = {},
): Promise<T> {
  await using cleanup = new AsyncDisposableStack();
  const folder = temporaryFolder(cleanup);
  const node = await startNode({
    dataDir: join(folder, 'data'),
    tools: { increment, add, slow },
    ...options,
  });
  cleanup.defer(() => node.close());
  const register = async (name: string, body: string): Promise<void> => {
    const file = join(folder, `${name}.ts`);
    const definition = `workflow('${name}', async (ctx, input) => { ${body} })`;
    writeFileSync(
      file,
      `import { workflow } from 'skein/workflow';\nexport default ${definition};\n`,
    );
    unwrap(await node.register(unwrap(await node.describe(file))));
  };
  return await measure({ node, folder, register });
}

/** The index makes the code of each tenant and type differ. */
const bodyOf = (call: string, index: number): string =>
  `let count = input; for (let step = 0; step < 3; step++) count = await ${call}; return count + ${index};`;

function checked(execute: (index: number, input: number) => Promise<Result<unknown>>): Run {
  let sent = 0;
  return async (index) => {
    const input = sent++;
    const [found, expected] = [unwrap(await execute(index, input)), input + 3 + index];
    if (found !== expected) throw new Error(`a run returned ${found} instead of ${expected}`);
  };
}

/** Each tenant submits its own script. With `padding`, that text goes to each tool and comes back. */
export function scriptsOn(node: SkeinNode, padding = ''): Run {
  const call = padding
    ? `tools.add({ count, padding: 'x'.repeat(${padding.length}) }).then((sum) => sum.count)`
    : 'tools.increment(count)';
  return checked((index, input) =>
    node.runCode(bodyOf(call, index), {
      tools: padding ? { add } : { increment },
      input,
      tenant: `tenant-${index}` as TenantId,
    }),
  );
}

/** Registers `count` workflows, which one tenant runs. */
export async function workflowsOn({ node, register }: Bench, count: number): Promise<Run> {
  for (let index = 0; index < count; index++)
    await register(`type-${index}`, bodyOf(`ctx.call('increment', count)`, index));
  return checked((index, input) =>
    node.execute({ target: { kind: 'skill', skill: `type-${index}` }, input }),
  );
}
