/**
 * Stateful actors in skill packages: their manifest declaration, and the input and output of one
 * turn. Each turn is one sandbox call. The state goes in and comes out as data, and only the node
 * stores it.
 */

import Type, { type Static } from 'typebox';
import type { Json } from '../errors/outcome.ts';
import { LIMITS } from '../limits.ts';
import { AuthorSchema } from '../validation/author-schema.ts';
import { closed } from '../validation/check.ts';
import type { ConnectionFacts, DisconnectReason } from './connections.ts';

const MESSAGE_TYPES_MAX = 100;

export const ActorModuleSchema = Type.Object(
  {
    messages: Type.Record(
      Type.String({ pattern: '^[a-z][A-Za-z0-9_-]{0,63}$' }),
      Type.Object(
        {
          input: AuthorSchema,
          output: Type.Optional(AuthorSchema),
          readOnly: Type.Optional(
            Type.Boolean({
              description:
                'The handler commits nothing, and fails if it changes anything. Default false.',
            }),
          ),
          description: Type.Optional(Type.String({ maxLength: 500 })),
        },
        closed,
      ),
      {
        ...closed,
        minProperties: 1,
        maxProperties: MESSAGE_TYPES_MAX,
        description: 'The messages that the actor accepts, by type.',
      },
    ),
    state: Type.Optional(AuthorSchema),
    resident: Type.Optional(
      Type.Boolean({
        description:
          'Lets turns reuse a sandbox context, which is faster. Module variables may then survive a turn and be shared between the keys of one tenant. Default false.',
      }),
    ),
    passivateAfterIdleMs: Type.Optional(
      Type.Integer({
        minimum: 1_000,
        maximum: 86_400_000,
        description:
          'The actor is unloaded from memory after this long without a message; default 60,000.',
      }),
    ),
  },
  { ...closed, description: 'Declares a durable actor: its messages and its state.' },
);
/** The `actor` section of a skill manifest. */
export type ActorDeclaration = Static<typeof ActorModuleSchema>;

/** What triggered a turn. */
export type TurnCause =
  | {
      readonly kind: 'message';
      readonly type: string;
      readonly payload: Json;
      /** The caller passed no input. `payload` is then null. */
      readonly isOmitted?: true;
      /** The turn must report whether it has changed the state. */
      readonly isReadOnly?: true;
      readonly identity?: Json;
      /** Set if the call has arrived on a connection. */
      readonly connectionId?: string;
    }
  | {
      readonly kind: 'connection';
      readonly name: 'onConnect' | 'onDisconnect';
      readonly connection: ConnectionFacts;
      readonly reason?: DisconnectReason;
    }
  | {
      readonly kind: 'reminder';
      readonly name: string;
      readonly sequence: number;
      readonly dueAtMs: number;
      readonly payload: Json;
      /** The code that has set it had no handler for it, so it need not wait for one. */
      readonly isOptional?: true;
    };

/** Asks the code for its shape, for a state in the state version `to`, or to adopt a state as its own. None calls a handler. */
export type InspectionCause =
  | { readonly kind: 'describe' }
  | { readonly kind: 'adopt' }
  | { readonly kind: 'convert'; readonly to: number };

const names = Type.Array(Type.String());
const versions = Type.Array(Type.Number());

/** What the code of an actor reports about itself. */
export const ReportedShapeSchema = Type.Object(
  {
    /** It is a result of `defineDurableActor`, and no package with a `skill.json`. */
    isOneFile: Type.Boolean(),
    stateVersion: Type.Integer({ minimum: 1 }),
    /** The state versions that it can migrate to, and those that it can migrate back from. */
    migrations: versions,
    downMigrations: versions,
    /** It converts states by the version of the package that wrote them. */
    hasMigrate: Type.Boolean(),
    reminders: names,
    /** The fields of its initial state. The name of a nested one has dots. */
    fields: names,
  },
  closed,
);

/** What one version of an actor can handle and read. */
export type ActorShape = Static<typeof ReportedShapeSchema> & {
  /** Identifies the code in the records that it has written. */
  readonly writerId: string;
  readonly packageVersion: string;
  readonly methods: readonly string[];
};

/** The input of one turn inside the sandbox. */
export interface TurnInput {
  readonly key: string;
  readonly cause: TurnCause;
  /** The stored state, or null if there is none yet and `initial` must create it. */
  readonly state: Json;
  /** The package version that wrote the state. It is null when the state is. */
  readonly writtenBy: string | null;
  /** The version of the stored state, or null if it was stored without one. */
  readonly stateVersion: number | null;
  /** The package version that is running. */
  readonly version: string;
  /** `writtenBy` is higher than `version`. */
  readonly isWrittenByNewer?: true;
  /**
   * Set if other code has written the state: the fields that the initial states of earlier code had. Any other field of
   * this code's initial state is new, and gets its default. Null if they are unknown, and then no field counts as new.
   */
  readonly knownFields?: readonly string[] | null;
  /** The storage reads at which earlier executions of this turn stopped, each with its answer. */
  readonly reads?: readonly (readonly [request: string, answer: string])[];
  /** The turn may read its storage through host calls. Otherwise it stops at an unanswered read. */
  readonly canRead?: true;
}

const bound = Type.Optional(Type.String());

