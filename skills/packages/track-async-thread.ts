/**
 * The worker thread of `trackAsyncFunctions`. It rewrites `async function f(a) { await x; }` to
 * `function f($0) { const task = newTask(); return task.returns((async (a) => { await task.awaits(x); })($0)); }`.
 * The body stays a native async function with its name, so its semantics and stack traces remain.
 */
import { decode, encode, type SourceMapMappings } from '@jridgewell/sourcemap-codec';
import { type AnyNode, type Function as FunctionNode, parse } from 'acorn';
import { childrenOf } from '../../contracts/syntax-tree.ts';
import { NEW_TASK, REST } from '../workflow-runtime/promise-hooks.ts';

export interface MappedModule {
  readonly text: string;
  /** The `mappings` of the module's source map. */
  readonly mappings: string;
}

export interface TrackingTask extends MappedModule {
  /** The indexes of the sources whose functions stay as they are. */
  readonly skipped: readonly number[];
}

/** Inserts text at an offset, in the place of `removed` characters. */
interface Edit {
  readonly at: number;
  readonly text: string;
  readonly removed?: number;
}

const TASK = '__skein_own';
const ARGUMENT = '__skein_';
const LINE_END = /(?<=[\n\u2028\u2029]|\r(?!\n))/;

export default function track({ text, mappings, skipped }: TrackingTask): MappedModule {
  const segments = decode(mappings);
  const edits: Edit[] = [];

  function visit(node: AnyNode, parent: AnyNode, isInTracked: boolean): void {
    const isFunction = 'params' in node;
    const source = isFunction ? segments[(node.body.loc?.start.line ?? 1) - 1]?.at(-1)?.[1] : -1;
    const isTracked =
      isFunction && node.async && !node.generator && !skipped.includes(source ?? -1);
    const isAwaited = isInTracked && isWaitedFor(node, parent);
    const wrapper = isTracked ? wrapperOf(node, parent, text) : undefined;
    if (isAwaited) edits.push({ at: node.start, text: ` ${TASK}.awaits((` });
    if (wrapper) edits.push(...wrapper.before);
    for (const child of childrenOf(node)) visit(child, node, isFunction ? isTracked : isInTracked);
    if (wrapper) edits.push(wrapper.after);
    if (isAwaited) edits.push({ at: node.end, text: '))' });
  }

  const program = parse(text, { ecmaVersion: 'latest', sourceType: 'module', locations: true });
  visit(program, program, false);
  // The sort is stable, so edits at one offset stay nested as they were made.
  edits.sort((a, b) => a.at - b.at);
  return { text: edited(text, edits), mappings: encode(shifted(segments, text, edits)) };
}

/** Whether the function's result depends on this expression if it is a promise. */
const isWaitedFor = (node: AnyNode, parent: AnyNode): boolean =>
  parent.type === 'AwaitExpression' ||
  parent.type === 'ReturnStatement' ||
  (parent.type === 'ArrowFunctionExpression' && parent.expression && parent.body === node);

/**
 * The parameters move to the inner function, so that an error in them still rejects its promise.
 * The outer function gets placeholders, which keep its `length`.
 */
function wrapperOf(
  node: FunctionNode,
  parent: AnyNode,
  text: string,
): { readonly before: readonly Edit[]; readonly after: Edit } {
  const firstOptional = node.params.findIndex(({ type }) => /^(Assignment|Rest)/.test(type));
  const length = firstOptional < 0 ? node.params.length : firstOptional;
  const required = Array.from({ length }, (_, index) => `${ARGUMENT}${index}`);
  const all = [...required, `...${REST}`].join(', ');
  const name = JSON.stringify(nameOf(node, parent));
  // A property gives the inner function its name.
  const open = `{ const ${TASK} = ${NEW_TASK}(); return ${TASK}.returns((0, { ${name}: `;
  const after = { at: node.end, text: ` }[${name}])(${all})); }` };
  if (node.type === 'ArrowFunctionExpression')
    return {
      before: [{ at: node.start, text: `(${all}) => ${open}` }],
      after,
    };
  // A method's function starts at its parameters, after the keyword and the key.
  const isMethod = text[node.start] === '(';
  const keyword = text.indexOf('async', isMethod ? parent.start : node.start);
  return {
    before: [
      { at: keyword, text: '', removed: 'async'.length },
      { at: text.indexOf('(', node.start), text: `(${all}) ${open}async ` },
      { at: node.body.start, text: '=> ' },
    ],
    after,
  };
}

function nameOf(node: FunctionNode, parent: AnyNode): string {
  const id = node.id ?? (parent.type === 'VariableDeclarator' ? parent.id : Object(parent).key);
  return id?.name ?? 'anonymous';
}

function edited(text: string, edits: readonly Edit[]): string {
  let result = '';
  let copied = 0;
  for (const { at, text: inserted, removed = 0 } of edits) {
    result += text.slice(copied, at) + inserted;
    copied = at + removed;
  }
  return result + text.slice(copied);
}

/** No edit adds a line, so only the columns of the source map move. */
function shifted(
  segments: SourceMapMappings,
  text: string,
  edits: readonly Edit[],
): SourceMapMappings {
  let lineStart = 0;
  let next = 0;
  for (const [index, line] of text.split(LINE_END).entries()) {
    let shift = 0;
    const passEditsBefore = (offset: number): void => {
      for (let edit = edits[next]; edit && edit.at < offset; edit = edits[++next])
        shift += edit.text.length - (edit.removed ?? 0);
    };
    for (const segment of segments[index] ?? []) {
      passEditsBefore(lineStart + segment[0]);
      segment[0] += shift;
    }
    lineStart += line.length;
    passEditsBefore(lineStart);
  }
  return segments;
}
