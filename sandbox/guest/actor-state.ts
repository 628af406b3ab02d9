/**
 * Guest source text: brings the stored state of an actor into the shape that its code expects. It is part of
 * `ACTOR_TURN`, whose helpers it uses, and must not contain line comments.
 */

/** These bound the list of fields that each actor stores. `TurnOutputSchema` has the first two too. */
const FIELDS_MAX = 256;
const FIELD_LENGTH_MAX = 128;
const FIELDS_OF_OBJECT_MAX = 100;
const FIELD_DEPTH_MAX = 4;

export const ACTOR_STATE = `
const stateVersionOf = ({ version, migrations }) => {
  if (typeof version !== 'number' && !isObject(migrations)) return undefined;
  if (version === undefined) return 1;
  if (Number.isSafeInteger(version) && version >= 1) return version;
  throw new RangeError('the version of the actor is ' + String(version) + ', but must be an integer of at least 1');
};

/* A package whose state has no version may change that state's shape with any version of its own. */
const isTooNew = ({ state, stateVersion, isWrittenByNewer }, declared, isOneFile) => state !== null &&
  ((stateVersion ?? 1) > (declared ?? 1) || (isWrittenByNewer === true && stateVersion === null && !isOneFile));

const migrated = async (state, migration, name, to) => {
  if (typeof migration !== 'function') throw new Error('the actor has no ' + name + ' to version ' + to + ' of its state');
  let next;
  try {
    next = unshared(await migration(state));
  } catch (thrown) {
    if (Error.isError(thrown)) Reflect.set(thrown, 'message', 'the ' + name + ' of the state to version ' + to + ' failed: ' + thrown.message);
    throw thrown;
  }
  if (!isObject(next)) throw new TypeError('the ' + name + ' to version ' + to + ' returned ' + String(next) + ', but must return the new state');
  return next;
};

const stateOf = async (actor, { state, stateVersion, writtenBy, version, key }, declared) => {
  if (state === null) return typeof actor.initial === 'function' ? unshared(await actor.initial(key)) : {};
  const isUnversioned = stateVersion === null || declared === undefined;
  let next = state;
  if (isUnversioned && writtenBy !== version && typeof actor.migrate === 'function') next = unshared(await actor.migrate(next, writtenBy));
  for (let to = (stateVersion ?? 1) + 1; to <= (declared ?? 1); to++) next = await migrated(next, own(actor.migrations, to), 'migration', to);
  return next;
};

const isRecord = (value) => isObject(value) && !Array.isArray(value) && (isPlain(value) || !isRichObject(value));

/* An initial state that cannot be created must not stop the actors that exist already. */
const defaultsOf = async (actor, key) => {
  try {
    const defaults = await actor.initial?.(key);
    return isRecord(defaults) ? defaults : {};
  } catch {
    return {};
  }
};

/* Returns the path of each field as a list of names. An object with many keys is a map, whose keys are data. */
const pathsIn = (object, parent = []) => {
  const names = parent.length < ${FIELD_DEPTH_MAX} ? Object.keys(object).filter((name) => object[name] !== undefined) : [];
  if (names.length > ${FIELDS_OF_OBJECT_MAX}) return [];
  return names.map((name) => [...parent, name])
    .filter((path) => path.join('.').length <= ${FIELD_LENGTH_MAX})
    .flatMap((path) => [path, ...(isRecord(object[path.at(-1)]) ? pathsIn(object[path.at(-1)], path) : [])]);
};
const fieldsIn = (object) => pathsIn(object).slice(0, ${FIELDS_MAX}).map((path) => path.join('.'));
const valueAt = (object, path) => path.reduce((whole, name) => own(whole, name), object);

/* Gives a state the defaults that no earlier code had, so that a field which code has deleted stays deleted. Returns the fields that are known from now on. */
const addNewFields = async (actor, state, { key, knownFields, state: stored }) => {
  if (stored === null) return isRecord(state) ? fieldsIn(state) : [];
  const defaults = await defaultsOf(actor, key);
  for (const path of knownFields === null ? [] : pathsIn(defaults).slice(0, ${FIELDS_MAX})) {
    const owner = valueAt(state, path.slice(0, -1));
    const isNew = !knownFields.includes(path.join('.')) && valueAt(state, path) === undefined;
    if (isNew && isRecord(owner)) owner[path.at(-1)] = unshared(valueAt(defaults, path));
  }
  return [...new Set([...fieldsIn(defaults), ...(knownFields ?? [])])].slice(0, ${FIELDS_MAX});
};

const shapeOf = async (actor, isOneFile, key) => {
  const versionsIn = (functions) => Object.keys(functions ?? {}).map(Number);
  return {
    isOneFile,
    stateVersion: stateVersionOf(actor) ?? 1,
    migrations: versionsIn(actor.migrations),
    downMigrations: versionsIn(actor.downMigrations),
    hasMigrate: typeof actor.migrate === 'function',
    reminders: Object.keys(actor.reminders ?? {}),
    fields: isOneFile ? fieldsIn(await defaultsOf(actor, key)) : [],
  };
};

const summaryOf = (actor, state, key) => {
  const labels = actor.summary(state, key);
  if (!isObject(labels) || !isPlain(labels)) throw new InvalidValue('/summary', labels instanceof Promise ? 'a promise' : String(labels), 'a plain object of labels');
  return Object.fromEntries(Object.entries(labels).filter(([, value]) => value !== undefined && value !== null).map(([name, value]) => {
    const pointer = '/summary/' + name;
    if (!/^[A-Za-z0-9._-]{1,64}$/.test(name)) throw new InvalidValue(pointer, 'the label name ' + JSON.stringify(name), 'up to 64 letters, digits, dots, - and _');
    if (['string', 'number', 'boolean'].includes(typeof value)) return [name, String(copyOf(value, pointer))];
    throw new InvalidValue(pointer, 'a value of the type ' + (value.constructor?.name ?? typeof value), 'a string, a number or a boolean');
  }));
};

/* Answers a cause that calls no handler: the reply is the actor's shape, or the state is converted or adopted. */
const inspect = async (actor, isOneFile, input) => {
  const { cause, key, stateVersion } = input;
  /* The schemas of a package do not apply to a turn that has stopped. */
  const nothing = stoppedBy({});
  if (cause.kind === 'describe') return { ...nothing, reply: await shapeOf(actor, isOneFile, key) };
  const { pack } = isOneFile ? RICH_VALUES : JSON_VALUES;
  let state = input.state;
  if (cause.kind === 'adopt' && !isOneFile && isPacked(state)) throw new InvalidValue('/state', 'a value such as a Date', 'JSON, because the actor has a manifest');
  /* This output has not stopped, so the schema of the state applies to it. */
  if (cause.kind === 'adopt') return {
    reply: null, state: pack(state, '/state'), reminders: [], passivate: false, erase: false, stateVersion: stateVersionOf(actor),
    fields: (await shapeOf(actor, isOneFile, key)).fields, summary: isOneFile && actor.summary ? summaryOf(actor, state, key) : undefined,
  };
  const before = fieldsIn(state);
  if (cause.to > (stateVersion ?? 1)) {
    state = await stateOf(actor, input, stateVersionOf(actor));
    const fields = isOneFile && input.knownFields ? await addNewFields(actor, state, input) : undefined;
    return { ...nothing, state: pack(state, '/state'), fields };
  }
  for (let from = stateVersion ?? 1; from > cause.to; from--) state = await migrated(state, own(actor.downMigrations, from), 'down migration', from - 1);
  /* A field that the conversion has dropped gets its default again when a version that has it returns. */
  const after = fieldsIn(state);
  return { ...nothing, state: pack(state, '/state'), fields: input.knownFields?.filter((field) => after.includes(field) || !before.includes(field)) };
};
`;
