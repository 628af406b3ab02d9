/**
 * Checks the names and the imports of uploaded source files, in memory. A build that follows can then
 * reach nothing on the disk but those files and the listed packages.
 */
import { isBuiltin } from 'node:module';
import { posix } from 'node:path';
import type { AnyNode, Program } from 'acorn';
import {
  type Failure,
  failure,
  LIMITS,
  type Result,
  type SourceFiles,
  success,
} from '../../contracts/index.ts';
import { topLevelNames } from '../bundler/scopes.ts';
import { type ParsedSource, type SourcePosition, UNDECLARED } from './parse-sources.ts';
import { isOuterName, nameOf, propertyOf, visitsOf } from './references.ts';

const FILE_NAME = /^(?:\w[\w-]*\/){0,10}\w[\w.-]*\.(?:m?[jt]s|json)$/;
/** These would change how imports are resolved. */
const RESERVED = /(?:^|\/)(?:node_modules\/|(?:package|[tj]sconfig)\.json$)/i;

/** Fails with SKILL_BUILD_FAILED. */
export function refuseFiles(files: SourceFiles): Failure | undefined {
  let bytes = 0;
  for (const [file, text] of Object.entries(files)) {
    const refuse = (reason: string) =>
      failure('SKILL_BUILD_FAILED', { file: file.slice(0, 200), reason });
    if (RESERVED.test(file))
      return refuse(
        'an upload has no configuration and no packages of its own. Leave the file out',
      );
    if (!FILE_NAME.test(file) || file.length > 200)
      return refuse(
        'a name is a relative path of letters, digits, _ and -, and ends with .ts, .js or .json',
      );
    if (!text.isWellFormed()) return refuse('the text has an unpaired surrogate');
    bytes += Buffer.byteLength(text);
    if (bytes > LIMITS.deploymentTextBytes)
      return refuse(
        `the files exceed ${LIMITS.deploymentTextBytes} bytes. Upload a built deployment instead`,
      );
  }
  return undefined;
}

/** Returns the packages that the files import, each with its first import. Fails with SKILL_BUILD_FAILED. */
export function importedPackages(
  sources: readonly ParsedSource[],
  listed: readonly string[],
): Result<ReadonlyMap<string, SourcePosition>> {
  const imported = new Map<string, SourcePosition>();
  for (const { file, tree, positionOf } of sources)
    for (const node of importsIn(tree)) {
      const refuse = (reason: string) =>
        failure('SKILL_BUILD_FAILED', { ...positionOf(node), reason });
      // esbuild would search the disk for the files that a computed path may name.
      if (node.type !== 'Literal')
        return refuse('an upload loads modules only with `import` and a constant path');
      const path = String(node.value);
      const problem = whyRefused(path, file, listed);
      if (problem) return refuse(`cannot import ${JSON.stringify(path.slice(0, 200))}: ${problem}`);
      const name = packageOf(path);
      if (listed.includes(name) && !imported.has(name)) imported.set(name, positionOf(node));
    }
  return success(imported);
}

/** Yields the path of each import, and each use of the CommonJS function `require`. */
function* importsIn(tree: Program): Generator<AnyNode> {
  const declared = new Set(topLevelNames(tree.body));
  for (const node of tree.body)
    if (node.type === 'ImportDeclaration')
      for (const { local } of node.specifiers) declared.add(local.name);
  const visits = [...visitsOf(tree)];
  // esbuild finds `module.require` behind many expressions, so any object of such a file may be the module.
  const hasModule = visits.some(({ node }) => isCommonJsModule(node));
  for (const visit of visits) {
    const { node } = visit;
    if ('source' in node && node.source) yield node.source;
    if (isOuterName(visit) && visit.node.name === 'require' && !declared.has('require')) yield node;
    if (propertyOf(node) !== 'require') continue;
    if (node.type === 'MemberExpression' && (hasModule || isGlobalObject(node.object))) yield node;
    if (hasModule && visit.parent?.node.type === 'ObjectPattern') yield node;
  }
}

/** esbuild wraps a file in `__commonJS` if it uses `module` and has no exports. Otherwise it marks the name. */
const isCommonJsModule = (node: AnyNode): boolean =>
  node.type === 'Identifier' &&
  (node.name === `${UNDECLARED}module` || /^__commonJS\d*$/.test(node.name));

const isGlobalObject = (node: AnyNode): boolean =>
  /^(globalThis|global)$/.test(nameOf(node) ?? '') || propertyOf(node) === 'mainModule';

const packageOf = (path: string): string => path.split('/', path.startsWith('@') ? 2 : 1).join('/');

function whyRefused(path: string, importer: string, listed: readonly string[]): string | undefined {
  if (!/^(node:)?[\w@.][\w@./-]*$/.test(path))
    return 'it is neither an uploaded file nor a package';
  if (/^\.\.?(\/|$)/.test(path))
    return posix.join(posix.dirname(importer), path).startsWith('..')
      ? 'it is outside the upload'
      : undefined;
  if (/\/(\.|node_modules\b)/.test(path)) return 'it leaves its package';
  // The build explains which modules of Node and of Skein the sandbox lacks.
  if (isBuiltin(path) || ['skein', ...listed].includes(packageOf(path))) return undefined;
  return `the platform offers ${listed.length === 0 ? 'no packages' : `only the packages ${listed.join(', ')}`}`;
}
