/** Classifies a skill by the side effects that its manifest declares or implies. */

import type { SkillPackage } from '../contracts/index.ts';

/** What a plain module does nobody sees: unless it says more, it is not done twice. */
const effectsOf = ({ manifest: { effects, sandbox } }: SkillPackage) =>
  effects ?? (sandbox === false ? 'once' : undefined);

/** Whether it is never to be repeated. */
export const isOnce = (skill: SkillPackage): boolean => effectsOf(skill) === 'once';

/** Whether it may change something outside. */
export const reachesOut = (skill: SkillPackage): boolean => {
  const effects = effectsOf(skill);
  return effects === undefined ? mayChange(skill.manifest) : !/none|read/.test(effects);
};

/** A workspace is the run's own. */
const HARMLESS: ReadonlySet<string> = new Set(['log', 'clock', 'random', 'secret', 'fs']);
/** They ask, and change nothing. https://www.rfc-editor.org/rfc/rfc9110#section-9.2.1 */
const SAFE_METHODS: ReadonlySet<string> = new Set(['GET', 'HEAD']);

/** As far as what it asks for tells. */
function mayChange({ capabilities = {} }: SkillPackage['manifest']): boolean {
  const { http, ...others } = capabilities;
  const onlyReads = !http || http.methods?.every((method) => SAFE_METHODS.has(method)) === true;
  return !onlyReads || Object.keys(others).some((name) => !HARMLESS.has(name));
}
