/**
 * Presents a skill's error to its author: maps stack positions to the original source files and
 * adds a hint for a missing global.
 */
import {
  checkedCanonicalJson,
  type Json,
  jsonWithoutCredentials,
  type SkillPackage,
  thrownText,
  withoutCredentials,
} from '../../contracts/index.ts';
import { type DescribedThrow, diagnostics } from '../diagnostics.ts';
import { PROPERTIES_LENGTH_MAX } from '../guest/diagnostics.ts';
import { printable, printableJson, printableLines } from '../printable.ts';
import { exceededBound } from '../protocol/json-measure.ts';
import { isAuthors, sourceOf } from './source-positions.ts';

export interface ThrownError {
  readonly name: string;
  readonly message: string;
  /** The position in the skill's source, such as `index.ts:12:5`. */
  readonly at?: string;
  readonly stack?: string;
  /** Its `cause`, `errors` and other properties. */
  readonly properties?: Json;
}

const FRAME = /skill\.js:(\d+):(\d+)/g;
/** The frames of Skein's own code. The wrapper of a module precedes the first column of its first line. */
const OWN = /\n\s+at [^\n]*\(?(?:skein:(?:prelude|runtime):|skill\.js:1:[-0])[^\n]*/g;

/**
 * This limit bounds the work, which runs on a shared thread and which a skill can trigger on every
 * call.
 */
const STACK_CHARACTERS = 8_000;

/** Sanitizes a thrown error. The skill's source map is as untrusted as the rest. */
export function thrownError(
  { name, message, stack, properties }: DescribedThrow,
  skill: Pick<SkillPackage, 'source'>,
): ThrownError {
  const summary = {
    name: printable(name, 100),
    message: withHint(name, printable(withoutCredentials(message), 2_000)),
    ...propertiesIn(properties),
  };
  if (stack === undefined) return summary;
  const places: string[] = [];
  const own = withoutCredentials(stack.slice(0, STACK_CHARACTERS)).replaceAll(OWN, '');
  const shown = withSourcePositions(own, skill, (place) => places.push(place));
  const first =
    places.find((place) => isAuthors(place) && !place.startsWith('skill.js:')) ?? places[0];
  const at = first === undefined ? {} : { at: first };
  return { ...summary, ...at, stack: printableLines(shown, 4_000) };
}

/** Replaces the positions in a skill's bundle, as stack traces have them, with those in its source files. */
export const withSourcePositions = (
  text: string,
  skill: Pick<SkillPackage, 'source'>,
  onPosition?: (place: string) => void,
): string =>
  text.replaceAll(FRAME, (frame, line, column) => {
    const place = sourceOf(skill, Number(line), Number(column))?.at ?? frame;
    onPosition?.(place);
    return place;
  });

const PROPERTIES_BOUNDS = { depth: 12, nodes: 4_000 };

/** The text comes from the skill's process, so it is dropped unless it is bounded, storable JSON. */
function propertiesIn(json: string | undefined): Pick<ThrownError, 'properties'> {
  if (json === undefined || json.length > PROPERTIES_LENGTH_MAX) return {};
  if (exceededBound(Buffer.from(json), PROPERTIES_BOUNDS)) return {};
  try {
    const parsed: Json = JSON.parse(json, (key, value) =>
      key === '__proto__' ? undefined : value,
    );
    const properties = printableJson(jsonWithoutCredentials(parsed) as Json, 2_000);
    return checkedCanonicalJson(properties, 'properties').ok ? { properties } : {};
  } catch {
    return {};
  }
}

/** Describes a value that code in this process has thrown. Never throws. */
export function thrownDetails(thrown: unknown): Omit<ThrownError, 'at' | 'stack'> {
  const { name, message, properties } = diagnostics.describe(thrown);
  return { name, message, ...propertiesIn(properties) };
}

/** Returns the log message for an error that nothing handled after its call had ended. */
export const strayErrorText = (thrown: unknown): string =>
  `unhandled error in background work: ${printable(thrownText(thrownDetails(thrown)), 4_000)}`;

const NETWORK = 'use fetch or ctx.http.request for network access';
const NO_MEMORY = 'shared memory is not available in the sandbox';
const HINTS: Readonly<Record<string, string>> = {
  XMLHttpRequest: NETWORK,
  WebSocket: NETWORK,
  EventSource: NETWORK,
  SharedArrayBuffer: NO_MEMORY,
  Atomics: NO_MEMORY,
  WebAssembly:
    'only a skill can use it, with `"webAssembly": true` in skill.json, and not in a jitless host',
  window: 'there is no browser in the sandbox',
  document: 'there is no browser in the sandbox',
  console: 'use ctx.log for logging',
  require: 'use import instead; imported modules are bundled with the skill',
  localStorage: 'use ctx.kv for persistent data',
};

/**
 * Node and browser globals that the sandbox lacks. `console` is available, for packages that write
 * to it.
 */
export const MISSING_GLOBALS: readonly string[] = Object.keys(HINTS).filter(
  (name) => name !== 'console',
);

/** Returns a hint about what a skill can use instead of a missing global. */
export const insteadOf = (global: string): string | undefined =>
  Object.hasOwn(HINTS, global) ? HINTS[global] : undefined;

function withHint(name: string, message: string): string {
  const [, missing = ''] = /^(\w+) is not defined$/.exec(message) ?? [];
  const hint = name === 'ReferenceError' ? insteadOf(missing) : undefined;
  return hint === undefined ? message : `${message}: ${hint}`;
}
