/** Lets a running node call the newest version of each tool after a hot reload. */
import type { ToolSet } from '../../actors/index.ts';
import type { Tool, Tools } from '../../contracts/authoring/workflow/index.ts';
import { toolError } from './tools/execute-tool.ts';

/** Returns a text that is equal for tools which can replace each other without a restart. */
export const shapeOfTools = (tools: ToolSet): string =>
  JSON.stringify(
    [...tools].map(([name, tool]) => [
      name,
      tool.effects,
      tool.isPublic,
      tool.concurrency,
      tool.rateLimit,
    ]),
  );

/**
 * Returns tools that read each field from the current ones, keep their unfinished calls in `calls`, and pass
 * what they throw to `onThrow`.
 */
export function forwardingTools(
  current: () => ToolSet,
  calls: Set<unknown>,
  onThrow: (error: Error) => void,
): Tools {
  const forward = (name: string, first: Tool): Tool => {
    const newest = (): Tool => current().get(name) ?? first;
    const run: Tool['run'] = async (input, ctx) => {
      let call: unknown;
      try {
        call = Promise.resolve(newest().run(input, ctx));
        calls.add(call);
        return await call;
      } catch (thrown) {
        if (!ctx.signal.aborted) onThrow(toolError(name, ctx, thrown));
        throw thrown;
      } finally {
        calls.delete(call);
      }
    };
    return new Proxy(
      { ...first },
      { get: (_, field) => (field === 'run' ? run : Reflect.get(newest(), field)) },
    );
  };
  return Object.fromEntries([...current()].map(([name, tool]) => [name, forward(name, tool)]));
}
