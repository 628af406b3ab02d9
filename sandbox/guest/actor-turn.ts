/**
 * Guest source text: one turn of an actor, from `TurnInput` to `TurnOutput`. Trusted actors and the
 * test kit run the same text, so an actor behaves alike in all three. The text is put on one line, so it
 * must not contain line comments.
 */
import { compileFunction } from 'node:vm';
import { ACTOR_CONNECTIONS } from './actor-connections.ts';
import { ACTOR_RUNS } from './actor-runs.ts';
import { ACTOR_STATE } from './actor-state.ts';
import { ACTOR_STORAGE, GUEST_LIMITS } from './actor-storage.ts';
import { ACTOR_VALUES } from './actor-values.ts';
import { GUEST_SPLIT_CHARACTERS } from './split-characters.ts';

/**
 * Defines `turnOf`, which returns the turn handler of a package's `actor` export or of a result of
 * `defineDurableActor`, and undefined for any other value.
 */
export const ACTOR_TURN = `${ACTOR_STORAGE}
const isObject = (value) => typeof value === 'object' && value !== null;
const own = (object, name) => (Object.hasOwn(Object(object), name) ? object[name] : undefined);
const isInvalidValue = (thrown) => Error.isError(thrown) && thrown instanceof InvalidValue;

/* Copies the arrays, plain objects and rich objects of a value, which the module may share between keys. Anything else, such as a getter, is left for the check of the turn's output. */
const unshared = (value, parents = []) => {
  if (!isObject(value) || parents.length >= ${GUEST_LIMITS.skillOutputDepth} || parents.includes(value)) return value;
  const prototype = Object.getPrototypeOf(value);
  if (!Array.isArray(value) && prototype !== null && prototype !== Object.prototype) return isRichObject(value) ? valueOfForm(formOf(value, '')) : value;
  const copy = Array.isArray(value) ? new Array(value.length) : Object.create(prototype);
  const path = [...parents, value];
  for (const name of Object.keys(value)) {
    const field = Object.getOwnPropertyDescriptor(value, name);
    const isData = Object.hasOwn(field, 'value');
    Object.defineProperty(copy, name, isData ? { value: unshared(field.value, path), writable: true, enumerable: true, configurable: true } : field);
  }
  return copy;
};

${ACTOR_VALUES}${ACTOR_STATE}${ACTOR_RUNS}${ACTOR_CONNECTIONS}
const validated = async (schema, value, pointer) => {
  const result = await schema['~standard'].validate(value);
  if (!result.issues) return result.value;
  const [{ message = '', path = [] } = {}] = result.issues;
  const names = Array.from(path, (step) => String(isObject(step) ? step.key : step));
  const found = names.reduce((whole, name) => own(whole, name), value);
  const place = [pointer, ...names].join('/') || '/';
  throw new InvalidValue(place, JSON.stringify(found, (_, part) => (typeof part === 'bigint' ? part + 'n' : part)) ?? 'nothing', 'a value that its schema accepts (' + message + ')');
};

const turnOf = (actor) => {
  if (!isObject(actor)) return undefined;
  if (isObject(actor.receive)) return (input, ctx, readStorage) => turn(actor, undefined, input, ctx, readStorage);
  if (!isObject(actor.methods)) return undefined;
  const { state: initial, methods: receive, reminders, version, migrations, downMigrations, onConnect, onDisconnect, summary } = actor;
  const { input = {}, events = {}, transientEvents = {}, clientEvents, identity } = actor;
  const handlers = { initial, receive, reminders, version, migrations, downMigrations, onConnect, onDisconnect, summary };
  return (given, ctx, readStorage) => turn(handlers, { input, events, transientEvents, clientEvents, identity }, given, ctx, readStorage);
};

/* The node checks this too, but cannot tell which of the forms of a reminder was meant. */
const checkReminder = (name, time) => {
  const [ms] = Object.values(time);
  if (typeof name !== 'string' || !/^[A-Za-z0-9._-]{1,64}$/.test(name))
    throw new InvalidValue('/reminders/name', String(name), 'up to 64 letters, digits, ., _ and -; put other data into the payload');
  if (!(Number.isFinite(ms) && ms >= 0))
    throw new InvalidValue('/reminders/time', typeof ms === 'number' ? String(ms) : 'a value of the type ' + typeof ms, 'a number of milliseconds >= 0');
};

/* Another field, such as a payload, would be lost or would replace a field of the reminder. */
const reminderTime = (time) => {
  const names = isObject(time) ? Object.keys(time).filter((name) => time[name] !== undefined) : [];
  const [name] = names;
  if (names.length === 1 && (name === 'afterMs' || name === 'everyMs')) return { [name]: time[name] };
  const found = isObject(time) ? 'a time with the fields [' + names.join(', ') + ']' : 'the time ' + String(time);
  throw new InvalidValue('/reminders', found, '{ afterMs } or { everyMs }, and the payload as the third argument');
};

const stoppedBy = (stopped) => ({ reply: null, state: {}, reminders: [], passivate: false, erase: false, stopped });

/* Without access to the storage, the turn stops at its first unanswered read, and the node executes it again. */
const turn = (actor, schemas, input, ctx, readStorage) => new Promise((resolve, reject) => {
  const stop = (reads) => new Promise(() => resolve(stoppedBy({ reads })));
  const reader = readerOf(input.reads, input.canRead ? readStorage : stop);
  followWithConsole(input.reads && reader);
  execute(actor, schemas, input, ctx, reader).then(resolve, (thrown) => {
    if (isInvalidValue(thrown)) resolve(stoppedBy({ output: thrown.mismatch }));
    else reject(thrown);
  });
});

/* An earlier execution has written the lines that come before its last read. */
const withoutRepeats = (log, { isRepeating }) => Object.fromEntries(
  Object.keys(log).map((level) => [level, (message, fields) => (isRepeating() ? undefined : log[level](message, fields))]),
);

/* The console outlives the turns of a resident actor, so it is wrapped once, and asks the reader of the current turn. */
let consoleReader;
let isConsoleWrapped = false;
const followWithConsole = (reader) => {
  consoleReader = reader;
  if (!reader || isConsoleWrapped) return;
  isConsoleWrapped = true;
  for (const [level, write] of Object.entries(console))
    if (typeof write === 'function') Reflect.set(console, level, (...values) => (consoleReader?.isRepeating() ? undefined : write(...values)));
};

const warnIfGranted = ({ log }, message, fields) => {
  try {
    log?.warn(message, fields);
  } catch (thrown) {
    if (thrown?.code !== 'CAPABILITY_DENIED') throw thrown;
  }
};

/* Another actor's values cross the host as JSON. */
const withRichCalls = ({ ask, tell }) => Object.freeze({
  ask: async (...call) => unpack(await ask(...call.map((each, at) => (at === 3 ? pack(each, '/actor/ask') : each)))),
  tell: async (...call) => tell(...call.map((each, at) => (at === 3 ? pack(each, '/actor/tell') : each))),
});

/* A run gets its values in the form that workflows use. Released actors may pass that form themselves, but not to publish. */
const runRequestOf = (request, { formOf }) => {
  const pointer = '/runs/' + request.action;
  const withForms = (part) => Object.fromEntries(Object.entries(part).map(([name, field]) => {
    if (name === 'input' || name === 'value' || name === 'payload') return [name, formOf(field, pointer + '/' + name, name === 'payload' && field !== undefined)];
    return [name, (name === 'options' || name === 'signal') && isObject(field) && isPlain(field) ? withForms(field) : field];
  }));
  return copyOf(withForms(request), pointer);
};

const argumentOf = async (schemas, cause) => {
  if (cause.kind !== 'message') return undefined;
  if (!schemas && isPacked(cause.payload)) throw new InvalidValue('/', 'a value such as a Date', 'JSON, because the actor has a manifest');
  if (!schemas) return cause.payload;
  const [given, schema] = [cause.isOmitted ? undefined : unpack(cause.payload), own(schemas.input, cause.type)];
  return schema ? validated(schema, given, '') : given;
};

const finishEvents = async (events, schemas, pointer) => {
  for (const event of events)
    event.payload = pack((await validated(schemas[event.type], event.payload, pointer + event.type)) ?? null, pointer + event.type);
};

const execute = async (actor, schemas, given, ctx, reader) => {
  const values = schemas ? RICH_VALUES : JSON_VALUES;
  const input = isPacked(given.state) ? { ...given, state: values.unpack(given.state) } : given;
  const { key, cause } = input;
  if (cause.kind === 'describe' || cause.kind === 'convert' || cause.kind === 'adopt') return inspect(actor, schemas !== undefined, input);
  const reminderOf = (name) => own(actor.reminders, name) ?? (schemas && own(actor.reminders, String(name).split('.')[0]));
  if (cause.kind === 'reminder' && !cause.isOptional && typeof reminderOf(cause.name) !== 'function') return stoppedBy({ hasNoHandler: true });
  const stateVersion = stateVersionOf(actor);
  if (isTooNew(input, stateVersion, schemas !== undefined)) return stoppedBy({ isStateTooNew: true });
  let argument, identity;
  try {
    argument = await argumentOf(schemas, cause);
    if (cause.identity !== undefined || cause.kind === 'connection') identity = await identityOf(schemas, cause);
  } catch (thrown) {
    if (thrown instanceof InvalidValue) return stoppedBy({ input: thrown.mismatch });
    throw thrown;
  }
  const state = await stateOf(actor, input, stateVersion);
  const fields = input.knownFields === undefined ? undefined : schemas ? await addNewFields(actor, state, input) : [];
  const wanted = { reminders: [], passivate: false, erase: false };
  const writes = new Map();
  /* Only a sandbox passes assertCurrent, which refuses a ctx that was kept for a later turn. */
  const { assertCurrent = () => undefined, ...capabilities } = ctx;
  let isOpen = true, characters;
  const checkOpen = () => {
    assertCurrent();
    if (!isOpen) throw new Error('the turn has ended: await the work that changes storage, publishes or sends');
  };
  /* A read that outlives its turn never settles, so that the code after it cannot fail unobserved. */
  let reading = 0;
  const read = (request) => { assertCurrent(); return reader.read(request); };
  const track = (answer) => new Promise((resolve, reject) => {
    assertCurrent();
    const settle = (act) => (value) => { reading--; if (isOpen) act(value); };
    reading++;
    answer.then(settle(resolve), settle(reject));
  });
  const ask = (request) => {
    checkOpen();
    (wanted.runs ??= []).push(runRequestOf(request, values));
  };
  const stored = (value, pointer) => copyOf(values.pack(value, pointer), pointer);
  const connection = cause.kind === 'connection' ? { ...cause.connection, identity, ...(cause.reason && { reason: cause.reason }) } : undefined;
  const opened = cause.name === 'onConnect' ? connection : undefined;
  const context = Object.freeze({
    ...capabilities,
    ...(input.reads && { log: withoutRepeats(ctx.log, reader) }),
    ...(schemas && capabilities.actor && { actor: withRichCalls(capabilities.actor) }),
    ...(schemas && { identity, connectionId: connection?.id ?? cause.connectionId, connections: connectionsOf(schemas, opened, wanted, { read, track, checkOpen }) }),
    key,
    remind: (name, time, payload = null) => {
      assertCurrent();
      if (schemas && !reminderOf(name)) throw new InvalidValue('/reminders', String(name), 'a name that has a handler in reminders');
      const when = reminderTime(time);
      if (schemas) checkReminder(name, when);
      wanted.reminders.push({ name, ...when, payload: unshared(values.pack(payload, '/reminders/payload')), ...(typeof reminderOf(name) !== 'function' && { isOptional: true }) });
    },
    cancelReminder: (name) => { assertCurrent(); wanted.reminders.push({ name, cancel: true }); },
    passivate: () => { assertCurrent(); wanted.passivate = true; },
    erase: () => { assertCurrent(); wanted.erase = true; },
    storage: storageOf(read, writes, checkOpen, track, values),
    publish: (type, payload) => {
      checkOpen();
      if (schemas && !own(schemas.events, type)) throw new InvalidValue('/events', String(type), 'a type that is declared in events');
      (wanted.events ??= []).push({ type, payload: schemas && payload === undefined ? undefined : values.unpack(stored((characters ??= splitCharacters()).join(payload, [type]), '/events/' + type)) });
    },
    lastEvent: () => {
      const published = wanted.events?.length ?? 0;
      return track(read({ lastEvent: true }).then((last) => last + published));
    },
    runs: runsOf(ask),
    send: (to, key, type, payload) => {
      checkOpen();
      (wanted.messages ??= []).push({ kind: isObject(to) ? to.kind : to, key, type, payload: payload === undefined ? undefined : stored(payload, '/messages/' + type) });
    },
  });
  const reportsChange = cause.isReadOnly || connection !== undefined;
  const stateBefore = reportsChange ? JSON.stringify(values.pack(state, '/state')) : undefined;
  const acceptedIdentity = opened && pack(unshared(identity), '/identity');
  let reply = null;
  try {
    if (cause.kind === 'message') {
      const receive = own(actor.receive, cause.type);
      if (typeof receive !== 'function') throw new Error('the actor has no handler for ' + cause.type);
      reply = await receive.call(actor.receive, state, argument, context);
    } else if (connection) {
      if (schemas) await actor[cause.name]?.(state, connection, context);
    } else {
      const { name, sequence, dueAtMs } = cause;
      const payload = values.unpack(cause.payload);
      const fire = reminderOf(name);
      if (typeof fire === 'function') await fire.call(actor.reminders, state, { name, sequence, dueAtMs, payload }, context);
      else warnIfGranted(context, 'a reminder has no handler', { name });
    }
  } finally {
    isOpen = false;
  }
  if (reading > 0) throw new Error('the handler returned before a storage read had finished: await every read');
  const incomplete = characters?.takeAbandoned(true)[0]?.path;
  if (incomplete !== undefined) throw new InvalidValue('/events/' + incomplete, 'half of a character', 'the other half in the next event of the same turn');
  if (schemas && wanted.events) await finishEvents(wanted.events, schemas.events, '/events/');
  if (wanted.transient) await finishEvents(wanted.transient, schemas.transientEvents, '/transientEvents/');
  if (writes.size > 0) wanted.writes = Array.from(writes, ([key, value]) => ({ key, value }));
  if (schemas && actor.summary && !cause.isReadOnly && !wanted.erase) wanted.summary = summaryOf(actor, state, key);
  const packedState = values.pack(state, '/state');
  if (reportsChange) wanted.isStateChanged = JSON.stringify(packedState) !== stateBefore;
  if (opened && schemas?.clientEvents) wanted.clientEvents = [...schemas.clientEvents];
  if (fields) wanted.fields = fields;
  return { reply: (opened ? acceptedIdentity : values.pack(reply, '/reply')) ?? null, state: packedState, stateVersion, ...wanted };
};
${GUEST_SPLIT_CHARACTERS}
`;

/** Evaluates `ACTOR_TURN` in this process, and returns its `turnOf`. */
export const compileActorTurn = (): ((actor: unknown) => ActorTurnHandler | undefined) =>
  compileFunction(`'use strict';${ACTOR_TURN} return turnOf;`)();

/** Executes one turn. `readStorage` answers at least the first of its requests. */
export type ActorTurnHandler = (
  input: unknown,
  ctx: object,
  readStorage: (requests: readonly string[]) => Promise<readonly string[]>,
) => Promise<unknown>;
