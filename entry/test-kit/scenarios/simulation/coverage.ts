/** Finds the calls, signals and `catch` blocks in the author's part of a bundle, and makes them report when they are reached. */
import { type AnyNode, type CallExpression, parse } from 'acorn';
import { childrenOf } from '../../../../contracts/text/syntax-tree.ts';

/** A place in the application's code. */
export interface Site {
  /** The file, line and column. */
  readonly at: string;
  /** Such as `call charge`, `signal approval` or `catch`. */
  readonly what: string;
  /** A wait for this signal counts as reached only once such a signal has arrived. */
  readonly signal?: string | undefined;
}

/** The global function that instrumented code calls with a site's `at`, and optionally a handler to wrap. */
export const REACHED = '__skeinReached';

/** The methods of a `ctx` that count as calls, and how they are named in a report. */
const METHODS: Readonly<Record<string, string>> = {
  call: 'call',
  child: 'child',
  actor: 'actor',
  start: 'start',
  send: 'message to',
  remind: 'reminder',
  signal: 'signal',
  on: 'signal',
  publish: 'publish',
  waitForEvent: 'event',
};

type Edit = readonly [offset: number, text: string];

/**
 * Returns the script with the reports. They are inserted after the positions that stack traces show, and add no
 * line. `placeOf` returns undefined for a position that is not in the author's files.
 */
export function instrument(
  script: string,
  placeOf: (line: number, column: number) => string | undefined,
): { readonly text: string; readonly sites: readonly Site[] } {
  const sites: Site[] = [];
  const edits: Edit[] = [];
  const mark = (node: AnyNode, site: Omit<Site, 'at'>, editsOf: (at: string) => Edit[]): void => {
    const at = node.loc && placeOf(node.loc.start.line, node.loc.start.column + 1);
    if (!at) return;
    sites.push({ at, ...site });
    edits.push(...editsOf(`${REACHED}(${JSON.stringify(at)}`));
  };
  const visit = (node: AnyNode): void => {
    if (node.type === 'CatchClause')
      mark(node.param ?? node.body.body[0] ?? node, { what: 'catch' }, (report) => [
        [node.body.start + 1, `${report});`],
      ]);
    const call = node.type === 'CallExpression' ? methodCallOf(node) : undefined;
    if (call?.method === 'catch')
      mark(call.property, { what: 'catch' }, (report) => [
        [call.first.start, `${report}, `],
        [call.first.end, ')'],
      ]);
    else if (call && Object.hasOwn(METHODS, call.method) && call.first.type !== 'ThisExpression') {
      const kind = METHODS[call.method];
      const name = call.first.type === 'Literal' ? String(call.first.value) : undefined;
      const what = `${kind} ${name ?? script.slice(call.first.start, call.first.end).slice(0, 40)}`;
      mark(call.property, { what, signal: kind === 'signal' ? name : undefined }, (report) => [
        [call.last.end, `, ...${report})`],
      ]);
    }
    childrenOf(node).forEach(visit);
  };
  visit(parse(script, { ecmaVersion: 'latest', locations: true, preserveParens: true }));
  const sorted = edits.toSorted(([a], [b]) => a - b);
  const parts = sorted.map(([at, text], index) => script.slice(sorted[index - 1]?.[0], at) + text);
  return { text: parts.join('') + script.slice(sorted.at(-1)?.[0]), sites };
}

function methodCallOf({ callee, arguments: args }: CallExpression) {
  const [first, last] = [args[0], args.at(-1)];
  if (!first || !last || first.type === 'SpreadElement') return undefined;
  if (callee.type !== 'MemberExpression' || callee.computed) return undefined;
  const { property } = callee;
  return property.type === 'Identifier'
    ? { method: property.name, property, first, last }
    : undefined;
}
