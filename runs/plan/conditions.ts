/**
 * Step conditions such as `steps.fetch.price > 10 && input.region == "eu"`, in the Common
 * Expression Language (https://cel.dev). A condition may only read small values, so that none can
 * block the thread for long.
 */
import { type ASTNode, Environment } from '@marcbachmann/cel-js';
import { failure, type Json, type Result, reasonOf, success } from '../../contracts/index.ts';
import type { Scope } from './references.ts';

/** Describes why a condition is invalid. */
export interface ConditionProblem {
  readonly found: string;
  readonly expected: string;
}

const LENGTH_MAX = 1_000;
const PARTS_MAX = 100;
/**
 * The maximum number of elements in a compared value. Larger values can only be measured with
 * `size()`.
 */
const VALUES_MAX = 1_000;
const CHARACTERS_MAX = 10_000;
const CALLS: ReadonlySet<string> = new Set([
  'size',
  'has',
  'int',
  'double',
  'string',
  'contains',
  'startsWith',
  'endsWith',
  'exists',
  'all',
]);
const COMPARISONS: ReadonlySet<string> = new Set(['==', '!=', '<', '<=', '>', '>=']);
const LOOPS: ReadonlySet<string> = new Set(['exists', 'all']);

type Operator = (one: number, other: number) => number;
const ARITHMETIC: Readonly<Record<string, Operator>> = {
  '+': (one, other) => one + other,
  '-': (one, other) => one - other,
  '*': (one, other) => one * other,
  '/': (one, other) => one / other,
  '%': (one, other) => one % other,
};

/** JSON has a single number type, so mixed arithmetic such as `price / 2` must work. */
function environment(): Environment {
  const made = new Environment({ limits: { maxAstNodes: PARTS_MAX, maxDepth: 30 } });
  made.registerVariable('input', 'dyn').registerVariable('steps', 'dyn');
  for (const [sign, apply] of Object.entries(ARITHMETIC))
    for (const signature of [`double ${sign} int: double`, `int ${sign} double: double`])
      made.registerOperator(signature, (one: unknown, other: unknown) =>
        apply(Number(one), Number(other)),
      );
  return made;
}
let cel: Environment | undefined;

/**
 * A value that a condition reads, such as `steps.fetch.price`. `isMeasured`: only its size or
 * presence is used.
 */
interface Access {
  readonly path: readonly (string | number)[];
  readonly isMeasured: boolean;
  /** The type of the literal that it is compared with: `string`, `number` or `boolean`. */
  readonly comparedWith?: string;
}

interface Condition {
  readonly accesses: readonly Access[];
  readonly evaluate: (scope: Pick<Scope, 'input' | 'steps'>) => unknown;
}

/** Parses and checks a condition. */
function read(text: string): Condition | ConditionProblem {
  const expected = 'a condition such as `steps.fetch.price > 10 && input.region == "eu"`';
  if (text.length > LENGTH_MAX)
    return { found: `${text.length} characters`, expected: `at most ${LENGTH_MAX}` };
  try {
    cel ??= environment();
    const parsed = cel.parse(text);
    const accesses: Access[] = [];
    const problem = collectAccesses(parsed.ast, accesses, []);
    if (problem) return problem;
    const { type = 'dyn' } = parsed.check();
    if (type !== 'bool' && type !== 'dyn')
      return { found: `${text}, which is a ${type}`, expected };
    return { accesses, evaluate: (scope) => parsed(readable(scope, accesses, 0) as object) };
  } catch (thrown) {
    return { found: `${text.slice(0, 100)}: ${messageOf(thrown)}`, expected };
  }
}

const messageOf = (thrown: unknown): string =>
  reasonOf(thrown)
    .replace(/^\w+: /, '')
    .split('\n', 1)[0] ?? '';

/**
 * Collects the values that an expression reads, and returns its first problem. `own` lists the loop
 * variables in scope.
 */
