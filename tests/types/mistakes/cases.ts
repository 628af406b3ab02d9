/**
 * Ordinary mistakes. Each program has one place `«right¦wrong»`. With the first text it must compile, and with the
 * second the compiler must report that line, with a message that contains `says`.
 */
export interface Mistake {
  readonly name: string;
  readonly program: string;
  readonly says: string;
}

export const IMPORTS = `
import { defineDurableActor } from 'skein/actor';
import { testActor, testWorkflow } from 'skein/testing';
import { type TypedContext, typed, workflow } from 'skein/workflow';
import { z } from 'zod';
import { app, bill, cart, events, messages, room, run, ship } from './shop.js';
`;

const mistake = (name: string, program: string, says: string): Mistake => ({ name, program, says });
const declaring = (body: string): string =>
  `workflow('w', async (ctx) => {\n${body}\n}, { ...messages, events });`;
const plain = (body: string): string =>
  `workflow('w', async (ctx, state: { page: number; mode: 'full' | 'delta' }) => {\n${body}\n});`;
const requesting = (capabilities: string): string =>
  `workflow('w', async (ctx) => ctx.runId, {\ncapabilities: ${capabilities},\n});`;
const acting = (body: string, options = ''): string =>
  `defineDurableActor({ kind: 'room', state: () => ({ items: ['tea'], total: 1 }),
    identity: z.object({ user: z.string() }), transientEvents: { typing: typed<{ user: string }>() },
    methods: { count: (state) => state.total, act(state, _, ctx) {\n${body}\n} },
    reminders: { close() {}, expire: (state, fired, ctx) => ctx.erase() },\n${options}\n});`;
const migrating = (last: string): string =>
  acting('', `version: 3, migrations: { 2: (old) => ({ names: old.list }), 3: ${last} },`);
const testing = (options: string): string =>
  `await testWorkflow<typeof cart>('./shop.ts#cart', {\n${options},\n});`;

const SIGNALS = `"approval" | "checkout" | "note"`;
const EVENTS = `"order.lost" | "order.paid"`;
const STRING_FOR_BOOLEAN = "'string' is not assignable to parameter of type 'boolean'";

