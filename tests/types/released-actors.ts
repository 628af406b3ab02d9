/** As `released-programs.ts`, for actors. This file is only compiled, and may use nothing that is newer than release 454d930a. */
import {
  type ActorClient,
  type AnyDurableActor,
  type DurableActor,
  type DurableContext,
  defineDurableActor,
  type FiredReminder,
  type StandardSchema,
  typed,
} from 'skein/actor';
import type { App } from 'skein/app';
import type { SkillContext } from 'skein/skill';
import { type ActorTest, testActor } from 'skein/testing';
import { type Workflow, workflow } from 'skein/workflow';
import { z } from 'zod';

declare const text: string;
declare const texts: string[];
declare const count: number;
declare const anything: unknown;
declare const someObject: object;
declare function helper(ctx: DurableContext): void;
type State = { items: string[]; mode: 'open' | 'closed'; note?: string };
const initial = (): State => ({ items: [], mode: 'open' });
interface Said {
  text: string;
}
const events = { said: typed<Said>() };

const sync = workflow('sync', async (_, input: { page: number; mode: 'full' | 'delta' }) => input);
const parsed = workflow('parsed', async (_, page: number) => page, {
  input: z.string().transform(Number),
});
const explicit = workflow<number, number>('explicit', async (_, page) => page, {
  input: z.string().transform(Number),
});
const optional = workflow('optional', async (_, page: number = 1) => page);
declare const annotated: Workflow<number>;

export const room = defineDurableActor({
  kind: 'room',
  state: initial,
  events,
  version: 3,
  migrations: {
    2: (old) => ({ names: old.list }),
    3: (old: { names: string[] }) => ({ items: old.names, mode: text, obsolete: true }),
  },
  methods: {
    say(state, said: Said, ctx) {
      helper(ctx);
      ctx.publish('said', said);
      ctx.remind(text, { afterMs: 100 });
      ctx.remind(`close.${count}`, { afterMs: 100 });
      ctx.remind(`${text}.1`, { everyMs: 100 }, anything);
      ctx.remind(count > 0 ? 'close' : 'close.later', { afterMs: 100 });
      ctx.cancelReminder('removed-in-this-version');
      const widened = { page: 1, mode: 'full' };
      ctx.runs.start(sync, widened, { key: 'a', signal: { name: text } });
      ctx.runs.start(sync, anything);
      ctx.runs.start(sync, { page: 1, mode: 'full', extra: true });
      ctx.runs.start(parsed, '1');
      ctx.runs.start(explicit, '1');
      ctx.runs.start(annotated, '1');
      ctx.runs.start(optional);
      ctx.runs.start({ name: text }, 1);
      ctx.runs.start('other');
      ctx.runs.signal({ workflow: sync, key: 'a' }, 'anything', 1);
      ctx.runs.signal(text, 'anything');
      return state.items.length;
    },
    annotated: (_state, _input: undefined, ctx: DurableContext<typeof events>) =>
      ctx.remind('close', { afterMs: 100 }),
    picked: (_state, _input: undefined, ctx: Pick<SkillContext, 'log'>) => ctx.log.info('a'),
    echo: <Value>(_state: State, value: Value) => value,
    items: (state) => state.items,
  },
  readOnly: ['items', text],
  reminders: { close: (_state, _fired, ctx) => ctx.remind('close', { afterMs: 100 }) },
  capabilities: { http: { hosts: texts }, fs: text, llm: someObject },
});