function collectAccesses(
  node: ASTNode,
  accesses: Access[],
  own: readonly string[],
): ConditionProblem | undefined {
  const path = pathOf(node);
  if (path) {
    const [root = ''] = path;
    if (own.includes(String(root))) return undefined;
    if (root !== 'input' && root !== 'steps')
      return {
        found: `${root}`,
        expected: 'input or steps (write steps["fetch-page"] for an id with a hyphen)',
      };
    if (root === 'steps' && path.length === 1)
      return {
        found: 'steps',
        expected: 'a specific step, such as steps.fetch or steps["fetch-page"]',
      };
    accesses.push({ path, isMeasured: false });
    return undefined;
  }
  if (COMPARISONS.has(node.op)) noteSides(node.args as [ASTNode, ASTNode], accesses, own);
  if (COMPARISONS.has(node.op) || node.op === 'in') {
    const sides = node.args as [ASTNode, ASTNode];
    if (sides.some(pathOf)) sides.forEach(readAsInJson);
  }
  switch (node.op) {
    case 'call':
    case 'rcall': {
      const [name, ...rest] = node.args;
      const isLoop = LOOPS.has(name);
      if (!CALLS.has(name))
        return { found: `${name}()`, expected: `one of ${[...CALLS].join(', ')}` };
      if (isLoop && own.length > 0)
        return {
          found: `a nested ${name}()`,
          expected: 'no nested loops; use a skill for more complex checks',
        };
      const given = rest.flat() as ASTNode[];
      const [first] = given;
      const measured = name === 'size' || name === 'has' ? first && pathOf(first) : undefined;
      if (measured && measured.length > 1) {
        // The field that `has()` tests may be absent, so the plan does not depend on it.
        const isNeeded = name === 'size' || (measured[0] === 'steps' && measured.length === 2);
        accesses.push({ path: isNeeded ? measured : measured.slice(0, -1), isMeasured: true });
        return undefined;
      }
      if (!isLoop) return firstProblem(given, accesses, own);
      const [list, variable, body] = given;
      const names = [...own, String(variable?.args)];
      return (
        firstProblem([list as ASTNode], accesses, own) ??
        firstProblem([body as ASTNode], accesses, names)
      );
    }
    case 'value':
      return undefined;
    default:
      return firstProblem([node.args].flat(2) as ASTNode[], accesses, own);
  }
}

function noteSides(
  [left, right]: readonly [ASTNode, ASTNode],
  accesses: Access[],
  own: readonly string[],
): void {
  for (const [one, other] of [
    [left, right],
    [right, left],
  ] as const) {
    const path = pathOf(one);
    if (!path || own.includes(String(path[0])) || other.op !== 'value' || other.args === null)
      continue;
    const comparedWith = typeof other.args === 'bigint' ? 'number' : typeof other.args;
    accesses.push({ path, isMeasured: false, comparedWith });
  }
}

/**
 * A long integer in JSON is the nearest double, which prints with the same digits but differs from
 * CEL's exact integer. A literal that is compared with a value is therefore read in the same way.
 */
function readAsInJson(node: ASTNode): void {
  if (node.op === 'list') node.args.forEach(readAsInJson);
  if (node.op === '-_') readAsInJson(node.args);
  if (node.op === 'value' && typeof node.args === 'bigint') {
    const nearest = Number(node.args);
    if (String(nearest) === String(node.args)) Object.assign(node, { args: BigInt(nearest) });
  }
}

function firstProblem(
  nodes: readonly ASTNode[],
  accesses: Access[],
  own: readonly string[],
): ConditionProblem | undefined {
  for (const node of nodes) {
    const problem = typeof node === 'object' ? collectAccesses(node, accesses, own) : undefined;
    if (problem) return problem;
  }
  return undefined;
}

/** Returns the path of an expression such as `a.b[0]["c"]`, if all its parts are literals. */
function pathOf({ op, args }: ASTNode): readonly (string | number)[] | undefined {
  if (op === 'id') return [args];
  if (op !== '.' && op !== '[]') return undefined;
  const [of, at] = args;
  const before = pathOf(of);
  const name = typeof at === 'string' ? at : at.op === 'value' ? at.args : undefined;
  const isName = typeof name === 'string' || typeof name === 'bigint';
  return before && isName ? [...before, typeof name === 'bigint' ? Number(name) : name] : undefined;
}

