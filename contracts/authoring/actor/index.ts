/**
 * `skein/actor`: defines a durable actor in one file, and types its clients. This module is bundled
 * into the sandbox and into browsers, so it imports only types, and all its code is in this file.
 */

import type { IfInferred, ProbedName } from '../inference.ts';
import type { SkillContext } from '../skill/index.ts';
import type { StandardSchema } from '../standard-schema.ts';
import type { ActorCallOptions, ActorClient } from './clients.ts';
import type { AnyDurableActor, DefinedActor } from './definition.ts';
import type { InferredActor, TestableMethods } from './inferred.ts';

export type { Guard, GuardSettings } from '../../skills/guard-types.ts';
export type { Capabilities } from '../capabilities.ts';
export type { ActorStorage, FiredReminder, StorageRange } from '../skill/index.ts';
export type { StandardSchema } from '../standard-schema.ts';
export type {
  ActorCallOptions,
  ActorClient,
  ActorConnection,
  ActorConnectOptions,
  ActorEventOptions,
  ActorTokenOptions,
  RemoteActorClient,
  SubscriptionStatus,
} from './clients.ts';
export type { Connection, Connections, EndedConnection } from './connections.ts';
export type { DurableContext, TypedActorContext, TypedActorRuns } from './context.ts';
export type { AnyDurableActor, DefinedActor, DurableActor } from './definition.ts';
export type { TestableMethods } from './inferred.ts';
export type {
  EventOf,
  IdentityOf,
  InputOf,
  ReplyOf,
  TransientEventOf,
} from './messages.ts';

type Schemas = Readonly<Record<string, StandardSchema>>;
type NoSchemas = Record<never, never>;

/**
 * Returns the typed client of an actor inside a skill or another actor. Its calls need the `actor`
 * capability, and wait for the reply, unlike `ctx.send`.
 * @example
 * const count = await getActor<typeof room>(ctx, 'room', 'lobby').call.say({ text: 'hi' });
 */
export function getActor<Actor extends AnyDurableActor>(
  ctx: { readonly actor: object },
  kind: Actor['kind'],
  key: string,
): Pick<ActorClient<Actor, Pick<ActorCallOptions, 'timeoutMs'>>, 'kind' | 'key' | 'call'> {
  const { ask } = ctx.actor as SkillContext['actor'];
  const get = (_: object, method: string | symbol) =>
    typeof method === 'symbol' || method === 'then' || method === 'toJSON'
      ? undefined
      : (input?: unknown, options?: object) =>
          ask(kind, key, method, input, {
            ...options,
            isBodyOmitted: input === undefined,
          } as object);
  return { kind, key, call: new Proxy({}, { get }) as never };
}

/**
 * Returns a schema that gives an event or an input a type, and accepts every value.
 * @example
 * const events = { said: typed<{ text: string }>() };
 */
export function typed<T = undefined>(): StandardSchema<T> {
  const standard = {
    version: 1,
    vendor: 'skein',
    validate: (value: unknown) => ({ value }),
  } as const;
  return { '~standard': standard };
}

/**
 * Defines a durable actor. As the default export of a file, `skein actors add` runs it in the
 * sandbox. `node.actors.register` runs it in the node's process.
 * @signature (definition: DurableActor): DefinedActor
 * @throws TypeError with the `code` ARGUMENT_INVALID for an unknown or invalid option.
 * @example
 * export default defineDurableActor({
 *   kind: 'counter',
 *   state: () => ({ count: 0 }),
 *   methods: { add: (state, amount: number) => (state.count += amount) },
 * });
 */
export function defineDurableActor<
  const Kind extends string,
  Methods extends object,
  State extends object = NoSchemas,
  Input extends Schemas = NoSchemas,
  Events extends Schemas = NoSchemas,
  Transient extends Schemas = NoSchemas,
  Identity = unknown,
  Length = unknown,
  Reminder extends string = IfInferred<Length, never, string>,
  ReadOnly extends string = string,
  Version extends number = number,
  Migrations = unknown,
  Requested = AnyDurableActor['capabilities'],
  ClientEvent extends keyof Transient & string = IfInferred<
    Length,
    never,
    keyof Transient & string
  >,
>(
  definition: InferredActor<
    ProbedName<Kind, Length>,
    State,
    Methods,
    Input,
    Events,
    Transient,
    Identity,
    Length,
    Reminder,
    ReadOnly,
    Version,
    Migrations,
    Requested,
    ClientEvent
  >,
): DefinedActor<
  Kind,
  State,
  TestableMethods<Methods, Events>,
  Input,
  Events,
  Transient,
  Identity,
  ClientEvent
> {
  const problem = problemOf(definition);
  if (problem === undefined) return definition as never;
  throw Object.assign(new TypeError(`defineDurableActor: ${problem}`), {
    code: 'ARGUMENT_INVALID',
  });
}

type Fields = Readonly<Record<string, unknown>>;
type Rule = readonly [expected: string, isValid: (value: unknown) => boolean];

const isObject = (value: unknown): value is Fields =>
  typeof value === 'object' && value !== null && !Array.isArray(value);
const ofType = (type: string): Rule => [`a ${type}`, (value) => typeof value === type];
const integer = (min: number, max: number): Rule => [
  `an integer from ${min} to ${max}`,
  (value) => Number.isInteger(value) && Number(value) >= min && Number(value) <= max,
];
const OBJECT: Rule = ['an object', isObject];
const FUNCTION = ofType('function');
const SCHEMA: Rule = [
  'a Standard Schema or typed()',
  (value) => typeof Object(value)['~standard']?.validate === 'function',
];

