/** Finds the identifiers of a syntax tree that refer to variables, as opposed to properties and labels. */
import type { AnyNode, Identifier } from 'acorn';
import { childrenOf } from '../../contracts/text/syntax-tree.ts';
import { scopedNames } from '../bundler/scopes.ts';

/** A node with its surroundings. */
export interface Visit {
  readonly node: AnyNode;
  readonly parent?: Visit;
  readonly isInFunction: boolean;
  /** The names that the scopes around the node declare, except for the top level. */
  readonly shadowed: ReadonlySet<string>;
}

/** Yields every node of a tree, except the names of properties, labels, imports and exports. */
export function* visitsOf(root: AnyNode): Generator<Visit> {
  const visits: Visit[] = [{ node: root, isInFunction: false, shadowed: new Set() }];
  // The loop also takes the visits that it adds.
  for (const visit of visits) {
    yield visit;
    const names = scopedNames(visit.node);
    const shadowed = names.length > 0 ? new Set([...visit.shadowed, ...names]) : visit.shadowed;
    const isInFunction = visit.isInFunction || 'params' in visit.node;
    for (const node of expressionsBelow(visit.node))
      visits.push({ node, parent: visit, isInFunction, shadowed });
  }
}

/** Whether the node names a top-level variable or a global. */
export const isOuterName = (visit: Visit): visit is Visit & { readonly node: Identifier } =>
  visit.node.type === 'Identifier' && !visit.shadowed.has(visit.node.name);

/** Returns the name that an identifier or a literal spells. */
export function nameOf(node: AnyNode): string | undefined {
  if (node.type === 'Identifier') return node.name;
  return node.type === 'Literal' ? String(node.value) : undefined;
}

/** Returns the name of the property that a node reads or defines, unless the code computes it. */
export function propertyOf(node: AnyNode): string | undefined {
  if (node.type !== 'MemberExpression' && node.type !== 'Property') return undefined;
  const key = node.type === 'Property' ? node.key : node.property;
  return node.computed && key.type !== 'Literal' ? undefined : nameOf(key);
}

function expressionsBelow(node: AnyNode): readonly AnyNode[] {
  if (node.type === 'MemberExpression' && !node.computed) return [node.object];
  if ('key' in node && !('computed' in node && node.computed))
    return node.value ? [node.value] : [];
  if (node.type === 'LabeledStatement') return [node.body];
  return /^(Break|Continue)Statement$|^MetaProperty$|Specifier$/.test(node.type)
    ? []
    : childrenOf(node);
}
