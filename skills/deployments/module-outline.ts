/** Parses a module into what its top-level names refer to, which is enough to follow a value from file to file. */
import { readFile } from 'node:fs/promises';
import type { AnyNode, Program } from 'acorn';
import { withEsbuild } from '../../host/index.ts';
import { topLevelNames } from '../bundler/scopes.ts';
import { isOuterName, nameOf, propertyOf, type Visit, visitsOf } from './references.ts';

/** A mention of a top-level name or of another module. */
export interface Use {
  /** The specifier of the other module. Without one, `path` starts with a top-level name. */
  readonly from?: string;
  /** The properties that the code reads, in order. */
  readonly path: readonly string[];
  readonly isCalled?: boolean;
  readonly isInFunction?: boolean;
}

export interface Binding {
  /** An alias is another name for its only use. A value is computed when the module loads. */
  readonly form: 'alias' | 'function' | 'value';
  readonly uses: readonly Use[];
}

export interface ModuleOutline {
  /** What the `import` and `export … from` statements name. */
  readonly imports: Use[];
  readonly bindings: Map<string, Binding>;
  readonly exports: Map<string, Binding>;
  /** The specifiers of `export * from`. */
  readonly stars: string[];
  /** The statements that declare nothing. */
  readonly statements: Binding[];
}

/** The export that stands for a `module.exports` whose properties are unknown. */
export const ANY_EXPORT = '*';

/** Rejects if the file is unreadable or has a syntax error, which then names it as `sourcefile`. */
export async function outlineOf(file: string, sourcefile: string): Promise<ModuleOutline> {
  const outline: ModuleOutline = {
    imports: [],
    bindings: new Map(),
    exports: new Map(),
    stars: [],
    statements: [],
  };
  for (const node of (await treeOf(file, sourcefile)).body) addStatement(outline, node);
  return outline;
}

async function treeOf(file: string, sourcefile: string): Promise<Program> {
  const [{ parse }, text] = await Promise.all([import('acorn'), readFile(file, 'utf8')]);
  const { code } = await withEsbuild(({ transform }) =>
    transform(text, {
      loader: file.endsWith('.tsx') ? 'tsx' : file.endsWith('ts') ? 'ts' : 'jsx',
      sourcefile,
      target: 'es2024',
      supported: { using: true },
      tsconfigRaw: { compilerOptions: { experimentalDecorators: true } },
    }),
  );
  try {
    return parse(code, { ecmaVersion: 'latest', sourceType: 'module' });
  } catch {
    return parse(code, { ecmaVersion: 'latest', sourceType: 'commonjs' });
  }
}

const aliasOf = (use: Use): Binding => ({ form: 'alias', uses: [use] });
const spelling = (node: AnyNode): string => nameOf(node) ?? '';

function addStatement(outline: ModuleOutline, node: AnyNode): void {
  const { imports, bindings, exports } = outline;
  const from = 'source' in node && node.source ? spelling(node.source) : undefined;
  const use = (...path: string[]): Binding => {
    if (from !== undefined) imports.push({ from, path });
    return aliasOf({ from, path });
  };
  switch (node.type) {
    case 'ImportDeclaration':
      for (const each of node.specifiers) {
        const name = each.type === 'ImportSpecifier' ? spelling(each.imported) : 'default';
        bindings.set(each.local.name, each.type === 'ImportNamespaceSpecifier' ? use() : use(name));
      }
      break;
    case 'ExportAllDeclaration':
      if (node.exported) exports.set(spelling(node.exported), use());
      else if (from !== undefined) {
        imports.push({ from, path: [] });
        outline.stars.push(from);
      }
      break;
    case 'ExportNamedDeclaration':
      for (const each of node.specifiers)
        exports.set(spelling(each.exported), use(spelling(each.local)));
      if (!node.declaration) break;
      addStatement(outline, node.declaration);
      for (const name of topLevelNames([node.declaration])) exports.set(name, use(name));
      break;
    case 'ExportDefaultDeclaration':
      exports.set('default', bindingOf(node.declaration));
      break;
    case 'VariableDeclaration':
      for (const { id, init } of node.declarations) if (init) bind(bindings, id, bindingOf(init));
      break;
    case 'FunctionDeclaration':
    case 'ClassDeclaration':
      if (node.id) bindings.set(node.id.name, bindingOf(node));
      break;
    default:
      addOtherStatement(outline, node);
  }
}

/** An assignment may set a variable, or an export of CommonJS. */
function addOtherStatement({ bindings, exports, statements }: ModuleOutline, node: AnyNode): void {
  const { expression } = node.type === 'ExpressionStatement' ? node : {};
  if (expression?.type !== 'AssignmentExpression') return void statements.push(bindingOf(node));
  const value = bindingOf(expression.right);
  const path = bindingOf(expression.left).uses[0]?.path ?? [];
  const [first = '', name = ANY_EXPORT] = path[0] === 'module' ? path.slice(1) : path;
  if (first === 'exports') exports.set(name, value);
  else if (path.length === 1 && !bindings.has(first)) bindings.set(first, value);
  else statements.push(value);
}

function bind(bindings: Map<string, Binding>, pattern: AnyNode, value: Binding): void {
  const [use] = value.form === 'alias' ? value.uses : [];
  if (pattern.type === 'Identifier') bindings.set(pattern.name, value);
  else if (pattern.type === 'AssignmentPattern') bind(bindings, pattern.left, value);
  else if (pattern.type === 'RestElement') bind(bindings, pattern.argument, value);
  else if (pattern.type === 'ArrayPattern')
    for (const each of pattern.elements) each && bind(bindings, each, value);
  else if (pattern.type === 'ObjectPattern')
    for (const each of pattern.properties) {
      const name = propertyOf(each);
      const part = use && name ? aliasOf({ ...use, path: [...use.path, name] }) : value;
      bind(bindings, each.type === 'Property' ? each.value : each, part);
    }
}

function bindingOf(root: AnyNode): Binding {
  const uses: Use[] = [];
  for (const visit of visitsOf(root)) {
    const from = loadedBy(visit.node);
    const path = isOuterName(visit) ? [visit.node.name] : [];
    if (from === undefined && path.length === 0) continue;
    let outer = visit;
    for (; outer.parent && isReadOf(outer.parent.node, outer); outer = outer.parent) {
      const name = propertyOf(outer.parent.node);
      if (name !== undefined) path.push(name);
    }
    if (outer.node === root) return aliasOf({ from, path });
    const around = outer.parent?.node;
    const isCalled = around !== undefined && 'callee' in around && around.callee === outer.node;
    uses.push({ from, path, isCalled, isInFunction: visit.isInFunction });
  }
  return { form: /Function|^Class/.test(root.type) ? 'function' : 'value', uses };
}

/** Whether a node yields its child, or a known property of it. */
function isReadOf(node: AnyNode, child: Visit): boolean {
  if (node.type === 'MemberExpression')
    return node.object === child.node && propertyOf(node) !== undefined;
  if (node.type === 'SequenceExpression') return node.expressions.at(-1) === child.node;
  return node.type === 'AwaitExpression' || node.type === 'ChainExpression';
}

/** Returns the constant specifier of an `import()` or a `require()`. */
function loadedBy(node: AnyNode): string | undefined {
  const isRequire = node.type === 'CallExpression' && nameOf(node.callee) === 'require';
  const specifier = isRequire ? node.arguments[0] : node.type === 'ImportExpression' && node.source;
  return specifier && specifier.type === 'Literal' ? String(specifier.value) : undefined;
}
