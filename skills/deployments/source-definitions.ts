/** Finds the calls that define workflows and actors in uploaded source files, without running them. */
import type { AnyNode, CallExpression, Program } from 'acorn';
import { failure, type Result, success } from '../../contracts/index.ts';
import { childrenOf } from '../../contracts/text/syntax-tree.ts';
import type { DefinitionKind } from './bundles.ts';
import type { DefinitionSite } from './definition-sites.ts';
import { type ParsedSource, UNDECLARED } from './parse-sources.ts';
import { nameOf } from './references.ts';

const KINDS: ReadonlyMap<string, DefinitionKind> = new Map([
  ['workflow', 'workflow'],
  ['defineDurableActor', 'actor'],
]);
/** An option that is nested more deeply gets the position of its parent. */
const POINTER_LENGTH_MAX = 60;

/** Fails with SKILL_BUILD_FAILED if a call lacks its import, because the build would leave its file out. */
export function definitionSites(sources: readonly ParsedSource[]): Result<DefinitionSite[]> {
  const sites: DefinitionSite[] = [];
  for (const source of sources) {
    const imports = importsOfSkein(source.tree);
    for (const call of callsIn(source.tree)) {
      const { callee } = call;
      const local = nameOf(callee.type === 'MemberExpression' ? callee.property : callee) ?? '';
      const imported = callee.type === 'Identifier' ? imports.get(local) : undefined;
      const name = imported?.name ?? local.replace(UNDECLARED, '');
      const kind = KINDS.get(name);
      if (!kind) continue;
      const isMissing = imported
        ? imported.isDefault || imported.from !== `skein/${kind}`
        : local.startsWith(UNDECLARED);
      if (isMissing) {
        const reason = `${name} is not imported. Write \`import { ${name} } from 'skein/${kind}'\``;
        return failure('SKILL_BUILD_FAILED', { ...source.positionOf(call), reason });
      }
      sites.push(siteOf(kind, call, source));
    }
  }
  return success(sites);
}

interface Imported {
  readonly name: string;
  readonly from: string;
  readonly isDefault: boolean;
}

/** Returns what a file imports from any entry point of Skein, by its local name. */
function importsOfSkein({ body }: Program): ReadonlyMap<string, Imported> {
  const imports = new Map<string, Imported>();
  for (const node of body) {
    if (node.type !== 'ImportDeclaration') continue;
    const from = String(node.source.value);
    if (!/^skein(\/|$)/.test(from)) continue;
    for (const each of node.specifiers) {
      const named = each.type === 'ImportSpecifier' ? nameOf(each.imported) : undefined;
      imports.set(each.local.name, { name: named ?? each.local.name, from, isDefault: !named });
    }
  }
  return imports;
}

function* callsIn(root: AnyNode): Generator<CallExpression> {
  const nodes = [root];
  for (const node of nodes) {
    if (node.type === 'CallExpression') yield node;
    for (const child of childrenOf(node)) nodes.push(child);
  }
}

function siteOf(kind: DefinitionKind, call: CallExpression, source: ParsedSource): DefinitionSite {
  const given = call.arguments[kind === 'workflow' ? 2 : 0];
  const options: DefinitionSite['options'] = [];
  const parts: Part[] = given ? partsOf({ pointer: '', start: given, value: given }) : [];
  // The loop also visits the parts that it adds.
  for (const part of parts) {
    if (part.pointer.length > POINTER_LENGTH_MAX) continue;
    const { line, column } = source.positionOf(part.start);
    options.push({ pointer: part.pointer, line, column });
    for (const inner of partsOf(part)) parts.push(inner);
  }
  const name =
    kind === 'workflow' ? call.arguments[0] : parts.find((each) => each.pointer === '/kind')?.value;
  const named = name?.type === 'Literal' ? { name: String(name.value) } : {};
  return { kind, ...named, ...source.positionOf(call), options };
}

/** A property of an object literal, or an element of an array literal. */
interface Part {
  readonly pointer: string;
  readonly start: AnyNode;
  readonly value: AnyNode;
}

function partsOf({ pointer, value }: Part): Part[] {
  if (value.type === 'ArrayExpression')
    return value.elements.flatMap((each, at) =>
      each ? { pointer: `${pointer}/${at}`, start: each, value: each } : [],
    );
  if (value.type !== 'ObjectExpression') return [];
  return value.properties.flatMap((each) =>
    each.type === 'Property' && !each.computed
      ? { pointer: `${pointer}/${nameOf(each.key)}`, start: each, value: each.value }
      : [],
  );
}
