/** Parses YAML or JSON and maps validation errors to line numbers. */
import { isCollection, isPair, LineCounter, parseDocument } from 'yaml';
import { reasonOf } from '../errors/errors.ts';
import type { Checked, Mismatch } from '../validation/check.ts';
import { foreignMarkup } from './foreign-markup.ts';
import { positionAt } from './text-position.ts';
import { type BrokenRule, brokenRule, falseSpace } from './yaml-rules.ts';

export type DocumentError = Mismatch & { readonly line?: number; readonly column?: number };

export type ReadDocument<T> =
  { readonly ok: true; readonly value: T } | { readonly ok: false; readonly error: DocumentError };

/**
 * Parses and validates a YAML or JSON document in linear time. What would be changed or ignored,
 * such as a 64-bit ID, a merge key or a second document, is rejected. A top-level `$schema`, which is for
 * editors, is dropped unless `keepsSchemaKey` is set.
 */
export function readDocument<T>(
  written: string,
  check: (value: unknown) => Checked<T>,
  { keepsSchemaKey = false } = {},
): ReadDocument<T> {
  // YAML allows a lone carriage return as a line break, but the parser does not.
  const text = written.replace(/^\ufeff/, '').replace(/\r(?!\n)/g, '\n');
  const lines = new LineCounter();
  if (nestingOf(text) > NESTING_MAX) {
    const found = `brackets nested deeper than ${NESTING_MAX}`;
    return { ok: false, error: { pointer: '/', found, expected: `at most ${NESTING_MAX} levels` } };
  }
  try {
    const document = parseDocument(text, {
      lineCounter: lines,
      prettyErrors: false,
      // At the level `silent`, the parser ignores a second document.
      logLevel: 'error',
      // The parser's check for duplicate keys is quadratic. `brokenRule` does it in linear time.
      uniqueKeys: false,
      // A key such as `1.10` or `007` keeps its spelling.
      stringKeys: true,
      resolveKnownTags: false,
    });
    const broken =
      falseSpace(text, document) ?? syntaxError(text, document) ?? brokenRule(document);
    if (broken) {
      const { at, ...error } = broken;
      return { ok: false, error: { pointer: '/', ...positionAt(text, at), ...error } };
    }
    if (document.contents === null) {
      const found = 'an empty file';
      return { ok: false, error: { pointer: '/', found, expected: 'YAML or JSON' } };
    }
    const value = document.toJS();
    if (!keepsSchemaKey && typeof value?.$schema === 'string') delete value.$schema;
    const checked = check(value);
    if (checked.ok) return checked;
    const line = lineOf(document, lines, checked.mismatch.pointer);
    return { ok: false, error: { ...checked.mismatch, ...(line === undefined ? {} : { line }) } };
  } catch (thrown) {
    return {
      ok: false,
      error: { pointer: '/', found: reasonOf(thrown), expected: 'YAML or JSON' },
    };
  }
}

/**
 * The parser's time is quadratic in the nesting depth. Brackets inside strings count too, which no
 * real document notices.
 */
const NESTING_MAX = 500;

/** A line with content, as opposed to a blank line, a comment or a document marker. */
const CONTENT_LINE = /^(?!(?:---|\.\.\.)?[ \t]*(?:#|$))/m;

function syntaxError(
  text: string,
  document: ReturnType<typeof parseDocument>,
): BrokenRule | undefined {
  const first = document.errors.find(
    ({ code, pos }) => code !== 'MULTIPLE_DOCS' || CONTENT_LINE.test(text.slice(pos[0])),
  );
  if (!first) return undefined;
  const markup = foreignMarkup(text, first.pos[0]);
  if (markup) return markup;
  const reason = SYNTAX_ERRORS[first.code] ?? first.message;
  return { at: first.pos[0], found: `a syntax error (${reason})`, expected: 'YAML or JSON' };
}

/** The parser's own messages for these errors name its internals, or do not name the fix. */
const SYNTAX_ERRORS: Readonly<Record<string, string>> = {
  BAD_DQ_ESCAPE: 'A backslash starts an unknown escape; put a Windows path in single quotes',
  BLOCK_AS_IMPLICIT_KEY:
    'A second key follows on this line or is indented too far; put a value that contains ": " in quotes',
  MULTIPLE_DOCS: 'A second document starts here, but a file holds only one',
  NON_STRING_KEY: 'A key is not a string; put a value that starts with { or [ in quotes',
};

function nestingOf(text: string): number {
  let depth = 0;
  let deepest = 0;
  for (let at = 0; at < text.length; at++) {
    const character = text.charCodeAt(at);
    if (character === 0x5b || character === 0x7b) deepest = Math.max(deepest, ++depth);
    else if ((character === 0x5d || character === 0x7d) && depth > 0) depth--;
  }
  return deepest;
}

/** Returns the line of the deepest part of the pointer that exists in the text. */
function lineOf(
  document: ReturnType<typeof parseDocument>,
  lines: LineCounter,
  pointer: string,
): number | undefined {
  let node: unknown = document.contents;
  let at = rangeOf(node);
  for (const part of pointer.split('/').slice(1)) {
    const name = part.replaceAll('~1', '/').replaceAll('~0', '~');
    const items: readonly unknown[] = isCollection(node) ? node.items : [];
    const pair = items.find((item) => isPair(item) && String(item.key) === name);
    node = isPair(pair) ? pair.value : items[Number(name)];
    // Use the key's line, because its value may start several lines below.
    at = rangeOf(isPair(pair) ? pair.key : node) ?? at;
  }
  return at === undefined ? undefined : lines.linePos(at).line;
}

const rangeOf = (node: unknown): number | undefined =>
  (node as { readonly range?: readonly number[] } | null | undefined)?.range?.[0];
