/**
 * Runs a durable actor turn by turn in the test's own process, without a sandbox. A
 * node's schemas, limits and rules apply. What it stores is kept in memory, and time moves
 * only when the test advances it.
 */

import {
  answerReads,
  causeOf,
  checkMessages,
  checkMethod,
  checkReadOnly,
  createsActor,
  failureOfStopped,
  failureOfUnfit,
  isReadOnly,
  markedCause,
  packArguments,
  readActorMessage,
  readTurnOutput,
  runRequestsIn,
} from '../../actors/index.ts';
import {
  earliest,
  type Reminder,
  snapshotActorState,
  withoutFired,
  withReminder,
} from '../../cluster/index.ts';
import {
  type ActorClient,
  type ActorConnection,
  type AnyDurableActor,
  defineDurableActor,
  type EventOf,
  type IdentityOf,
  type TransientEventOf,
} from '../../contracts/authoring/actor/index.ts';
import {
  ACTOR_ERASED,
  type ActorEvent,
  assertKnownOptions,
  connectionEnded,
  DEFAULT_TENANT,
  type DisconnectReason,
  failure,
  type Json,
  type KeyValue,
  knownOptions,
  optionsOfSchema,
  packValue,
  type Result,
  type SkillManifest,
  success,
  type TurnCause,
  type TurnInput,
  type TurnOutput,
  unpackValue,
  valueIn,
} from '../../contracts/index.ts';
import { GrantSchema, grantsFrom } from '../../contracts/schemas.ts';
import { compileActorTurn, effectiveGrants, keyValueSpace } from '../../sandbox/index.ts';
import { manifestOfActor } from '../../skills/index.ts';
import { requireArgument } from './expectation.ts';
import { FAKE_OPTIONS, keyValueOf } from './fake-effects.ts';
import { loadModule } from './load-handler.ts';
import {
  type MemoryConnection,
  MemoryConnections,
  type ReceivedEvent,
} from './memory-connections.ts';
import { MemoryStorage } from './memory-storage.ts';
import type { PublishedEvents } from './published-events.ts';
import type { SkillHandler } from './skill-host.ts';
import { runSkill, type SkillRun } from './skill-run.ts';
import { manifestOf, type SkillTest, START_WALL_MS } from './test-skill.ts';

/** Options of `testActor`. */
export interface ActorTestOptions extends Pick<SkillTest, 'grants' | 'fakes' | 'seed'> {
  /** A result of `defineDurableActor`, or a package's `actor` export or its TypeScript or JavaScript source text. */
  readonly actor: object | string;
  /** The contents of `skill.json`, with an `actor` section. A result of `defineDurableActor` needs none. */
  readonly manifest?: object;
  /** Entries that are in the actor's storage at the start. */
  readonly storage?: Readonly<Record<string, Json>>;
  /** The actor's key. Default: `key`. */
  readonly key?: string;
  /**
   * Previously persisted state, the package version that wrote it and its state version, for
   * testing `migrations` and `migrate`.
   */
  readonly kept?: {
    readonly state: Json;
    /** Default: the version of the actor under test. */
    readonly version?: string;
    readonly stateVersion?: number;
    /** The fields of the earlier code's initial state. With them, a field that is new gets its default, as after a deploy. */
    readonly fields?: readonly string[];
  };
  /** The start time in Unix epoch milliseconds. Default: 2026-01-01. */
  readonly startWallMs?: number;
}

/**
 * The outcome of one actor turn; `result` is the reply. A failed turn changes no state, but its
 * external effects remain.
 */
export type ActorTurn = Pick<SkillRun, 'result' | 'calls' | 'lines' | 'thrown'>;

/** A turn that a reminder caused, with the reminder's name and firing number. */
export interface FiredTurn extends ActorTurn {
  readonly name: string;
  readonly sequence: number;
}

