/**
 * Guest source text: the loader modules between a run and the module of a skill or actor. A loader
 * runs after the skill's top level, which may have replaced anything it uses. That can only corrupt
 * the skill's own turn, because the node validates the result.
 *
 * `load` returns the handler, or undefined if the module lacks the export, in which case `run`
 * refuses it.
 */
import { ACTOR_TURN } from './actor-turn.ts';

export const SKILL_LOADER = `
import * as skill from 'skill';
export const load = () => skill.default;
export const loaded = true;
`;

export const ACTOR_LOADER = `
import * as skill from 'skill';
${ACTOR_TURN}
export const load = () => turnOf(skill.actor);
export const loaded = true;
`;
