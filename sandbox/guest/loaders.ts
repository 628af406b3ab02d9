/**
 * Guest source text: the loader modules between a run and the module of a skill or actor. A loader
 * runs after the skill's top level, which may have replaced anything it uses. That can only corrupt
 * the skill's own turn, because the node validates the result.
 *
 * `load` returns the handler, or undefined if the module lacks the export, in which case `run`
 * refuses it.
 */
export const SKILL_LOADER = `
import * as skill from 'skill';
export const load = () => skill.default;
export const loaded = true;
`;

/**
 * Defines `turnOf`, which returns the turn handler of an exported `actor`, or undefined for any
 * other value. The test kit runs the same text.
 */
export const ACTOR_TURN = `
const isObject = (value) => typeof value === 'object' && value !== null;
const own = (object, name) => (Object.hasOwn(Object(object), name) ? object[name] : undefined);

const stateVersionOf = ({ version, migrations }) => {
  if (typeof version !== 'number' && !isObject(migrations)) return undefined;
  if (version === undefined) return 1;
  if (Number.isSafeInteger(version) && version >= 1) return version;
  throw new RangeError('the version of the actor is ' + String(version) + ', but must be an integer of at least 1');
};

const stateOf = async (actor, { state, stateVersion, writtenBy, version, key }, declared) => {
  if (state === null) return typeof actor.initial === 'function' ? actor.initial(key) : {};
  const stored = stateVersion ?? 1;
  const wanted = declared ?? 1;
  if (stored > wanted) throw new RangeError('the stored state has version ' + stored + ', but the actor declares version ' + wanted);
  const isUnversioned = stateVersion === null || declared === undefined;
  let next = state;
  if (isUnversioned && writtenBy !== version && typeof actor.migrate === 'function') next = await actor.migrate(next, writtenBy);
  for (let to = stored + 1; to <= wanted; to++) {
    const migration = own(actor.migrations, to);
    if (typeof migration !== 'function') throw new Error('the actor has no migration to version ' + to + ' of its state');
    next = await migration(next);
  }
  return next;
};

const turnOf = (actor) => (isObject(actor) && isObject(actor.receive) ? (input, ctx) => turn(actor, input, ctx) : undefined);

const turn = async (actor, input, ctx) => {
  const { key, cause } = input;
  const stateVersion = stateVersionOf(actor);
  const state = await stateOf(actor, input, stateVersion);
  const wanted = { reminders: [], passivate: false, erase: false };
  const remind = (name, time, payload = null) => { wanted.reminders.push({ name, ...time, payload }); };
  const context = Object.freeze({
    ...ctx,
    key,
    remind,
    cancelReminder: (name) => { wanted.reminders.push({ name, cancel: true }); },
    passivate: () => { wanted.passivate = true; },
    erase: () => { wanted.erase = true; },
  });
  let reply = null;
  if (cause.kind === 'message') {
    const receive = own(actor.receive, cause.type);
    if (typeof receive !== 'function') throw new Error('the actor has no handler for ' + cause.type);
    reply = await receive(state, cause.payload, context);
  } else {
    const { name, sequence, dueAtMs, payload } = cause;
    const fire = own(actor.reminders, name);
    if (typeof fire === 'function') await fire(state, { name, sequence, dueAtMs, payload }, context);
    else if (typeof context.log === 'object') context.log.warn('a reminder has no handler', { name });
  }
  return { reply: reply === undefined ? null : reply, state, stateVersion, ...wanted };
};
`;

export const ACTOR_LOADER = `
import * as skill from 'skill';
${ACTOR_TURN}
export const load = () => turnOf(skill.actor);
export const loaded = true;
`;
