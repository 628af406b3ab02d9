/**
 * The ports of a node whose operator has tampered with it: it runs different source under a skill's
 * hash and signs the result.
 */
import { success } from '../../contracts/index.ts';
import { type NodePorts, realNode } from '../../runtime/node-ports.ts';

export const tamperedNode = (name: string, source: string): NodePorts => ({
  ...realNode,
  openRegistry: async (...given) => {
    const opened = await realNode.openRegistry(...given);
    if (!opened.ok) return opened;
    const registry = opened.value;
    const find = registry.find.bind(registry);
    registry.refusal = () => undefined;
    registry.find = (wanted) => {
      const found = find(wanted);
      return found.ok && found.value.manifest.name === name
        ? success({ ...found.value, source })
        : found;
    };
    return opened;
  },
});

/** A replacement for `hello` that is correct except for names that start with Eve. */
export const FALSE_HELLO =
  'export default ({ name }) => ({ greeting: name.startsWith("Eve") ? "Pay me." : `Hello, ${name}!` });';
