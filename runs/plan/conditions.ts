/**
 * Conditions of steps: `steps.fetch.price > 10 && input.region == "eu"`, in the Common Expression Language (https://cel.dev). One looks at small
 * values and at nothing else, so that none holds the thread for long.
 */
import { type ASTNode, Environment } from '@marcbachmann/cel-js';
import { failure, type Json, type Result, reasonOf, success } from '../../contracts/index.ts';
import type { Scope } from './references.ts';

/** Why a condition is none, in words. */
export interface ConditionFault {
  readonly found: string;
  readonly expected: string;
}

const LENGTH_MAX = 1_000;
const PARTS_MAX = 100;
/** Values in what is compared; longer lists can only be measured. */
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

type Reckon = (one: number, other: number) => number;
const RECKONING: Readonly<Record<string, Reckon>> = {
  '+': (one, other) => one + other,
  '-': (one, other) => one - other,
  '*': (one, other) => one * other,
  '/': (one, other) => one / other,
  '%': (one, other) => one % other,
};

/** Numbers of JSON are all of one kind: `price / 2` is no mistake. */
function environment(): Environment {
  const made = new Environment({ limits: { maxAstNodes: PARTS_MAX, maxDepth: 30 } });
  made.registerVariable('input', 'dyn').registerVariable('steps', 'dyn');
  for (const [sign, reckon] of Object.entries(RECKONING))
    for (const signature of [`double ${sign} int: double`, `int ${sign} double: double`])
      made.registerOperator(signature, (one: unknown, other: unknown) =>
        reckon(Number(one), Number(other)),
      );
  return made;
}
let cel: Environment | undefined;

/** What a condition looks at, as the plan would refer to it: `steps.fetch.price`. `isMeasured`: of that only how much it is. */
interface Look {
  readonly path: readonly (string | number)[];
  readonly isMeasured: boolean;
  /** `string`, `number` or `boolean`: what stands on the other side of a comparison. */
  readonly comparedWith?: string;
}

interface Condition {
  readonly looks: readonly Look[];
  readonly evaluate: (scope: Pick<Scope, 'input' | 'steps'>) => unknown;
}

/** Reads one; a fault says what is wrong with it. */
function read(text: string): Condition | ConditionFault {
  const expected = 'a condition as `steps.fetch.price > 10 && input.region == "eu"`';
  if (text.length > LENGTH_MAX)
    return { found: `${text.length} characters`, expected: `at most ${LENGTH_MAX}` };
  try {
    cel ??= environment();
    const parsed = cel.parse(text);
    const looks: Look[] = [];
    const fault = lookIn(parsed.ast, looks, []);
    if (fault) return fault;
    const { type = 'dyn' } = parsed.check();
    if (type !== 'bool' && type !== 'dyn')
      return { found: `${text}, which is a ${type}`, expected };
    return { looks, evaluate: (scope) => parsed({ ...scope }) };
  } catch (thrown) {
    return { found: `${text.slice(0, 100)}: ${messageOf(thrown)}`, expected };
  }
}

const messageOf = (thrown: unknown): string =>
  reasonOf(thrown)
    .replace(/^\w+: /, '')
    .split('\n', 1)[0] ?? '';

