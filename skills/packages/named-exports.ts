/** Selects one of the workflows and actors that a file exports, as in `orders.ts#processOrder`. */
import Type from 'typebox';
import { checker, failure, type Json, type Result, success } from '../../contracts/index.ts';

const REUSE_SUFFIX = '?reuseContext';

/** Returns the path under which a workflow's file is built with `reuseContext`. */
export const withReusedContext = (path: string): string => path + REUSE_SUFFIX;

/** Separates the name of a definition, if a path has one, from its file. */
export function splitDefinitionPath(given: string): {
  readonly file: string;
  readonly name?: string;
  readonly reuseContext?: true;
} {
  const reuseContext = given.endsWith(REUSE_SUFFIX);
  const path = reuseContext ? given.slice(0, -REUSE_SUFFIX.length) : given;
  const [, file = path, name] = /^(.*\.(?:[cm]?[jt]s|[jt]sx))#([\w$-]+)$/.exec(path) ?? [];
  return { file, name, ...(reuseContext && { reuseContext }) };
}

/** Returns the entry of a bundle that reports each exported definition as its export and its own name. */
export const listerOf = (specifier: string): string => `
import * as all from ${specifier};
const nameOf = (each) => typeof each?.run === 'function' ? each.name : each?.methods && each.kind;
export default () => Object.entries(all).map(([key, each]) => [key, nameOf(each)]).filter(([, name]) => typeof name === 'string');`;

const checkExports = checker(
  Type.Array(Type.Tuple([Type.String({ pattern: '^[\\w$]+$' }), Type.String({ maxLength: 200 })])),
);

/** Returns the export that has the wanted definition, or else the only one. Fails with SKILL_BUILD_FAILED. */
export function chooseExport(
  listed: Json,
  file: string,
  wanted: string | undefined,
): Result<string> {
  const checked = checkExports(listed);
  const all = checked.ok ? checked.value : [];
  const names = [...new Set(all.map(([, name]) => name))];
  const sought = wanted ?? (names.length === 1 ? names[0] : undefined);
  const [chosen] =
    all.find(([, name]) => name === sought) ?? all.find(([key]) => key === sought) ?? [];
  if (chosen !== undefined) return success(chosen);
  const reason =
    names.length === 0
      ? 'the file has no default export, and exports no result of `workflow` or `defineDurableActor` by name'
      : `the file exports ${names.join(', ')}. Choose one, as in ${file}#${names[0]}`;
  return failure('SKILL_BUILD_FAILED', { file, reason });
}

type Requesting = { readonly capabilities?: unknown };

/**
 * In a deployment, each exported workflow has its own capabilities. From a file, a child runs in its parent's
 * package, which must therefore request those of all.
 */
export function withAllCapabilities<T extends Requesting & { readonly all?: unknown }>(main: T): T {
  const all: readonly (Requesting | null)[] = Array.isArray(main.all) ? main.all : [];
  const capabilities = all.map((each) => each?.capabilities).reduce(union, main.capabilities);
  return { ...main, capabilities, all: all.map((each) => ({ ...each, capabilities: undefined })) };
}

const isRecord = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null;

function union(a: unknown, b: unknown): unknown {
  if (Array.isArray(a) && Array.isArray(b)) return [...new Set([...a, ...b])];
  if (typeof a === 'number' && typeof b === 'number') return Math.max(a, b);
  if (!isRecord(a) || !isRecord(b)) return a || (b ?? a);
  // An HTTP request without `methods` stands for these.
  const field = (of: typeof a, key: string) =>
    of[key] ?? (key === 'methods' ? ['GET', 'HEAD'] : undefined);
  const keys = Object.keys({ ...a, ...b });
  return Object.fromEntries(keys.map((key) => [key, union(field(a, key), field(b, key))]));
}
