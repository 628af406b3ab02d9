/**
 * Hashes the author's part of a workflow's bundle, with its npm packages. Unlike the content hash, the
 * result does not depend on the bundled runtime, whose variables make the bundler rename the author's.
 */
import { hash } from 'node:crypto';
import type { SourceMapMappings } from '@jridgewell/sourcemap-codec';
import type { AnyNode, Identifier, Program } from 'acorn';
import { scopedNames, topLevelNames } from './scopes.ts';

export interface ParsedBundle {
  readonly program: Program;
  readonly text: string;
  /** The decoded `mappings` of the source map. */
  readonly segments: SourceMapMappings;
}

/** Returns the text that stands for a variable in the hash. */
type Scope = (variable: Identifier) => string;

/** The bundler writes the name of each file above its statements. */
const FILE_COMMENT = /^\/\/ (.+)$/gm;
const OWN_FILE = /^skein[\w-]*:/;
const LAYOUT_FIELDS: ReadonlySet<string> = new Set(['start', 'end', 'loc', 'shorthand']);
const NAME_FIELDS: ReadonlySet<string> = new Set(['key', 'property', 'label', 'meta']);

const isNode = (value: unknown): value is AnyNode =>
  typeof value === 'object' && value !== null && 'type' in value;
const withoutSuffix = (name: string): string => name.replace(/\d{1,9}$/, '');

/** `original` returns what a node was before the bundle was rewritten. */
export function codeHashOf(
  bundle: ParsedBundle,
  original = (node: AnyNode): AnyNode => node,
): string {
  const tokens: string[] = [];
  let variables = 0;

  function within(outer: Scope, names: readonly string[]): Scope {
    if (names.length === 0) return outer;
    const own = new Map(names.map((name) => [name, `${withoutSuffix(name)}#${variables++}`]));
    return (variable) => own.get(variable.name) ?? outer(variable);
  }

  function write(value: unknown, scope: Scope): void {
    tokens.push('(');
    if (Array.isArray(value)) for (const item of value) write(item, scope);
    else if (isNode(value)) writeNode(original(value), scope);
    else tokens.push(JSON.stringify(value));
    tokens.push(')');
  }

  function writeNode(node: AnyNode, outer: Scope): void {
    if (node.type === 'Identifier') return write([outer(node)], outer);
    if (node.type === 'Literal') return write(node.raw, outer);
    const scope = within(outer, scopedNames(node));
    const isComputed = 'computed' in node && node.computed;
    for (const field of Object.keys(node).sort()) {
      const isName = NAME_FIELDS.has(field) && !isComputed;
      if (!LAYOUT_FIELDS.has(field))
        write(Reflect.get(node, field), isName ? ({ name }) => name : scope);
    }
  }

  const statements = authorsStatements(bundle);
  write(
    [statements, definitionIn(bundle.program)],
    within(runtimeScope(bundle), topLevelNames(statements)),
  );
  return hash('sha256', tokens.join(''));
}

function authorsStatements({ program, text }: ParsedBundle): readonly AnyNode[] {
  let isAuthors = false;
  return program.body.filter((statement, at) => {
    const before = text.slice(program.body[at - 1]?.end ?? 0, statement.start);
    for (const [, file = ''] of before.matchAll(FILE_COMMENT)) isAuthors = !OWN_FILE.test(file);
    return isAuthors && statement.type !== 'ExportNamedDeclaration';
  });
}

/** Returns the variable that holds the file's default export. */
const definitionIn = ({ body }: Program): AnyNode | undefined =>
  body
    .flatMap((statement) =>
      statement.type === 'ExportNamedDeclaration' ? statement.specifiers : [],
    )
    .find(({ exported }) => exported.type === 'Identifier' && exported.name === 'definition')
    ?.local;

/** The runtime is minified, so its variables are identified by their first use and their extent in the author's file. */
function runtimeScope({ program, segments }: ParsedBundle): Scope {
  const declared = new Set(topLevelNames(program.body));
  const numbers = new Map<string, number>();
  return ({ name, loc }) => {
    if (!loc || !declared.has(name)) return name;
    if (!numbers.has(name)) numbers.set(name, numbers.size);
    const next = segments[loc.end.line - 1]?.find(([column]) => column >= loc.end.column);
    return `runtime#${numbers.get(name)} ${next?.slice(2, 4)}`;
  };
}
