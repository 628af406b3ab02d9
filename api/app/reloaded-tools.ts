/** Lets a running node call the newest version of each tool after a hot reload. */
import type { Tool, Tools } from '../../workflow.ts';

const longForm = (tool: Tools[string]): Tool => (typeof tool === 'function' ? { run: tool } : tool);

/** Returns a text that is equal for tools which can replace each other without a restart. */
export const shapeOfTools = (tools: Tools): string =>
  JSON.stringify(
    Object.entries(tools ?? {}).map(([name, tool]) => [
      name,
      Object.entries(longForm(tool) ?? {}).map(([field, value]) => [
        field,
        typeof value === 'string' || typeof value === 'boolean' ? value : typeof value,
      ]),
    ]),
  );

/**
 * Returns tools that read each field from the current ones, and keep their results in `calls` until those
 * have settled. Invalid tools stay as they are, for the node to report.
 */
export function forwardingTools(current: () => Tools, calls: Set<unknown>): Tools {
  const tools = current();
  const prototype: unknown = tools && Object.getPrototypeOf(tools);
  if (!tools || (prototype !== null && Object.getPrototypeOf(prototype) !== null)) return tools;
  const forward = (name: string, first: Tool): Tool => {
    if (typeof first?.run !== 'function') return first;
    const newest = (): Tool => longForm(current()[name] ?? first);
    const run: Tool['run'] = (input, ctx) => {
      const call = Promise.resolve(newest().run(input, ctx));
      calls.add(call);
      return call.finally(() => calls.delete(call));
    };
    return new Proxy(
      { ...first },
      { get: (_, field) => (field === 'run' ? run : Reflect.get(newest(), field)) },
    );
  };
  return Object.fromEntries(
    Object.entries(tools).map(([name, tool]) => [name, forward(name, longForm(tool))]),
  );
}