/** A durable message that an actor under test has sent. */
export interface SentMessage {
  readonly kind: string;
  readonly key: string;
  readonly type: string;
  readonly payload: Json;
}

const ACTOR_OPTIONS = knownOptions<ActorTestOptions>({
  actor: true,
  manifest: true,
  storage: true,
  key: true,
  kept: true,
  startWallMs: true,
  grants: optionsOfSchema(GrantSchema),
  fakes: FAKE_OPTIONS,
  seed: true,
});

type TestCaller = TestCallOptions & { readonly connectionId?: string };

const TURNS_MAX = 10_000;
/** A node's initial backoff before it retries a failed reminder. */
const RETRY_MS = 1_000;

/**
 * Creates a durable actor for a test, in this process and without a sandbox. A node's schemas and
 * limits apply.
 * @throws SkeinException with MANIFEST_INVALID or ARGUMENT_INVALID.
 * @example
 * const lobby = await testActor({ actor: room });
 * const count = await lobby.call.say({ text: 'hi' });
 * const fired = await lobby.advance(60_000); // Fires the reminders that are due.
 * console.log(count, fired.length, lobby.state);
 */
export function testActor<Actor extends AnyDurableActor>(
  options: ActorTestOptions & { readonly actor: Actor },
): Promise<DurableActorTest<Actor>>;
/** Creates the actor of a package with a manifest for a test. */
export function testActor(options: ActorTestOptions): Promise<ActorTest>;
export async function testActor(options: ActorTestOptions): Promise<ActorTest> {
  assertKnownOptions('testActor', ACTOR_OPTIONS, options);
  const manifest = options.manifest ? manifestOf(options.manifest) : derivedManifest(options.actor);
  const isActor = manifest.actor !== undefined;
  requireArgument(isActor, 'manifest', {
    found: 'no `actor`',
    expected: 'an `actor` section that declares its messages',
  });
  const { fakes: { kv } = {}, startWallMs = START_WALL_MS } = options;
  const wallMs = (): number => test?.nowMs ?? startWallMs;
  let test: ActorTest | undefined;
  const space = keyValueSpace(DEFAULT_TENANT, manifest.name);
  const store = await keyValueOf(kv, space, { wallMs });
  test = new ActorTest(options, manifest, store);
  const opened = test;
  return Object.assign(opened, {
    call: callsOf(manifest, (type, input, options) => opened.ask(type, input, options)),
    connect: (identity?: unknown) => opened.openConnection(identity),
  });
}

function derivedManifest(actor: ActorTestOptions['actor']): SkillManifest {
  requireArgument(Object.hasOwn(Object(actor), 'methods'), 'manifest', {
    found: 'none',
    expected: 'the contents of skill.json, unless `actor` is a result of defineDurableActor',
  });
  return valueIn(manifestOfActor(defineDurableActor(actor as never) as AnyDurableActor));
}

/** The options of a call in a test. */
export interface TestCallOptions<Identity = unknown> {
  /** Becomes `ctx.identity`. */
  readonly identity?: Identity;
}

const CALL_OPTIONS = knownOptions<TestCallOptions>({ identity: true });

type Ask = (type: string, input?: Json, options?: TestCallOptions) => Promise<ActorTurn>;

const callsOf = ({ actor }: SkillManifest, ask: Ask): object =>
  Object.fromEntries(
    Object.keys(actor?.messages ?? {}).map((type) => [
      type,
      async (input?: Json, options?: TestCallOptions) =>
        valueIn((await ask(type, input, options)).result),
    ]),
  );

