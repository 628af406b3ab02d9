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

/** Returns tools that read each field from the current ones. Invalid tools stay as they are, for the node to report. */
export function forwardingTools(current: () => Tools): Tools {
  const tools = current();
  const prototype: unknown = tools && Object.getPrototypeOf(tools);
  if (!tools || (prototype !== null && Object.getPrototypeOf(prototype) !== null)) return tools;
  const forward = (name: string, first: Tool): Tool =>
    typeof first?.run === 'function'
      ? new Proxy(
          { ...first },
          { get: (_, field) => Reflect.get(longForm(current()[name] ?? first), field) },
        )
      : first;
  return Object.fromEntries(
    Object.entries(tools).map(([name, tool]) => [name, forward(name, longForm(tool))]),
  );
}
