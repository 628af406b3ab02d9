/**
 * The workflow that evaluates submitted code in its run's own context. The code can tamper with
 * everything here, so the node limits its calls and distrusts its outcome.
 */
import { defineGlobals } from 'skein:lazy-globals';
import type { CallOptions, WorkflowContext } from '../../../contracts/authoring/workflow/index.ts';
import {
  CODE_LOGS_QUERY,
  CODE_PREFIX,
  type CodeInput,
} from '../../../contracts/runs/code-protocol.ts';
import { encodeValue, UnsupportedValueError, workflow } from '../../guest/workflow/index.ts';
import { peek } from '../../guest/workflow/tasks.ts';
import { Logs } from './logs.ts';
import { UnfinishedWork } from './unfinished-work.ts';

export {
  createInstance as workflow,
  performHostCall as default,
} from '../../guest/workflow/index.ts';

const SUFFIX = '\n})\n//# sourceURL=code.ts';
const FRAME = /^\s+at .*\bcode\.ts:\d+:\d+.*$/m;
/** The engine passes `null` for a missing input, unless the call has this option. */
const WITHOUT_INPUT = { withoutInput: true } as CallOptions;

workflow('run_code', async (ctx, { source, tools, input }: CodeInput) => {
  const logs = new Logs();
  logs.capture();
  ctx.query(CODE_LOGS_QUERY, () => logs.newest());
  const unfinished = new UnfinishedWork(ctx);
  unfinished.install();
  defineGlobals();
  try {
    // biome-ignore lint/security/noGlobalEval: This file runs only inside the sandbox.
    const code = globalThis.eval(`${CODE_PREFIX}${source}${SUFFIX}`);
    const value: unknown = await code(toolsOf(ctx, tools, unfinished), input);
    await unfinished.finish();
    // Encoding here gives an unsupported part its path within the value.
    encodeValue(value);
    return { value, logs: logs.newest() };
  } catch (thrown) {
    keepPosition(thrown, thrown);
    throw thrown;
  }
});

function toolsOf(ctx: WorkflowContext, names: readonly string[], unfinished: UnfinishedWork) {
  const call = (tool: string) => (input: unknown) => {
    const site = new Error();
    const result = ctx.call(tool, input, input === undefined ? WITHOUT_INPUT : undefined);
    // `then` would mark a failure as handled, even if the code never awaits it.
    void peek(result, undefined, (thrown: unknown) => {
      if (thrown instanceof UnsupportedValueError) keepPosition(thrown, site);
    });
    return unfinished.watch(tool, result);
  };
  return Object.fromEntries(names.map((name) => [name, call(name)]));
}

/** Only the start of a stack leaves the sandbox, so this reduces it to the innermost frame of the code. */
function keepPosition(thrown: unknown, source: unknown): void {
  if (!(thrown instanceof Error)) return;
  const [frame] = FRAME.exec(String(Object(source).stack)) ?? [];
  if (frame) Reflect.set(thrown, 'stack', `\n${frame}`);
}