/** The connection of a client to an actor under test. */
export interface TestConnection<Actor extends AnyDurableActor = AnyDurableActor> {
  readonly id: string;
  /** The actor's methods. A failed turn rejects with its error. */
  readonly call: ActorClient<Actor, never>['call'];
  /** Sends one of the actor's `clientEvents` to its other connections. */
  readonly broadcast: ActorConnection<Actor>['broadcast'];
  /** The events and the transient events that have reached this connection, in order and without their times. */
  readonly received: readonly (EventOf<Actor> | TransientEventOf<Actor> extends infer Event
    ? Event extends unknown
      ? Omit<Event, 'atMs'>
      : never
    : never)[];
  /** The reason with which the actor has closed it, if it has. */
  readonly closeReason: string | undefined;
  /** Ends the connection, by default as a client that leaves. It rejects with the error of `onDisconnect`. */
  readonly close: (reason?: 'left' | 'lost') => Promise<void>;
}

/** A one-file actor under test, with the types of its definition. */
export type DurableActorTest<Actor extends AnyDurableActor> = PublishedEvents<Actor> &
  ActorTest & {
    /** The actor's methods, as a client has them. A failed turn rejects with its error. */
    readonly call: ActorClient<Actor, TestCallOptions<IdentityOf<Actor>>>['call'];
    /** Connects a client. It rejects with the error of `onConnect`. */
    readonly connect: (identity?: IdentityOf<Actor>) => Promise<TestConnection<Actor>>;
    /** A copy of the state, or null if none is stored. */
    readonly state: ReturnType<NonNullable<Actor['state']>> | null;
  };

/** An actor under test. Create one with `testActor`. */
export class ActorTest {
  readonly #guardMemos = new Map<string, Json>();
  readonly #options: ActorTestOptions;
  readonly #manifest: SkillManifest;
  readonly #store: KeyValue;
  readonly #key: string;
  #state: Json;
  #version: string | null;
  #stateVersion: number | null;
  #knownFields: readonly string[] | undefined;
  #reminders: readonly Reminder[] = [];
  #storage: MemoryStorage;
  readonly #events: ActorEvent[] = [];
  readonly #connections = new MemoryConnections();
  #summary: Readonly<Record<string, string>> | undefined;
  readonly #runRequests: Json[] = [];
  readonly #sent: SentMessage[] = [];
  #nowMs: number;
  #turns = 0;
  #kv: Readonly<Record<string, Json>> = {};
  #wantsPassivation = false;

