/** The inputs, replies and events of a durable actor, which follow from its definition. */

import type { StandardSchema } from '../standard-schema.ts';
import type { Argument, TypeIn } from './schemas.ts';

type WithSchemas = {
  readonly input?: unknown;
  readonly events?: unknown;
  readonly transientEvents?: unknown;
  readonly methods: object;
};
type SchemasOf<
  Actor,
  Field extends 'input' | 'events' | 'transientEvents',
> = Actor extends WithSchemas ? NonNullable<Actor[Field]> : never;
type HandlerOf<Actor, Name> = Actor extends { readonly methods: infer Methods }
  ? Methods[Name & keyof Methods]
  : never;

/** The input that a caller passes to a method. It is `never` if the method takes none. */
export type InputOf<Actor, Name> = Name extends keyof SchemasOf<Actor, 'input'>
  ? TypeIn<SchemasOf<Actor, 'input'>[Name], 'input'>
  : HandlerOf<Actor, Name> extends (state: never, ...rest: infer Rest) => unknown
    ? Rest extends []
      ? never
      : Rest[0]
    : never;

/** The reply of a method. A method that returns nothing replies with null. */
export type ReplyOf<Actor, Name> =
  HandlerOf<Actor, Name> extends (...all: never[]) => infer Reply ? OrNull<Awaited<Reply>> : never;
type OrNull<T> = T extends void ? null : T;

/** An event of an actor. Checking `type` narrows `payload`. */
export type EventOf<Actor> = {
  [Type in keyof SchemasOf<Actor, 'events'> & string]: {
    /** Counts the actor's events from 1, without gaps. */
    readonly sequence: number;
    readonly type: Type;
    readonly payload: OrNull<TypeIn<SchemasOf<Actor, 'events'>[Type], 'output'>>;
    /** When it was published, in milliseconds since the Unix epoch. */
    readonly atMs: number;
  };
}[keyof SchemasOf<Actor, 'events'> & string];

/** An event that reaches only the connections of an actor. It is not stored, and so has no sequence. */
export type TransientEventOf<Actor> = {
  [Type in keyof SchemasOf<Actor, 'transientEvents'> & string]: {
    readonly sequence?: undefined;
    readonly type: Type;
    readonly payload: OrNull<TypeIn<SchemasOf<Actor, 'transientEvents'>[Type], 'output'>>;
    /** The ID of the connection whose client has sent it, unless the actor has. Nothing has then validated the payload. */
    readonly from?: string;
    /** When it was sent, in milliseconds since the Unix epoch. */
    readonly atMs: number;
  };
}[keyof SchemasOf<Actor, 'transientEvents'> & string];

type ClientEventOf<Actor> = Actor extends { readonly clientEvents?: readonly (infer Name)[] }
  ? Name & keyof SchemasOf<Actor, 'transientEvents'> & string
  : never;

/** Sends one of an actor's `clientEvents`. */
export type Broadcast<Actor> = <Type extends ClientEventOf<Actor>>(
  type: Type,
  ...payload: Argument<TypeIn<SchemasOf<Actor, 'transientEvents'>[Type], 'input'>>
) => void;

/** The identity of an actor's callers. It is `unknown` if the actor declares none. */
export type IdentityOf<Actor> = Actor extends {
  readonly identity?: StandardSchema<unknown, infer Identity>;
}
  ? Identity
  : unknown;
