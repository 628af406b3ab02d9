/** Classifies a skill by the side effects that its manifest declares or implies. */

import type { SkillPackage } from '../contracts/index.ts';

/**
 * The side effects of an unsandboxed skill cannot be observed, so it runs at most once unless it
 * declares otherwise.
 */
const effectsOf = ({ manifest: { effects, sandbox } }: SkillPackage) =>
  effects ?? (sandbox === false ? 'once' : undefined);

/** Returns whether a call of the skill may run at most once. */
export const isOnce = (skill: SkillPackage): boolean => effectsOf(skill) === 'once';

/** Returns whether the skill may have external side effects. */
export const hasSideEffects = (skill: SkillPackage): boolean => {
  const effects = effectsOf(skill);
  return effects === undefined ? mayChange(skill.manifest) : !/none|read/.test(effects);
};

/** Capabilities without external side effects. A workspace belongs to its run. */
const HARMLESS: ReadonlySet<string> = new Set(['log', 'clock', 'random', 'secret', 'fs']);
/** The read-only HTTP methods. https://www.rfc-editor.org/rfc/rfc9110#section-9.2.1 */
const SAFE_METHODS: ReadonlySet<string> = new Set(['GET', 'HEAD']);

/** Infers from the requested capabilities whether a skill may have side effects. */
function mayChange({ capabilities = {} }: SkillPackage['manifest']): boolean {
  const { http, ...others } = capabilities;
  const onlyReads = !http || http.methods?.every((method) => SAFE_METHODS.has(method)) === true;
  return !onlyReads || Object.keys(others).some((name) => !HARMLESS.has(name));
}

/** These capabilities reach nothing outside the call. */
const INERT: ReadonlySet<string> = new Set(['log', 'clock', 'random']);

/** Returns the capabilities with which a skill asks to reach something outside its call. */
export const outsideCapabilitiesOf = ({ manifest }: Pick<SkillPackage, 'manifest'>): string[] =>
  Object.entries(manifest.capabilities ?? {}).flatMap(([name, terms]) =>
    terms && !INERT.has(name) ? name : [],
  );