export const MISTAKES: readonly Mistake[] = [
  // The workflow's side of its messages.
  mistake(
    'a wait for a misspelt signal',
    declaring(`await ctx.signal('«approval¦aproval»');`),
    SIGNALS,
  ),
  mistake(
    'a misspelt field of a signal',
    declaring(`(await ctx.signal('note')).«text¦txet»;`),
    "Property 'txet' does not exist",
  ),
  mistake(
    'a forgotten timeout',
    declaring(`(await ctx.signal('note', { timeout: '1d' }))«?.¦.»text;`),
    "possibly 'undefined'",
  ),
  mistake(
    'a handler for a misspelt name',
    declaring(`ctx.on('«add¦ad»', () => 1);`),
    `"add" | ${SIGNALS}`,
  ),
  mistake(
    'a handler that expects another value',
    declaring(`ctx.on('approval', (value: «boolean¦string») => value);`),
    "'boolean' is not assignable to type 'string'",
  ),
  mistake(
    'an update that returns another result',
    declaring(`ctx.on('add', (item) => item«.length¦»);`),
    "'string' is not assignable to type 'number | Promise<number>'",
  ),
  mistake(
    'a handler for a misspelt query',
    declaring(`ctx.query('«items¦item»', () => []);`),
    `"has" | "items"`,
  ),
  mistake(
    'an async query',
    declaring(`ctx.query('has', «¦async »() => true);`),
    "'Promise<boolean>' is not assignable to type 'boolean'",
  ),
  mistake(
    'a misspelt signal in a helper with an annotated ctx',
    `const approve = (ctx: TypedContext<typeof messages, { mail: (to: string) => void }>) =>
      ctx.signal('«approval¦approved»');
    workflow('w', async (ctx) => approve(ctx), messages);`,
    SIGNALS,
  ),
  mistake(
    'an update that is declared as a bare schema',
    `workflow('w', async () => 1, {\nupdates: { add: «{ input: z.string() }¦z.string()» },\n});`,
    'RequestSchemas',
  ),

  mistake(
    'a misspelt signal in a workflow whose input has default values',
    `workflow('w', async (ctx, { page = 1 }) => [page, await ctx.signal('«approval¦approved»')], messages);`,
    SIGNALS,
  ),

  // The application's side.
  mistake('a misspelt signal for a run', `await run.signal('«approval¦approve»', true);`, SIGNALS),
  mistake(
    'a signal with another value',
    `await run.signal('approval', «true¦'yes'»);`,
    STRING_FOR_BOOLEAN,
  ),
  mistake(
    'a signal without its value',
    `await app.run<'cart'>('id').signal('approval'«, true¦»);`,
    'Expected 2-3 arguments, but got 1',
  ),
  mistake(
    'an update that is sent as a signal',
    `await run.«update¦signal»('add', 'tea');`,
    SIGNALS,
  ),
  mistake(
    'an update with another input',
    `await run.update('add', «'tea'¦7»);`,
    "'number' is not assignable to parameter of type 'string'",
  ),
  mistake(
    'the reply of an update taken for another type',
    `const count: «number¦string» = await run.update('add', 'tea');`,
    "'number' is not assignable to type 'string'",
  ),
  mistake('a misspelt query', `await run.query('«items¦itmes»');`, `"has" | "items"`),
  mistake(
    'the answer of a query taken for another type',
    `(await run.query('items')).«length¦size»;`,
    "Property 'size' does not exist on type 'string[]'",
  ),
  mistake(
    'a start with a misspelt signal',
    `await app.start('cart', { customer: 'ada' }, { key: 'ada', signal: { name: '«checkout¦checkOut»' } });`,
    SIGNALS,
  ),

  // Events.
  mistake(
    'a wait for a misspelt event',
    declaring(`await ctx.waitForEvent('order.«paid¦payed»');`),
    EVENTS,
  ),
  mistake(
    'a match with a misspelt path',
    declaring(`await ctx.waitForEvent('order.paid', { match: { 'order.«id¦ID»': '7' } });`),
    "'order.ID'' does not exist",
  ),
  mistake(
    'a match with a value of another type',
    declaring(`await ctx.waitForEvent('order.paid', { match: { 'order.id': «'7'¦7» } });`),
    "'number' is not assignable to type 'string'",
  ),
  mistake(
    'a forgotten timeout of an event',
    declaring(`(await ctx.waitForEvent('order.paid', { timeout: '1d' }))«?.¦.»cents;`),
    "possibly 'undefined'",
  ),
  mistake(
    'a misspelt event of a workflow',
    declaring(`await ctx.runs.publish('order.«lost¦lots»', { reason: 'rain' });`),
    EVENTS,
  ),
  mistake(
    'an event that lacks a field',
    declaring(`await ctx.runs.publish('order.paid', { order: { id: '7' }«, cents: 1¦» });`),
    "Property 'cents' is missing",
  ),
  mistake(
    'a misspelt event of the application',
    `await app.publish('order.«lost¦lots»', { reason: 'rain' });`,
    EVENTS,
  ),
  mistake(
    'an event with another payload',
    `await app.publish('order.lost', { reason: «'rain'¦7» });`,
    "'number' is not assignable to type 'string'",
  ),
  mistake(
    'a subscription to a misspelt event',
    `workflow('w', async () => 1, {\nevents, on: ['order.«paid¦payed»'],\n});`,
    EVENTS,
  ),
  mistake(
    'a subscription to an event whose payload is not the input',
    `workflow('w', async (ctx, lost: { reason: string }) => ctx.emit(lost), {\nevents, on: ['order.«lost¦paid»'],\n});`,
    "an event whose payload is this workflow's input",
  ),

  // Other runs.
  mistake(
    'a child with another input',
    plain(`await ctx.child(ship, { id: «'7'¦7», lines: [] });`),
    "'number' is not assignable to type 'string'",
  ),
  mistake(
    'a child without its input',
    plain(`await ctx.child(ship«, { id: '7', lines: [] }¦»);`),
    'Expected 2-3 arguments, but got 1',
  ),
  mistake(
    'the result of a child taken for another type',
    plain(`(await ctx.child(cart, { customer: 'ada' })).«items¦lines»;`),
    "Property 'lines' does not exist",
  ),
  mistake(
    'a misspelt signal for a child',
    plain(`await ctx.runs.signal(ctx.child(cart, { customer: 'ada' }), '«checkout¦close»');`),
    SIGNALS,
  ),
  mistake(
    'a start without its input',
    plain(`await ctx.runs.start(ship«, { id: '7', lines: [] }¦»);`),
    'Expected 2-3 arguments, but got 1',
  ),
  mistake(
    'a start that lacks a field',
    plain(`await ctx.runs.start(ship, { id: '7'«, lines: []¦» });`),
    "Property 'lines' is missing",
  ),
  mistake(
    'another value for the run of a key',
    plain(`await ctx.runs.signal({ workflow: cart, key: 'ada' }, 'approval', «true¦'yes'»);`),
    STRING_FOR_BOOLEAN,
  ),
  mistake(
    'a continuation with another input',
    plain(`return ctx.continueAsNew({ ...state, page: «2¦'2'» });`),
    "'string' is not assignable to type 'number'",
  ),
  mistake(
    'a continuation with a misspelt value',
    plain(`return ctx.continueAsNew({ page: 1, mode: '«delta¦detla»' });`),
    `"delta" | "full"`,
  ),
  mistake(
    'a continuation whose function leaves out a field',
    plain(`return ctx.continueAsNew(() => ({ page: 2«, mode: state.mode¦» }));`),
    "Property 'mode' is missing",
  ),

  // Capabilities.
  mistake(
    'http without its hosts',
    requesting(`{ http: «{ hosts: ['example.com'] }¦true» }`),
    'hosts: readonly string[]',
  ),
  mistake(
    'a misspelt field of a capability',
    requesting(`{ llm: { models: ['small'], «maxTokens¦maxToken»: 9 } }`),
    "Did you mean to write 'maxTokens'?",
  ),
  mistake(
    'one kind instead of a list',
    requesting(`{ actor: { kinds: «['room']¦'room'» } }`),
    "'string' is not assignable to type 'readonly string[]'",
  ),
  mistake(
    'an unknown HTTP method',
    requesting(`{ http: { hosts: [], methods: ['«POST¦post»'] } }`),
    `Did you mean '"POST"'?`,
  ),
  mistake(
    'an unknown capability',
    requesting(`{ «kv¦storage»: true }`),
    "'storage' does not exist in type 'Capabilities'",
  ),

  // Actors.
  mistake(
    'a misspelt read-only method',
    acting('', `readOnly: ['act', '«count¦cuont»'],`),
    `"act" | "count"`,
  ),
  mistake(
    'a misspelt reminder',
    acting(`ctx.remind('«close.1¦clsoe.1»', { afterMs: 100 });`),
    `"close" | "expire"`,
  ),
  mistake(
    'a misspelt reminder in a reminder',
    `defineDurableActor({ kind: 'a', methods: { go() {} }, reminders: { tick: (_, __, ctx) => ctx.remind('«tick¦tock»', { afterMs: 100 }) } });`,
    '"tick" | `tick.${string}`',
  ),
  mistake(
    'a reminder without any handler',
    `defineDurableActor({ kind: 'a', «reminders: { close() {} },¦» methods: { go: (_, __, ctx) => ctx.remind('close', { afterMs: 100 }) } });`,
    'a name that has a handler in reminders',
  ),
  mistake(
    'a migration that leaves out a field',
    migrating(`(old) => ({ items: old.names«, total: 0¦» })`),
    "Property 'total' is missing",
  ),
  mistake(
    'a migration to a field of another type',
    migrating(`async (old) => ({ items: old.names, total: «0¦'0'» })`),
    "'string' is not assignable to type 'number'",
  ),
  mistake(
    'a misspelt capability of an actor',
    acting('', `capabilities: { actor: { «kinds¦kind»: ['bank'] } },`),
    "Did you mean to write 'kinds'?",
  ),
  mistake(
    'an actor that starts a run with another input',
    acting(`ctx.runs.start(ship, { id: «ctx.key¦state.total», lines: [] });`),
    "'number' is not assignable to type 'string'",
  ),
  mistake(
    'an actor that starts a run without its input',
    acting(`ctx.runs.start(cart«, { customer: ctx.key }¦»);`),
    'Expected 2-3 arguments, but got 1',
  ),
  mistake(
    'an actor that sends a misspelt signal',
    acting(`ctx.runs.signal({ workflow: cart, key: ctx.key }, '«checkout¦check-out»');`),
    SIGNALS,
  ),
  mistake(
    'a misspelt field of an identity',
    acting(`return ctx.identity?.«user¦name»;`),
    "Property 'name' does not exist",
  ),
  mistake(
    'an identity that may be absent',
    acting(`return ctx.identity«?.¦.»user;`),
    "'ctx.identity' is possibly 'undefined'",
  ),
  mistake(
    'a misspelt transient event',
    acting(`ctx.connections.broadcast('«typing¦typed»', { user: 'ada' });`),
    `parameter of type '"typing"'`,
  ),
  mistake(
    'a transient event with another payload',
    acting(`ctx.connections.send('id', 'typing', { user: «'ada'¦7» });`),
    "'number' is not assignable to type 'string'",
  ),
  mistake(
    'a misspelt field of a connection',
    acting('', `onConnect: (state, { identity }) => state.items.push(identity.«user¦id»),`),
    "Property 'id' does not exist",
  ),
  mistake(
    'a client that sends an event which only the actor may send',
    `app.actor<typeof room>('room', 'a').connect().broadcast('«typing¦welcome»', 'ada');`,
    `parameter of type '"typing"'`,
  ),
  mistake(
    'a misspelt name in clientEvents',
    acting('', `clientEvents: ['«typing¦typed»'],`),
    `type '"typing"'`,
  ),
  mistake(
    'a token with another identity',
    `await app.actor<typeof room>('room', 'a').createToken({ identity: { user: «'ada'¦7» } });`,
    "'number' is not assignable to type 'string'",
  ),

  // The test kit.
  mistake(
    'a misspelt field of a tested event',
    `(await testActor({ actor: room })).events.map((event) => event.type === 'said' && event.payload.«text¦txet»);`,
    "Property 'txet' does not exist",
  ),
  mistake(
    'a test with another input',
    testing(`input: { customer: «'ada'¦7» }`),
    "'number' is not assignable to type 'string'",
  ),
  mistake(
    'a test with a misspelt signal',
    testing(`signals: { «checkout¦chekout»: null }`),
    "Did you mean to write 'checkout'?",
  ),
  mistake(
    'a test that sends another value',
    testing(`during: (run) => run.signal('approval', «true¦'yes'»)`),
    STRING_FOR_BOOLEAN,
  ),
  mistake(
    'a misspelt field of a tested result',
    `(await testWorkflow<typeof cart>('./shop.ts#cart')).value?.«items¦item»;`,
    "Property 'item' does not exist",
  ),
];

const PLACE = /«([^¦]*)¦([^»]*)»/;

/** The two forms of a program, and the line of their difference, counted from 1. */
export function formsOf({ program }: Mistake): { right: string; wrong: string; line: number } {
  const source = IMPORTS + program;
  const line = source.slice(0, source.search(PLACE)).split('\n').length;
  return { right: source.replace(PLACE, '$1'), wrong: source.replace(PLACE, '$2'), line };
}
