import type { AnyNode } from 'acorn';

/** Returns the nodes directly below a node of a JavaScript syntax tree. */
export const childrenOf = (node: AnyNode): readonly AnyNode[] =>
  Object.values(node)
    .flat()
    .filter((value): value is AnyNode => typeof Object(value).type === 'string');