/**
 * A request to read an actor's storage. A key is answered with `[value]` or `[]`, and a range with
 * `{ entries, isLast }`. `after` is the last key of the previous answer. `lastEvent` is answered with
 * the sequence of the latest event of earlier turns. `connectionsAfter` is the last ID of the previous answer, or null,
 * and is answered like a range.
 */
export const StorageReadSchema = Type.Union([
  Type.Object({ key: Type.String() }, closed),
  Type.Object({ lastEvent: Type.Literal(true) }, closed),
  Type.Object({ connectionsAfter: Type.Union([Type.String(), Type.Null()]) }, closed),
  Type.Object(
    {
      prefix: bound,
      start: bound,
      end: bound,
      after: bound,
      reverse: Type.Boolean(),
      limit: Type.Integer({ minimum: 1 }),
    },
    closed,
  ),
]);
/** A turn's request to read one key or a range of its storage. */
export type StorageRead = Static<typeof StorageReadSchema>;

const json = Type.Unsafe<Json>({});
const messageType = Type.String({ pattern: '^[a-z][A-Za-z0-9_-]{0,63}$' });
const text = Type.String({ maxLength: 300 });
const mismatch = Type.Object({ pointer: text, found: text, expected: text }, closed);

const safeName = Type.String({ pattern: '^[A-Za-z0-9._-]{1,64}$' });
const connectionId = Type.String({ maxLength: 64 });

/**
 * The output of one turn. The skill is untrusted, so any other shape fails with
 * SKILL_OUTPUT_INVALID.
 */
export const TurnOutputSchema = Type.Object(
  {
    reply: Type.Unsafe<Json>({}),
    state: Type.Unsafe<Readonly<Record<string, Json>>>({ type: 'object' }),
    /** The `version` that the actor declares for its state, if any. */
    stateVersion: Type.Optional(Type.Integer({ minimum: 1, maximum: Number.MAX_SAFE_INTEGER })),
    /** The `knownFields` of later turns, if the input had that. */
    fields: Type.Optional(Type.Array(Type.String({ maxLength: 128 }), { maxItems: 256 })),
    /** Set only by a read-only method, whose state the node never stores, and by the turn of a connection. */
    isStateChanged: Type.Optional(Type.Boolean()),
    /** Reminders to set or cancel, in this order. */
    reminders: Type.Array(
      Type.Union([
        Type.Object(
          {
            name: safeName,
            afterMs: Type.Number({ minimum: 0 }),
            payload: Type.Unsafe<Json>({}),
            isOptional: Type.Optional(Type.Literal(true)),
          },
          closed,
        ),
        Type.Object(
          {
            name: safeName,
            everyMs: Type.Number({ minimum: 0 }),
            payload: Type.Unsafe<Json>({}),
            isOptional: Type.Optional(Type.Literal(true)),
          },
          closed,
        ),
        Type.Object({ name: safeName, cancel: Type.Literal(true) }, closed),
      ]),
    ),
    passivate: Type.Boolean(),
    erase: Type.Boolean(),
    /** Changes to the storage. An entry without a value is deleted. */
    writes: Type.Optional(
      Type.Array(
        Type.Object(
          {
            key: Type.String({ minLength: 1, maxLength: LIMITS.actorStorageKeyBytes }),
            value: Type.Optional(json),
          },
          closed,
        ),
      ),
    ),
    events: Type.Optional(Type.Array(Type.Object({ type: safeName, payload: json }, closed))),
    /** Transient events. One without `to` is for all connections but `except`. */
    transient: Type.Optional(
      Type.Array(
        Type.Object(
          {
            type: safeName,
            payload: json,
            to: Type.Optional(connectionId),
            except: Type.Optional(connectionId),
          },
          closed,
        ),
      ),
    ),
    /** Set by the turn that accepts a connection: the transient events that its client may send. */
    clientEvents: Type.Optional(Type.Array(safeName, { maxItems: 100 })),
    /** The connections to close, after those events. */
    closes: Type.Optional(Type.Array(Type.Object({ to: connectionId, closeReason: text }, closed))),
    /** The labels by which the actor is listed, if its code derives any. */
    summary: Type.Optional(
      Type.Record(safeName, Type.String({ maxLength: 255 }), { ...closed, maxProperties: 32 }),
    ),
    /** Durable messages to actors of the same tenant. */
    messages: Type.Optional(
      Type.Array(
        Type.Object(
          {
            kind: Type.String({ pattern: '^[a-z][A-Za-z0-9_-]{0,63}$' }),
            key: Type.String({ minLength: 1, maxLength: LIMITS.stateKeyLength }),
            type: messageType,
            payload: Type.Optional(json),
          },
          closed,
        ),
      ),
    ),
    /** The calls of `ctx.runs`, which `readRunsRequest` validates. */
    runs: Type.Optional(Type.Array(Type.Object({ action: safeName }))),
    /**
     * Why the turn did not finish: it needs these reads, its input is invalid, it produced an invalid value,
     * or this code cannot handle its reminder or read its state. All other fields are then ignored.
     */
    stopped: Type.Optional(
      Type.Object(
        {
          reads: Type.Optional(Type.Array(Type.String())),
          input: Type.Optional(mismatch),
          output: Type.Optional(mismatch),
          hasNoHandler: Type.Optional(Type.Literal(true)),
          isStateTooNew: Type.Optional(Type.Literal(true)),
        },
        closed,
      ),
    ),
  },
  closed,
);
/** The output of one turn of a packaged actor. */
export type TurnOutput = Static<typeof TurnOutputSchema>;
