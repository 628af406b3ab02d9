/**
 * Parses HTML as a browser does, and keeps what a reader can see. Hidden content is dropped because
 * it may be a prompt injection. Style sheets are not evaluated.
 */
import { parseHTML } from 'linkedom';
import { parse, type DefaultTreeAdapterTypes as Tree } from 'parse5';
import type { Markup } from 'turndown/lib/turndown.browser.es.js';
import { controlText, selectedOptions } from './form-controls.ts';

const NEVER_SHOWN = /^(head|title|script|style|noscript|noembed|noframes|datalist|desc|metadata)$/;
/** Deeper elements are flattened, as in browsers, so that the stack cannot overflow. */
const DEPTH_MAX = 200;
const KEPT_ATTRIBUTES =
  /^(href|src|alt|title|class|start|reversed|value|type|colspan|rowspan|role)$/;
/** Markdown has no form for these, but their texts must not run together. */
const BOXES = /^(option|optgroup|button|textarea|select|text|legend|summary|details|dialog)$/;
/** Text in these belongs to their items or cells, so a strike-through is applied there. */
const CONTAINERS = /^(table|thead|tbody|tfoot|tr|ol|ul)$/;
const STRUCK = /^(s|del|strike)$/;
const ZERO = /^[+-]?(0+\.?0*|\.0+)([a-z]*|%)$/;

/** The properties that an element passes on. A descendant can override those that hide text. */
interface Inherited {
  readonly isInvisible: boolean;
  readonly hasNoSize: boolean;
  /** A strike-through is `due` until an element that can hold text has been marked with it. */
  readonly strike?: 'due' | 'marked';
}

interface Style extends Inherited {
  /** The elements in which the content is wrapped: `del`, `sup` or `sub`. */
  readonly marks: readonly string[];
}

function declarationsOf(style: string): Map<string, string> {
  const all = style
    .toLowerCase()
    .replace(/\/\*.*?\*\//gs, '')
    .split(';');
  const isImportant = (declaration: string): boolean => declaration.includes('!');
  return new Map(
    [...all.filter((each) => !isImportant(each)), ...all.filter(isImportant)].map((each) => {
      const [property = '', value = ''] = each.split(/[:!]/);
      return [property.trim(), value.trim()];
    }),
  );
}

/** Returns undefined if neither the element nor anything in it is shown. */
function styleOf(
  tagName: string,
  attributes: ReadonlyMap<string, string>,
  parent: Inherited,
): Style | undefined {
  const style = declarationsOf(attributes.get('style') ?? '');
  const display = style.get('display') ?? (attributes.has('hidden') ? 'none' : '');
  if (display === 'none' || ZERO.test(style.get('opacity') ?? '')) return undefined;
  const visibility = style.get('visibility') ?? '';
  const size = style.get('font-size') ?? '';
  const isAbsolute = /^[\d.]+(px|pt|rem|[cm]m|in|vw)$|^(x*-?(small|large)|medium)$/.test(size);
  return {
    isInvisible:
      /^(hidden|collapse)$/.test(visibility) || (parent.isInvisible && visibility !== 'visible'),
    hasNoSize: ZERO.test(size) || (parent.hasNoSize && !isAbsolute),
    ...marksOf(tagName, style, parent),
  };
}

function marksOf(
  tagName: string,
  style: ReadonlyMap<string, string>,
  parent: Inherited,
): Pick<Style, 'marks' | 'strike'> {
  const line = style.get('text-decoration-line') ?? style.get('text-decoration') ?? '';
  const isStruck = STRUCK.test(tagName) || line.includes('line-through');
  const strike = parent.strike ?? (isStruck ? 'due' : undefined);
  if (CONTAINERS.test(tagName)) return { marks: [], strike };
  const shift = /^su[pb]$/.test(tagName)
    ? tagName
    : /^su[pb]/.exec(style.get('vertical-align') ?? '')?.[0];
  const marks = [...(strike === 'due' ? ['del'] : []), ...(shift ? [shift] : [])];
  return { marks, strike: strike && 'marked' };
}

/** Returns the name under which an element is copied. Marks are added from its style instead. */
function copiedName(tagName: string): string {
  if (BOXES.test(tagName) || /^(html|body|template|iframe)$/.test(tagName)) return 'div';
  return STRUCK.test(tagName) || /^(su[pb]|input)$/.test(tagName) ? 'span' : tagName;
}

function childrenOf(
  element: Tree.Element,
  attributes: ReadonlyMap<string, string>,
): Tree.ChildNode[] {
  if (element.tagName === 'iframe') return parse(attributes.get('srcdoc') ?? '').childNodes;
  if (element.tagName === 'template' && attributes.has('shadowrootmode') && 'content' in element)
    return (element as Tree.Template).content.childNodes;
  return element.childNodes;
}

export function visiblePage(html: string): { readonly body: Markup; readonly title: string } {
  const { document } = parseHTML('<!doctype html><html><body></body></html>');
  const body = document.createElement('div');
  const shown: Inherited = { isInvisible: false, hasNoSize: false };
  const stack = parse(html)
    .childNodes.map((node) => ({ node, into: body, style: shown, depth: 0 }))
    .reverse();
  const selected = new Set<Tree.Element>();
  let title = '';
  for (let next = stack.pop(); next; next = stack.pop()) {
    const { node, into, depth } = next;
    const append = (text: string): void => into.appendChild(document.createTextNode(text));
    if ('value' in node && !next.style.isInvisible && !next.style.hasNoSize) append(node.value);
    if (!('tagName' in node)) continue;
    if (node.tagName === 'head') {
      const element = node.childNodes.find(({ nodeName }) => nodeName === 'title') as
        | Tree.Element
        | undefined;
      title ||= (element?.childNodes[0] as Tree.TextNode | undefined)?.value.trim() ?? '';
    }
    const attributes = new Map(node.attrs.map(({ name, value }) => [name, value]));
    const style = NEVER_SHOWN.test(node.tagName)
      ? undefined
      : styleOf(node.tagName, attributes, next.style);
    if (!style) continue;
    if (node.tagName === 'select') for (const option of selectedOptions(node)) selected.add(option);
    const control = style.isInvisible ? undefined : controlText(node, attributes);
    if (node.tagName === 'img' && style.isInvisible) continue;
    let parent = into;
    if (depth < DEPTH_MAX) {
      parent = document.createElement(copiedName(node.tagName));
      for (const [name, value] of attributes)
        if (KEPT_ATTRIBUTES.test(name)) parent.setAttribute(name, value);
      into.appendChild(parent);
      for (const mark of style.marks) parent = parent.appendChild(document.createElement(mark));
    } else append(' ');
    if (node.tagName === 'option' && !style.isInvisible)
      parent.appendChild(document.createTextNode(selected.has(node) ? '☑ ' : '☐ '));
    if (control !== undefined) parent.appendChild(document.createTextNode(` ${control} `));
    for (const child of childrenOf(node, attributes).toReversed())
      stack.push({ node: child, into: parent, style, depth: depth + 1 + style.marks.length });
  }
  return { body, title };
}