const OPTIONS: Readonly<Record<keyof AnyDurableActor, Rule>> = {
  kind: [
    'up to 64 letters, digits, - and _, starting with a lowercase letter',
    (value) => typeof value === 'string' && /^[a-z][A-Za-z0-9_-]{0,63}$/.test(value),
  ],
  description: ofType('string'),
  state: FUNCTION,
  version: integer(1, 1_000_000),
  migrations: OBJECT,
  downMigrations: OBJECT,
  input: OBJECT,
  events: OBJECT,
  transientEvents: OBJECT,
  clientEvents: [
    'a list of up to 100 names of transientEvents',
    (value) =>
      Array.isArray(value) &&
      value.length <= 100 &&
      value.every((name) => typeof name === 'string'),
  ],
  identity: SCHEMA,
  methods: [
    'an object with 1 to 100 methods',
    (value) => isObject(value) && integer(1, 100)[1](Object.keys(value).length),
  ],
  onConnect: FUNCTION,
  onDisconnect: FUNCTION,
  summary: FUNCTION,
  readOnly: [
    'a list of method names',
    (value) => Array.isArray(value) && value.every((name) => typeof name === 'string'),
  ],
  reminders: OBJECT,
  capabilities: OBJECT,
  guards: ['a list of guards', Array.isArray],
  limits: OBJECT,
  resident: ofType('boolean'),
  passivateAfterIdleMs: integer(1_000, 86_400_000),
  packageVersion: ofType('string'),
};

/** `await` and `JSON.stringify` would call a client's methods `then` and `toJSON`. */
const METHOD_NAME = /^(?!then$|toJSON$)[a-z][A-Za-z0-9_-]{0,63}$/;
const NAME = /^[A-Za-z0-9._-]{1,64}$/;
const MEMBERS: Readonly<Record<string, readonly [name: RegExp, value: Rule]>> = {
  methods: [METHOD_NAME, FUNCTION],
  input: [METHOD_NAME, SCHEMA],
  events: [NAME, SCHEMA],
  transientEvents: [NAME, SCHEMA],
  reminders: [NAME, FUNCTION],
  migrations: [/^[1-9]\d*$/, FUNCTION],
  downMigrations: [/^[1-9]\d*$/, FUNCTION],
};

function problemOf(definition: unknown): string | undefined {
  if (!isObject(definition)) return 'the definition must be an object';
  const unknown = Object.keys(definition).find((name) => !Object.hasOwn(OPTIONS, name));
  if (unknown !== undefined)
    return `unknown option ${unknown}; the options are ${Object.keys(OPTIONS).join(', ')}`;
  for (const [name, [expected, isValid]] of Object.entries(OPTIONS)) {
    const value = definition[name];
    const isOmitted = value === undefined && name !== 'kind' && name !== 'methods';
    if (!isOmitted && !isValid(value)) return `${name} must be ${expected}`;
  }
  if (['schedule', 'workflow-gate', 'skein-call-permits'].includes(String(definition.kind)))
    return `the kind ${definition.kind} is reserved for Skein's own actors; choose another`;
  for (const [option, [pattern, [expected, isValid]]] of Object.entries(MEMBERS))
    for (const [name, value] of Object.entries(definition[option] ?? {})) {
      if (!pattern.test(name)) return `the name of ${option}.${name} must match ${pattern}`;
      if (!isValid(value)) return `${option}.${name} must be ${expected}`;
    }
  const {
    input = {},
    events = {},
    transientEvents = {},
    clientEvents = [],
    methods,
    readOnly = [],
    migrations = {},
    downMigrations = {},
    version = 1,
  } = definition as Fields & AnyDurableActor;
  const stray = Object.keys(input).find((name) => !Object.hasOwn(methods, name));
  if (stray !== undefined) return `input.${stray} is the schema of no method`;
  const twice = Object.keys(transientEvents).find((name) => Object.hasOwn(events, name));
  if (twice !== undefined)
    return `${twice} is in both events and transientEvents, so a client could not tell them apart`;
  const checked = clientEvents.find(
    (name) => transientEvents[name]?.['~standard'].vendor !== 'skein',
  );
  if (checked !== undefined)
    return `clientEvents names ${checked}, so transientEvents.${checked} must be typed(). No code runs for a client's event, so to validate one, send it from a read-only method instead`;
  const missing = readOnly.find((name) => !Object.hasOwn(methods, name));
  if (missing !== undefined) return `readOnly names ${missing}, which is no method`;
  const unused = Object.keys(migrations).find((to) => Number(to) < 2 || Number(to) > version);
  if (unused !== undefined)
    return `migrations.${unused} would never run: each is named after the version that it produces, from 2 to version (${version})`;
  const unpaired = Object.keys(downMigrations).find((from) => !Object.hasOwn(migrations, from));
  if (unpaired !== undefined)
    return `downMigrations.${unpaired} reverses no migration: each has the number of the migration that it reverses`;
  if (version > 1 && !Object.hasOwn(migrations, version))
    return `version is ${version}, so migrations.${version} must convert the previous state; to release changed code with the same state, raise packageVersion instead`;
  return undefined;
}