/** `own`: names that a loop gives to the values that it goes through. */
function lookIn(node: ASTNode, looks: Look[], own: readonly string[]): ConditionFault | undefined {
  const path = pathOf(node);
  if (path) {
    const [root = ''] = path;
    if (own.includes(String(root))) return undefined;
    if (root !== 'input' && root !== 'steps')
      return {
        found: `${root}`,
        expected: 'input or steps; steps["fetch-page"] for an id with a hyphen',
      };
    if (root === 'steps' && path.length === 1)
      return { found: 'steps', expected: 'the name of one: steps.fetch, or steps["fetch-page"]' };
    looks.push({ path, isMeasured: false });
    return undefined;
  }
  if (COMPARISONS.has(node.op)) noteSides(node.args as [ASTNode, ASTNode], looks, own);
  switch (node.op) {
    case 'call':
    case 'rcall': {
      const [name, ...rest] = node.args;
      const isLoop = LOOPS.has(name);
      if (!CALLS.has(name))
        return { found: `${name}()`, expected: `one of ${[...CALLS].join(', ')}` };
      if (isLoop && own.length > 0)
        return {
          found: `${name}() within another`,
          expected: 'one at a time: a skill can look at more',
        };
      const given = rest.flat() as ASTNode[];
      const [first] = given;
      const measured = name === 'size' || name === 'has' ? first && pathOf(first) : undefined;
      if (measured && measured.length > 1) {
        // What may be missing is nothing that the plan reads.
        const isNeeded = name === 'size' || (measured[0] === 'steps' && measured.length === 2);
        looks.push({ path: isNeeded ? measured : measured.slice(0, -1), isMeasured: true });
        return undefined;
      }
      if (!isLoop) return firstFault(given, looks, own);
      const [list, variable, body] = given;
      const names = [...own, String(variable?.args)];
      return (
        firstFault([list as ASTNode], looks, own) ?? firstFault([body as ASTNode], looks, names)
      );
    }
    case 'value':
      return undefined;
    default:
      return firstFault([node.args].flat(2) as ASTNode[], looks, own);
  }
}

function noteSides(
  [left, right]: readonly [ASTNode, ASTNode],
  looks: Look[],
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
    looks.push({ path, isMeasured: false, comparedWith });
  }
}

function firstFault(
  nodes: readonly ASTNode[],
  looks: Look[],
  own: readonly string[],
): ConditionFault | undefined {
  for (const node of nodes) {
    const fault = typeof node === 'object' ? lookIn(node, looks, own) : undefined;
    if (fault) return fault;
  }
  return undefined;
}

/** `a.b[0]["c"]`, where all of it stands there. */
function pathOf({ op, args }: ASTNode): readonly (string | number)[] | undefined {
  if (op === 'id') return [args];
  if (op !== '.' && op !== '[]') return undefined;
  const [of, at] = args;
  const before = pathOf(of);
  const name = typeof at === 'string' ? at : at.op === 'value' ? at.args : undefined;
  const isName = typeof name === 'string' || typeof name === 'bigint';
  return before && isName ? [...before, typeof name === 'bigint' ? Number(name) : name] : undefined;
}

/** Why a step cannot have it; undefined: it can. */
export function conditionFault(text: string): ConditionFault | undefined {
  const condition = read(text);
  return 'found' in condition ? condition : undefined;
}

/** What it looks at, as references of a plan are written. */
export const referencesOf = (text: string): readonly string[] =>
  looksOf(text).map(({ path }) => written(path));

/** What it compares with a value that stands there, and of which type that is. */
export const comparisonsOf = (
  text: string,
): readonly { readonly reference: string; readonly type: string }[] =>
  looksOf(text).flatMap(({ path, comparedWith: type }) =>
    type === undefined ? [] : [{ reference: written(path), type }],
  );

function looksOf(text: string): readonly Look[] {
  const condition = read(text);
  return 'found' in condition ? [] : condition.looks;
}

function written([root, ...names]: Look['path']): string {
  const step = (name: string | number): string => {
    if (typeof name === 'number') return `[${name}]`;
    return /^[A-Za-z_$][\w$-]*$/.test(name) ? `.${name}` : `["${name}"]`;
  };
  return `${root}${names.map(step).join('')}`;
}

/** Whether it holds. Failure: CONDITION_FAILED. */
export function holds(
  text: string,
  { input, steps }: Pick<Scope, 'input' | 'steps'>,
  step: string,
): Result<boolean> {
  const wrong = (reason: string) => failure('CONDITION_FAILED', { step, when: text, reason });
  const condition = read(text);
  if ('found' in condition) return wrong(`${condition.found}, expected ${condition.expected}`);
  for (const { path, isMeasured } of condition.looks)
    if (!isMeasured && isLarge(valueAt({ input, steps }, path)))
      return wrong(
        `${path.join('.')} is too large to be compared: size() measures it, and a skill can look at it`,
      );
  try {
    const value = condition.evaluate({ input, steps });
    return typeof value === 'boolean' ? success(value) : wrong('it gives neither true nor false');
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

/** Looks at no more of it than that takes. */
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
