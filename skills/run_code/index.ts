/**
 * The workflow that evaluates submitted code in its run's own context. The code can tamper with
 * everything here, so the node limits its calls and distrusts its outcome.
 */
import { defineGlobals } from 'skein:lazy-globals';
import { causesText } from '../../contracts/causes.ts';
import {
  CODE_LOGS_QUERY,
  CODE_PREFIX,
  type CodeFailure,
  type CodeInput,
  codePositionIn,
} from '../../contracts/code-protocol.ts';
import type { WorkflowContext } from '../../workflow.ts';
import {
  CallError,
  CancelledError,
  encodeValue,
  UnsupportedValueError,
  workflow,
} from '../workflow-runtime/index.ts';
import { peek } from '../workflow-runtime/tasks.ts';
import { Logs, shortened, shown } from './logs.ts';

export {
  createInstance as workflow,
  performHostCall as default,
} from '../workflow-runtime/index.ts';

const SUFFIX = '\n})\n//# sourceURL=code.ts';
const FRAME = /^\s+at (?:.* \()?(?:async )?code\.ts:\d+:\d+\)?$/m;
/** The engine keeps 32 KiB of a thrown value. */
const FAILURE_LOGS_MAX = 20 * 1024;
const MESSAGE_MAX = 1_000;
const DETAILS_MAX = 4 * 1024;

/** The tool call that each rejection came from, and an error whose stack has the call's position. */
const origins = new WeakMap<object, { readonly tool: string; readonly site: Error }>();

workflow('run_code', async (ctx, { source, tools, input }: CodeInput) => {
  const logs = new Logs();
  logs.capture();
  ctx.query(CODE_LOGS_QUERY, () => logs.newest());
  defineGlobals();
  try {
    // biome-ignore lint/security/noGlobalEval: This file runs only inside the sandbox.
    const code = globalThis.eval(`${CODE_PREFIX}${source}${SUFFIX}`);
    const value: unknown = await code(toolsOf(ctx, tools), input);
    // Encoding here gives an unsupported part its path within the value, and keeps the logs.
    encodeValue(value);
    return { value, logs: logs.newest() };
  } catch (thrown) {
    if (thrown instanceof CancelledError) throw thrown;
    const failure = failureOf(thrown);
    const { name, message } = failure;
    throw Object.assign(new Error(message), { name, failure, logs: logs.newest(FAILURE_LOGS_MAX) });
  }
});

function toolsOf(ctx: WorkflowContext, names: readonly string[]): object {
  const call = (tool: string) => (input: unknown, options?: object) => {
    const site = new Error();
    const result = ctx.call(tool, input, options);
    // `then` would mark a failure as handled, even if the code never awaits it.
    void peek(result, undefined, (thrown) => origins.set(Object(thrown), { tool, site }));
    return result;
  };
  return Object.fromEntries(names.map((name) => [name, call(name)]));
}

function failureOf(thrown: unknown): CodeFailure {
  const origin = origins.get(Object(thrown));
  const isError = thrown instanceof Error;
  const [frame = ''] = FRAME.exec(String(Object(origin?.site ?? thrown).stack)) ?? [];
  // The message of a `CallError` already has the causes of the failed call.
  const causes = thrown instanceof CallError ? '' : causesText(thrown);
  return {
    name: isError ? shortened(String(thrown.name), 100) : typeof thrown,
    message: shortened(isError ? String(thrown.message) : shown(thrown), MESSAGE_MAX) + causes,
    ...codePositionIn(frame),
    ...(origin && { tool: origin.tool }),
    ...codeOf(thrown, origin?.tool),
  };
}

function codeOf(thrown: unknown, tool: string | undefined): Pick<CodeFailure, 'code' | 'details'> {
  if (thrown instanceof UnsupportedValueError) {
    const { code, pointer, found } = thrown;
    return { code, details: { of: tool ? `the input of ${tool}` : 'the result', pointer, found } };
  }
  if (!(thrown instanceof CallError)) return {};
  const isSmall = shown(thrown.details).length <= DETAILS_MAX;
  return { code: thrown.code, details: isSmall ? thrown.details : {} };
}
