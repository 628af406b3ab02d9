/** Ties the permit of an embedded tool's attempt to the execution of its function. */

import type { Tool } from '../../contracts/authoring/workflow/index.ts';
import { type Json, type Result, type Timers, within } from '../../contracts/index.ts';
import type { Permit } from '../limits/call-limiter.ts';
import { outcomeOfTool } from '../limits/dependency.ts';

/** A function that ignores the end of its attempt is still executing, but must not keep its permit for ever. */
const ABANDONED_MS = 60_000;

/** Makes one attempt through `call`, which gets the tool to execute. */
export async function withPermit(
  tool: Tool,
  permit: Permit,
  timers: Timers,
  call: (tool: Tool) => Promise<Result<Json>>,
): Promise<Result<Json>> {
  let executing: Promise<unknown> | undefined;
  const run: Tool['run'] = async (input, ctx) => {
    const ended = Promise.withResolvers<void>();
    executing = ended.promise;
    permit.start();
    try {
      return await tool.run(input, ctx);
    } finally {
      executing = undefined;
      ended.resolve();
    }
  };
  const isLimited = permit.awaitsStart || permit.record !== undefined;
  const result = await call(isLimited ? Object.create(tool, { run: { value: run } }) : tool);
  permit.report(outcomeOfTool(result.ok ? undefined : result.error));
  if (executing) void within(timers, ABANDONED_MS, executing).then(() => permit.release());
  else permit.release();
  return result;
}
