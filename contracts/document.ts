/** Parses YAML or JSON and maps validation errors to line numbers. */
import { isCollection, isPair, isScalar, LineCounter, parseDocument, visit } from 'yaml';
import type { Checked, Mismatch } from './check.ts';
import { reasonOf } from './errors.ts';

export type DocumentError = Mismatch & { readonly line?: number };

export type ReadDocument<T> =
  | { readonly ok: true; readonly value: T }
  | { readonly ok: false; readonly error: DocumentError };

/**
 * Parses and validates a YAML or JSON document in linear time. Tags and merge keys have no effect.
 */
export function readDocument<T>(
  text: string,
  check: (value: unknown) => Checked<T>,
): ReadDocument<T> {
  const lines = new LineCounter();
  if (nestingOf(text) > NESTING_MAX) {
    const found = `brackets nested deeper than ${NESTING_MAX}`;
    return { ok: false, error: { pointer: '/', found, expected: `at most ${NESTING_MAX} levels` } };
  }
  try {
    const document = parseDocument(text, {
      lineCounter: lines,
      prettyErrors: false,
      logLevel: 'silent',
      // The parser's check for duplicate keys is quadratic. `brokenRule` does it in linear time.
      uniqueKeys: false,
    });
    const [broken = brokenRule(document)] = document.errors.map(({ pos, message }) => ({
      at: pos[0],
      found: `a syntax error (${message})`,
      expected: 'YAML or JSON',
    }));
    if (broken) {
      const { at, ...error } = broken;
      return { ok: false, error: { pointer: '/', line: lines.linePos(at).line, ...error } };
    }
    if (document.contents === null) {
      const found = 'an empty file';
      return { ok: false, error: { pointer: '/', found, expected: 'YAML or JSON' } };
    }
    const checked = check(document.toJS());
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

/** The parser walks the whole document to resolve each alias. */
const ALIASES_MAX = 100;

interface BrokenRule {
  readonly at: number;
  readonly found: string;
  readonly expected: string;
}

function brokenRule(document: ReturnType<typeof parseDocument>): BrokenRule | undefined {
  let broken: BrokenRule | undefined;
  let aliases = 0;
  visit(document, {
    Alias: (_, { range }) => {
      if (++aliases <= ALIASES_MAX) return undefined;
      broken = {
        at: range?.[0] ?? 0,
        found: 'too many aliases',
        expected: `at most ${ALIASES_MAX}`,
      };
      return visit.BREAK;
    },
    Map: (_, { items }) => {
      const seen = new Set<string>();
      for (const { key } of items) {
        if (!isScalar(key)) continue;
        const name = String(key.value);
        if (seen.has(name)) {
          const found = `the key ${JSON.stringify(name.slice(0, 80))} twice`;
          broken = { at: key.range?.[0] ?? 0, found, expected: 'unique keys' };
          return visit.BREAK;
        }
        seen.add(name);
      }
      return undefined;
    },
  });
  return broken;
}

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
