/** A node in a process of its own, which executes the commands of `run-nodes.ts`. It may import only the public API. */
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Result, startNode } from '../../../index.ts';

function valueIn<T>(result: Result<T>): T {
  if (!result.ok) throw new Error(result.error.message);
  return result.value;
}

const options = JSON.parse(process.argv[2] ?? '{}');
const node = valueIn(
  await startNode({ threads: 1, log: { level: 'error', format: 'plain' }, ...options }),
);

const step = (id: string, needs: readonly string[]) => ({
  id,
  skill: 'hello',
  input: { name: '${input.name}' },
  needs,
});
const plan = {
  plan: 'greetings',
  steps: [step('a', []), step('b', ['a']), step('c', ['b'])],
  output: '${steps.c}',
};

async function execute(isKeyed: boolean): Promise<string> {
  const key = isKeyed ? { idempotencyKey: randomUUID() } : {};
  const outcome = await node.execute({
    target: { kind: 'plan', plan },
    input: { name: 'you' },
    ...key,
  });
  if (!outcome.ok) throw new Error(outcome.error.message);
  return outcome.runId;
}

async function timed(work: () => Promise<unknown>): Promise<number> {
  const startedMs = performance.now();
  await work();
  return performance.now() - startedMs;
}

const listPage = () => timed(async () => valueIn(await node.query({ kind: 'runs', limit: 50 })));
const LIST_EVERY_MS = 200;
let isListing = false;
let longestListMs = Promise.resolve(0);

/** A list needs every partition, so its longest wait is the longest time that any was unavailable. */
async function keepListing(): Promise<number> {
  let longestMs = 0;
  for (; isListing; await sleep(LIST_EVERY_MS)) longestMs = Math.max(longestMs, await listPage());
  return longestMs;
}

/** The commands that the process serves. */
export const commands = {
  invite: async (name: string) => valueIn(node.invite(name)),
  owned: async () => node.facts().partitions?.owned.length ?? 0,
  isPreloaded: async () => (await node.status()).partitions?.isPreloaded === true,
  peakMiB: async () => process.resourceUsage().maxRSS / 1_024,
  /** Executes runs of three steps, and returns the ID of the last. */
  runs: async ({ count, lanes, isKeyed }: { count: number; lanes: number; isKeyed: boolean }) => {
    let [left, last] = [count, ''];
    const lane = async (): Promise<void> => {
      while (left-- > 0) last = await execute(isKeyed);
    };
    await Promise.all(Array.from({ length: lanes }, lane));
    return last;
  },
  listMs: listPage,
  startListing: async () => {
    isListing = true;
    longestListMs = keepListing();
  },
  stopListing: () => {
    isListing = false;
    return longestListMs;
  },
  showMs: (run: string) =>
    timed(async () => valueIn(await node.query({ kind: 'run', run, withOutput: true }))),
  close: () => node.close(),
};

process.on(
  'message',
  async ({ name, argument }: { name: keyof typeof commands; argument: never }) => {
    process.send?.({ value: await commands[name](argument) });
  },
);
process.on('disconnect', () => process.exit(0));
process.send?.({ value: 'ready' });