// Definitions whose parts were widened, spread or annotated.
declare const reminders: Record<string, (state: State, fired: FiredReminder) => void>;
declare const migrations: Record<number, (old: unknown) => object>;
const shared = { version: 2, readOnly: ['get'], capabilities: { fs: 'read' }, migrations };
defineDurableActor({
  kind: text,
  state: initial,
  ...shared,
  reminders,
  methods: { get: (_state, _input, ctx) => ctx.remind('any', { afterMs: 100 }) },
});
defineDurableActor({
  kind: 'a',
  state: initial,
  version: 2,
  migrations,
  methods: { get: () => 1 },
});
defineDurableActor({
  kind: 'a',
  version: 2,
  migrations: { 2: (old) => old },
  methods: { get: () => 1 },
});
defineDurableActor({
  kind: 'a',
  version: 2,
  migrations: { 2: async () => someObject },
  state: initial,
  methods: { get: () => 1 },
});
defineDurableActor({
  kind: 'a',
  version: count,
  migrations: { 2: () => ({ names: [] }), 3: initial },
  state: initial,
  methods: { get: () => 1 },
});
defineDurableActor({
  kind: 'a',
  version: 2,
  migrations: { 2: () => ({ items: texts }) },
  methods: { get: () => 1 },
});
export const extended = defineDurableActor({
  ...room,
  kind: 'extended',
  methods: { ...room.methods, more: () => 1 },
});
type Methods = { get(state: State, input: undefined, ctx: DurableContext): void };
export const typedByHand = defineDurableActor<'hand', Methods, State>({
  kind: 'hand',
  state: initial,
  version: 2,
  migrations: { 2: initial },
  methods: { get: (_state, _input, ctx) => ctx.remind('close', { afterMs: 100 }) },
  readOnly: ['get'],
  reminders: { close: (_state, _fired, ctx) => ctx.remind('close', { afterMs: 100 }) },
});
type None = Record<never, never>;
declare const written: DurableActor<'written', State, Methods, None, None>;
export const rewritten = defineDurableActor(written);
[room, extended, typedByHand, rewritten] satisfies AnyDurableActor[];

// Factories, whose kinds, states and names are type parameters.
export function register<Kind extends string, Value, Name extends string>(
  kind: Kind,
  first: Value,
  name: Name,
  schema: StandardSchema<Value>,
  target: Workflow<Value>,
) {
  const made = defineDurableActor({
    kind,
    state: () => ({ value: first }),
    version: 2,
    migrations: { 2: (old) => ({ value: old.value as Value }) },
    events: { changed: schema },
    methods: {
      get: (state) => state.value,
      set(state, value: Value, ctx) {
        state.value = value;
        ctx.remind(name, { afterMs: 100 });
        ctx.runs.start(target, value);
        ctx.runs.start(sync, value);
      },
    },
    readOnly: ['get', name],
    reminders: { expire() {} },
  });
  made.methods.get({ value: first }) satisfies Value;
  return made;
}
export const withMethods = <Given extends Record<string, (state: State) => unknown>>(
  methods: Given,
) => defineDurableActor({ kind: 'given', state: initial, methods, readOnly: ['get'] });

// A hand-made context of a unit test.
declare const capabilities: SkillContext;
declare const storage: DurableContext['storage'];
const ctx: DurableContext<typeof events> = {
  ...capabilities,
  storage,
  key: 'a',
  remind: (name, time) => void [name.length, time],
  cancelReminder: (name) => void name.length,
  passivate() {},
  erase() {},
  publish() {},
  send() {},
  lastEvent: async () => 0,
  runs: { start: (target, input) => void [target, input], signal() {}, cancel() {} },
};
room.methods.say(initial(), { text }, ctx) satisfies number;
room.methods.picked(initial(), undefined, capabilities);
room.methods.echo(initial(), 1) satisfies number;
room.methods.items(initial()) satisfies string[];
export const partial: Pick<Parameters<typeof room.methods.say>[2], 'remind'> = {
  remind: (name) => void name.length,
};

declare const app: App;
export const client: ActorClient<typeof room> = app.actor<typeof room>('room', 'a');
(await client.call.say({ text })) satisfies number;
const tested = await testActor({ actor: room });
export const untyped: ActorTest = tested;
tested.events.map((event) => event.payload) satisfies ActorTest['state'][];
tested.events.map((event) => (event.payload as { text: string }).text) satisfies string[];
(await testActor({ actor: extended as AnyDurableActor })).events.map(
  (event) => event.type === 'said',
);
(await testActor({ actor: typedByHand })).events.map((event) => event.type === text);