  /** @internal */
  constructor(options: ActorTestOptions, manifest: SkillManifest, store: KeyValue) {
    const { kept, key = 'key' } = options;
    this.#options = options;
    this.#manifest = manifest;
    this.#store = store;
    this.#key = key;
    this.#state = packValue(kept?.state ?? null) as Json;
    this.#storage = new MemoryStorage(
      Object.entries(options.storage ?? {}).map(([name, value]) => [
        name,
        structuredClone(packValue(value)) as Json,
      ]),
    );
    this.#version = kept ? (kept.version ?? manifest.version) : null;
    this.#stateVersion = kept?.stateVersion ?? null;
    this.#knownFields = kept?.fields;
    this.#nowMs = options.startWallMs ?? START_WALL_MS;
  }

  /**
   * A copy of the actor's state. It is null before the first successful turn and after `ctx.erase`.
   */
  get state(): Json {
    return unpackValue(structuredClone(this.#state)) as Json;
  }

  /** The labels that the actor's `summary` has derived from its stored state. */
  get summary(): Readonly<Record<string, string>> | undefined {
    return this.#summary;
  }

  /** A copy of the actor's storage. */
  get storage(): Readonly<Record<string, Json>> {
    const entries = structuredClone(this.#storage.entries);
    return Object.fromEntries(entries.map(([name, value]) => [name, unpackValue(value) as Json]));
  }

  /** The events that successful turns have published, in order. */
  get events(): readonly ActorEvent[] {
    return [...this.#events];
  }

  /** The durable messages that successful turns have sent, in order. They are not delivered. */
  get sent(): readonly SentMessage[] {
    return [...this.#sent];
  }

  /** The calls of `ctx.runs` in successful turns, such as `{ action: 'cancel', run }`. They are not delivered. */
  get runRequests(): readonly Json[] {
    return [...this.#runRequests];
  }

  get reminders(): readonly Reminder[] {
    return this.#reminders;
  }

  /** Whether the last turn requested passivation. */
  get wantsPassivation(): boolean {
    return this.#wantsPassivation;
  }

  /** The contents of the key-value store after the last turn, up to 1,000 keys. */
  get kv(): Readonly<Record<string, Json>> {
    return this.#kv;
  }

  /** The current virtual time in Unix epoch milliseconds. */
  get nowMs(): number {
    return this.#nowMs;
  }

  /**
   * Sends a message and runs its turn. `result` carries any failure: a skill error,
   * ARGUMENT_INVALID for a payload that is not JSON, MESSAGE_UNHANDLED or VIRTUAL_STATE_INVALID.
   */
  async ask(type: string, payload?: Json, options: TestCallOptions = {}): Promise<ActorTurn> {
    assertKnownOptions(type, CALL_OPTIONS, options);
    return this.#ask(type, payload, options);
  }

  /** @internal Implements `connect`. */
  async openConnection(given: unknown): Promise<object> {
    const { identity } = valueIn(this.#read('onConnect', undefined, { identity: given }));
    const facts = this.#connections.next(identity, this.#nowMs);
    const cause = { kind: 'connection', name: 'onConnect', connection: facts } as const;
    valueIn((await this.#execute(cause, this.#reminders)).result);
    const connection =
      this.#connections.get(facts.id) ??
      valueIn<never>(connectionEnded(`${this.#manifest.name}/${this.#key}`, ACTOR_ERASED));
    await this.#endClosed();
    const ask: Ask = async (type, payload) => {
      if (!this.#connections.get(facts.id)) {
        const reason = connection.closeReason ?? 'the client has closed it';
        valueIn(connectionEnded(`${this.#manifest.name}/${this.#key}`, reason));
      }
      return this.#ask(type, payload, { identity: given, connectionId: facts.id });
    };
    return {
      id: facts.id,
      call: callsOf(this.#manifest, ask),
      broadcast: (type: string, payload: unknown) => {
        const problem = { found: type, expected: "one of the actor's clientEvents" };
        requireArgument(connection.clientEvents.includes(type), 'broadcast', problem);
        this.#connections.relay(connection, type, payload);
      },
      get received(): readonly ReceivedEvent[] {
        return [...connection.received];
      },
      get closeReason(): string | undefined {
        return connection.closeReason;
      },
      close: (reason: DisconnectReason = 'left') => this.#disconnect(connection, reason),
    };
  }

  #read(type: string, payload: unknown, caller: TestCaller): ReturnType<typeof readActorMessage> {
    const values = packArguments({ payload, identity: caller.identity });
    const message = { skill: this.#manifest.name, key: this.#key, type, ...caller };
    return values.ok ? readActorMessage({ ...message, ...values.value }) : values;
  }

  async #ask(type: string, payload: unknown, caller: TestCaller): Promise<ActorTurn> {
    const result =
      checkMethod(this.#manifest, this.#key, type) ?? this.#read(type, payload, caller);
    if (!result.ok) return { result, calls: [], lines: [], thrown: undefined };
    const { opening: _, ...message } = result.value;
    return this.#turn(causeOf(message), this.#reminders);
  }

  /** @throws SkeinException with the error of `onDisconnect`, which a node would retry. */
  async #disconnect(connection: MemoryConnection, reason: DisconnectReason): Promise<void> {
    if (!this.#connections.delete(connection)) return;
    const cause = {
      kind: 'connection',
      name: 'onDisconnect',
      connection: connection.facts,
      reason,
    } as const;
    valueIn((await this.#turn(cause, this.#reminders)).result);
  }

  async #endClosed(): Promise<void> {
    const closed = this.#connections.closed();
    if (closed) await this.#disconnect(closed, 'closed');
  }

  /**
   * Advances time and fires the reminders that become due, in order. A failed reminder is retried
   * after one second.
   * @throws SkeinException with ARGUMENT_INVALID if `ms` is negative or would fire more than 10,000
   * reminders.
   */
  async advance(ms: number): Promise<readonly FiredTurn[]> {
    requireArgument(ms >= 0, 'ms', { found: String(ms), expected: 'a duration of 0 ms or more' });
    const untilMs = this.#nowMs + ms;
    const fired: FiredTurn[] = [];
    for (;;) {
      const due = earliest(this.#reminders);
      if (!due || due.dueAtMs > untilMs) break;
      const facts = { found: `${TURNS_MAX} reminders fired`, expected: 'a shorter duration' };
      requireArgument(fired.length < TURNS_MAX, 'ms', facts);
      this.#nowMs = Math.max(this.#nowMs, due.dueAtMs);
      fired.push(await this.#fire(due));
    }
    this.#nowMs = untilMs;
    return fired;
  }

  async #fire(due: Reminder): Promise<FiredTurn> {
    const { name, sequence, dueAtMs, payload = null, isOptional } = due;
    const cause = {
      kind: 'reminder',
      name,
      sequence,
      dueAtMs,
      payload,
      ...(isOptional && { isOptional }),
    } as const;
    const turn = await this.#turn(cause, withoutFired(this.#reminders, due, this.#nowMs));
    if (!turn.result.ok) {
      const again = { ...due, dueAtMs: this.#nowMs + RETRY_MS };
      this.#reminders = this.#reminders.map((each) => (each === due ? again : each));
    }
    return { ...turn, name, sequence };
  }

  /** Executes a turn, and then `onDisconnect` for the connections that it has closed. */
  async #turn(cause: TurnCause, reminders: readonly Reminder[]): Promise<ActorTurn> {
    const turn = await this.#execute(cause, reminders);
    await this.#endClosed();
    return turn;
  }

  async #execute(cause: TurnCause, reminders: readonly Reminder[]): Promise<ActorTurn> {
    const { grants, fakes = {}, seed = 'skein' } = this.#options;
    const manifest = this.#manifest;
    const input: TurnInput = {
      key: this.#key,
      cause: markedCause(manifest, cause),
      version: manifest.version,
      state: structuredClone(this.#state),
      writtenBy: this.#version,
      stateVersion: this.#stateVersion,
      ...(this.#knownFields && { knownFields: this.#knownFields }),
      canRead: true,
    };
    const { result, calls, lines, thrown, kv } = await runSkill({
      skill: (given, ctx) => this.#handle(given, ctx),
      manifest,
      input: input as unknown as Json,
      entry: {
        kind: 'actor',
        ...(cause.kind === 'message' ? { message: cause.type } : {}),
      },
      grants: effectiveGrants(manifest.capabilities, grantsFrom(grants)),
      fakes: { ...fakes, kv: this.#store },
      guardMemos: this.#guardMemos,
      seed: `${seed}/${this.#turns++}`,
      startWallMs: this.#nowMs,
    });
    this.#kv = kv;
    const output = result.ok ? readTurnOutput(manifest.name, result.value) : result;
    const kept = output.ok ? this.#commit(output.value, cause, reminders) : output;
    return { result: kept, calls, lines, thrown };
  }

  /** Source text is loaded afresh for each turn, which a resident actor must also tolerate. */
  readonly #handle: SkillHandler = async (input, ctx) => {
    const { actor: given } = this.#options;
    const module =
      typeof given === 'string'
        ? await loadModule(given, this.#manifest.name)
        : success({ actor: given });
    if (!module.ok) throw new Error(module.error.message);
    const turn = turnOf(module.value.actor);
    if (!turn) throw new Error('the module has no export `actor` with `receive`');
    const readable = this.#storage.readable(this.#events.length, (afterId) =>
      this.#connections.list(afterId),
    );
    return turn(input, ctx, async (requests) => valueIn(answerReads(readable, requests)));
  };

  /** A message to another kind needs the `actor` capability. */
  #checkGrants({ messages = [] }: TurnOutput): Result<never> | undefined {
    const { name, capabilities } = this.#manifest;
    const { actor } = effectiveGrants(capabilities, grantsFrom(this.#options.grants));
    const denied = messages.find(({ kind }) => kind !== name && !actor?.kinds.includes(kind));
    if (!denied) return undefined;
    const isAsked = Object(capabilities?.actor).kinds?.includes(denied.kind);
    const wanted = `{ actor: { kinds: ['${denied.kind}'] } }`;
    const reason = isAsked
      ? `the test must grant it: testActor({ grants: ${wanted} })`
      : `the actor must request it with capabilities: ${wanted}`;
    return failure('CAPABILITY_DENIED', { capability: 'actor', reason });
  }

  /** Commits everything that the turn has changed, or nothing. */
  #commit(output: TurnOutput, cause: TurnCause, before: readonly Reminder[]): Result<Json> {
    const refused =
      failureOfUnfit(this.#key, this.#manifest, output, cause) ??
      failureOfStopped(this.#manifest.name, output, cause) ??
      checkReadOnly(this.#manifest, cause, output) ??
      checkMessages(this.#manifest, output) ??
      this.#checkGrants(output);
    if (refused) return refused;
    const reply = success(unpackValue(output.reply) as Json);
    if (isReadOnly(this.#manifest, cause)) {
      this.#connections.deliver([], output);
      return reply;
    }
    const requests = runRequestsIn(output);
    if (!requests.ok) return requests;
    const storage = this.#storage.after(output);
    if (!storage.ok) return storage;
    let reminders = before;
    for (const wanted of output.reminders) {
      if ('cancel' in wanted) {
        reminders = reminders.filter(({ name }) => name !== wanted.name);
        continue;
      }
      const { name, payload, isOptional } = wanted;
      const time = 'afterMs' in wanted ? { afterMs: wanted.afterMs } : { everyMs: wanted.everyMs };
      const set = withReminder(reminders, { name, time, payload, isOptional }, this.#nowMs);
      if (!set.ok) return set;
      reminders = set.value;
    }
    const { version } = this.#manifest;
    const { state: data, stateVersion } = output;
    const stored = { data, version, ...(stateVersion === undefined ? {} : { stateVersion }) };
    const image = snapshotActorState(this.#address, stored);
    if (!image.ok) return image;
    this.#storage = output.erase ? new MemoryStorage() : storage.value;
    const events = (output.events ?? []).map(({ type, payload }, at) => ({
      sequence: this.#events.length + 1 + at,
      type,
      payload: unpackValue(payload) as Json,
      atMs: this.#nowMs,
    }));
    this.#events.push(...events);
    if (cause.kind === 'connection' && cause.name === 'onConnect')
      this.#connections.add(
        { ...cause.connection, identity: output.reply ?? undefined },
        output.clientEvents,
      );
    this.#connections.deliver(events, output);
    if (output.erase) this.#connections.erase();
    for (const { payload = null, ...to } of output.messages ?? [])
      this.#sent.push({ ...to, payload: unpackValue(payload) as Json });
    this.#runRequests.push(...(output.runs ?? []));
    this.#wantsPassivation = output.passivate;
    this.#reminders = output.erase ? [] : reminders;
    if (this.#state === null && !createsActor(output, cause)) return reply;
    this.#summary = output.summary;
    this.#state = output.erase ? null : (output.state as Json);
    this.#version = output.erase ? null : version;
    this.#stateVersion = output.erase ? null : (stateVersion ?? null);
    this.#knownFields = undefined;
    return reply;
  }

  get #address(): string {
    return `skein://${this.#manifest.name}/${DEFAULT_TENANT}/${this.#key}`;
  }
}

/** The same wrapper that the sandbox puts around an actor module. */
const turnOf = compileActorTurn();