/** Returns the problem with a condition, or undefined if it is valid. */
export function conditionProblem(text: string): ConditionProblem | undefined {
  const condition = read(text);
  return 'found' in condition ? condition : undefined;
}

/** Returns the values that a condition reads, written as plan references. */
export const referencesOf = (text: string): readonly string[] =>
  accessesOf(text).map(({ path }) => toReference(path));

/**
 * Returns the references that a condition compares with a literal, and the type of each literal.
 */
export const comparisonsOf = (
  text: string,
): readonly { readonly reference: string; readonly type: string }[] =>
  accessesOf(text).flatMap(({ path, comparedWith: type }) =>
    type === undefined ? [] : [{ reference: toReference(path), type }],
  );

function accessesOf(text: string): readonly Access[] {
  const condition = read(text);
  return 'found' in condition ? [] : condition.accesses;
}

function toReference([root, ...names]: Access['path']): string {
  const step = (name: string | number): string => {
    if (typeof name === 'number') return `[${name}]`;
    return /^[A-Za-z_$][\w$-]*$/.test(name) ? `.${name}` : `["${name}"]`;
  };
  return `${root}${names.map(step).join('')}`;
}

/** Evaluates a condition. Fails with CONDITION_FAILED. */
export function holds(
  text: string,
  { input, steps }: Pick<Scope, 'input' | 'steps'>,
  step: string,
): Result<boolean> {
  const wrong = (reason: string) => failure('CONDITION_FAILED', { step, when: text, reason });
  const condition = read(text);
  if ('found' in condition)
    return wrong(`found ${condition.found}, expected ${condition.expected}`);
  for (const { path, isMeasured } of condition.accesses)
    if (!isMeasured && isLarge(valueAt({ input, steps }, path)))
      return wrong(
        `${path.join('.')} is too large to compare; use size(), or inspect it in a skill`,
      );
  try {
    const value = condition.evaluate({ input, steps });
    return typeof value === 'boolean' ? success(value) : wrong('the result is not a boolean');
  } catch (thrown) {
    return wrong(messageOf(thrown));
  }
}

function valueAt(scope: unknown, path: readonly (string | number)[]): unknown {
  let value = scope;
  for (const name of path) {
    if (typeof value !== 'object' || value === null || !Object.hasOwn(value, name))
      return undefined;
    value = (value as Readonly<Record<string | number, Json>>)[name];
  }
  return value;
}

/** Returns whether a value is too large to compare. Stops reading it at the limit. */
function isLarge(value: unknown): boolean {
  const left = [value];
  let [values, characters] = [0, 0];
  while (left.length > 0) {
    const next = left.pop();
    if (typeof next === 'string') characters += next.length;
    const isList = Array.isArray(next);
    const names = typeof next === 'object' && next !== null && !isList ? Object.keys(next) : [];
    values += isList ? next.length : names.length;
    if (values > VALUES_MAX || characters > CHARACTERS_MAX) return true;
    left.push(...Object.values(Object(typeof next === 'string' ? null : next)));
  }
  return false;
}

/**
 * The CEL library takes the type of an object from its `constructor`, so an object with a field of
 * that name becomes a Map. Only the parts that the condition reads are visited.
 */
function readable(value: unknown, accesses: readonly Access[], depth: number): unknown {
  if (typeof value !== 'object' || value === null) return value;
  const fields = value as Readonly<Record<string, unknown>>;
  const whole = accesses.filter(({ path, isMeasured }) => path.length <= depth && !isMeasured);
  const named = accesses.flatMap(({ path }) => path.slice(depth, depth + 1)).map(String);
  let copy: Record<string, unknown> | undefined;
  for (const name of whole.length > 0 ? Object.keys(fields) : new Set(named)) {
    if (!Object.hasOwn(fields, name)) continue;
    const below = accesses.filter(({ path }) => depth in path && String(path[depth]) === name);
    const part = readable(fields[name], [...whole, ...below], depth + 1);
    if (part === fields[name]) continue;
    copy ??= (Array.isArray(value) ? [...value] : { ...value }) as Record<string, unknown>;
    copy[name] = part;
  }
  const result = copy ?? fields;
  return Object.hasOwn(result, 'constructor') ? new Map(Object.entries(result)) : result;
}
