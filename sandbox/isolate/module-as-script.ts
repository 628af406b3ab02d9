/**
 * Rewrites a skill's module as a script. V8 compiles a script once for all contexts of an isolate
 * and can reuse another isolate's code cache. It recompiles a module for each context, which for
 * large libraries takes longer than a call. The script keeps module semantics: strict mode,
 * top-level await, and exports that are read afterwards.
 */
import { ACTOR_TURN } from '../guest/actor-turn.ts';
import type { ModuleFrame, RunFrame } from '../protocol/frames.ts';

/** The code to run in a realm. */
export type Skill = Pick<ModuleFrame, 'source'> & Pick<RunFrame, 'entry'>;

/** The export block that esbuild appends. */
const END = '\nexport {\n';
const EXPORTS = /^\nexport \{\n((?: {2}[\w$]+(?: as [\w$]+)?,?\n)+)\};\n$/;
/** The export of a skill that was not bundled, such as a small built-in one. */
const DEFAULT_FUNCTION = /^export default (?=(?:async )?function ([\w$]+)\()/m;
const MODULE_ONLY_SYNTAX = /\bimport\s*\.\s*meta\b/;
const EXPORTED = { skill: 'default', actor: 'actor', workflow: 'workflow' } as const;
const PREFIX = {
  skill: "(async function () {'use strict';",
  workflow: "(async function () {'use strict';",
  actor: `(async function () { return ((actor) => {${ACTOR_TURN} return turnOf(actor); })(await (async function () {'use strict';`,
} as const;
const SUFFIX = { skill: '})', workflow: '})', actor: '})()); })' } as const;

/** The file name of skill code in stack traces. */
export const SKILL_FILE = { filename: 'skill.js' } as const;

export interface SkillScript {
  /** Evaluates to a function that runs the module and returns its handler. */
  readonly text: string;
  /** Keeps source positions the same as in the module. */
  readonly origin: { readonly filename: string; readonly columnOffset: number };
}

/** Returns undefined if the skill must run as a module. */
export function scriptOf({ source, entry }: Skill): SkillScript | undefined {
  // The bundler replaces `import.meta` in a workflow, so a match there is in a string or a comment.
  if (entry !== 'workflow' && MODULE_ONLY_SYNTAX.test(source)) return undefined;
  const parts = bundled(source, entry) ?? (entry === 'skill' ? unbundled(source) : undefined);
  if (!parts) return undefined;
  const before = PREFIX[entry].replaceAll('\n', ' ');
  const text = `${before}${parts.body}\nreturn ${parts.handler};\n${SUFFIX[entry]}`;
  return { text, origin: { ...SKILL_FILE, columnOffset: -before.length } };
}

/** A module without its exports, and the variable that holds its handler. */
interface Parts {
  readonly body: string;
  readonly handler: string;
}

function bundled(source: string, entry: Skill['entry']): Parts | undefined {
  const end = source.lastIndexOf(END);
  const [, names] = (end >= 0 && EXPORTS.exec(source.slice(end))) || [];
  if (names === undefined) return undefined;
  const exported = names.split(/,?\n/).map((each) => each.trim().split(' as '));
  const [handler = 'undefined'] = exported.find((each) => each.at(-1) === EXPORTED[entry]) ?? [];
  return { body: source.slice(0, end), handler };
}

function unbundled(source: string): Parts | undefined {
  const [keywords, handler] = DEFAULT_FUNCTION.exec(source) ?? [];
  const isOnlyExport = source.indexOf('export') === source.lastIndexOf('export');
  if (!keywords || !handler || !isOnlyExport || source.startsWith('#!')) return undefined;
  return { body: source.replace(keywords, ' '.repeat(keywords.length)), handler };
}
