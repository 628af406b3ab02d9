/** Writes workflow files and runs them on real nodes. */
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { valueIn } from '../../contracts/index.ts';
import { startNode } from '../../entry/start.ts';
import type { NodeOptions, SkeinNode } from '../../runtime/index.ts';
import { until } from './until.ts';

const IMPORTS = "import { CallError, CancelledError, workflow } from 'skein/workflow';";

export function workflowFiles() {
  const folder = fs.mkdtempSync(join(tmpdir(), 'skein-workflows-'));
  let count = 0;
  const write = (name: string, text: string): string => {
    const file = join(folder, name);
    fs.mkdirSync(dirname(file), { recursive: true });
    fs.writeFileSync(file, text);
    return file;
  };
  /** Writes a workflow whose body starts on line 3, or after the lines of `before`. */
  const make = (body: string, { options = '{}', before = '', name = `w${++count}` } = {}) =>
    write(
      `${name}.ts`,
      `${IMPORTS}${before}\nexport default workflow('${name}', async (ctx, input) => {\n${body}\n}, ${options});\n`,
    );
  const remove = () => fs.rmSync(folder, { recursive: true, force: true, maxRetries: 10 });
  return { folder, write, make, remove };
}

export const workflowNode = async (options: Partial<NodeOptions> = {}): Promise<SkeinNode> =>
  valueIn(
    await startNode({
      dataDir: 'memory',
      threads: 1,
      warmHosts: 0,
      control: false,
      log: { level: 'silent', format: 'json' },
      ...options,
    }),
  );

/** Starts a run, and returns its ID, its events so far and its eventual outcome. */
export async function startWorkflow(node: SkeinNode, file: string, more: object = {}) {
  const started = Promise.withResolvers<string>();
  const events = [];
  const outcome = node.execute(
    { target: { kind: 'workflow', workflow: file }, ...more },
    (event) => {
      events.push(event);
      if (event.type === 'run.started') started.resolve(event.runId);
    },
  );
  void outcome.then((ended) => started.reject(new Error(JSON.stringify(ended))));
  return { runId: await started.promise, events, outcome };
}

export const runWorkflow = (node: SkeinNode, file: string, more: object = {}) =>
  node.execute({ target: { kind: 'workflow', workflow: file }, ...more });

export const untilState = (node: SkeinNode, run: string, state: string) =>
  until(
    `${run} is ${state}`,
    async () => valueIn(await node.query({ kind: 'run', run })).run.state === state,
  );
