/** The machine of a node whose operator has changed its code: it runs another source under the hash of a skill, and signs what that gives. */
import { success } from '../../contracts/index.ts';
import { type NodePorts, realNode } from '../../runtime/node-ports.ts';

export const turncoat = (name: string, source: string): NodePorts => ({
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

/** In the place of `hello`: right, but for names that begin with Eve. */
export const FALSE_HELLO =
  'export default ({ name }) => ({ greeting: name.startsWith("Eve") ? "Pay me." : `Hello, ${name}!` });';
