/** What a workflow declares about its messages, and the names and values that follow from that. */
import type { Untyped } from './workflow/calls.ts';

/** A Standard Schema of any type. It has no `types`, from which the compiler would infer the type of a bare `typed()`. */
export interface AnySchema {
  /** The standard's interface, which the schema library implements. */
  readonly '~standard': { readonly version: 1; readonly validate: (value: unknown) => unknown };
}

/** The schemas of an update or a query. */
export interface RequestSchemas {
  /** What the caller sends. Without it, the caller sends nothing. */
  readonly input?: AnySchema;
  /** What the handler returns. Without it, the caller gets `unknown`. */
  readonly result?: AnySchema;
}

export type Schemas = Readonly<Record<string, AnySchema>>;
export type Requests = Readonly<Record<string, RequestSchemas>>;

/**
 * The messages of a workflow, each with a Standard Schema or `typed<T>()`. The compiler then checks their names
 * and values, in the workflow and in its callers. A kind of message that is not declared is not checked.
 */
export interface Declarations {
  /** The value of each signal. One that its schema refuses is dropped with a warning. */
  readonly signals?: Schemas;
  /** The input and the result of each update. `ctx.on` handles signals and updates, so declaring one kind closes both. */
  readonly updates?: Requests;
  /** The input and the result of each query. Their schemas must not be async. */
  readonly queries?: Requests;
  /** The payload of each event that the workflow publishes, waits for or has in `on`. Their schemas must not be async. */
  readonly events?: Schemas;
}

type Side = 'input' | 'output';

/** The type that a schema accepts or produces. */
export type TypeIn<Schema, Which extends Side> = Schema extends {
  readonly '~standard': { readonly types?: infer Types };
}
  ? NonNullable<Types> extends { readonly [Key in Which]: infer Type }
    ? Type
    : unknown
  : unknown;

/** A section without fixed names is not declared. */
type Undeclared = Readonly<Record<string, Untyped>>;

/** One kind of message. If `Declared` is a union of several workflows' declarations, so is the result. */
export type Section<Declared, Kind extends keyof Declarations> = unknown extends Declared
  ? Undeclared
  : Declared extends unknown
    ? Kind extends keyof Declared
      ? NonNullable<Declared[Kind]>
      : Undeclared
    : never;

/** The names in a section. They are `string` if it is not declared. */
export type NamesIn<Members> = Members extends unknown ? keyof Members & string : never;
/** The names in a section, or none if it is not declared. */
export type FixedNamesIn<Members> = Members extends unknown
  ? string extends keyof Members
    ? never
    : keyof Members & string
  : never;

export type SignalNames<Declared> = FixedNamesIn<Section<Declared, 'signals'>>;
export type UpdateNames<Declared> = FixedNamesIn<Section<Declared, 'updates'>>;

/** Whether a workflow declares a section. For a union, it is true only if every member does. */
export type Declares<Declared, Kind extends keyof Declarations> = unknown extends Declared
  ? false
  : false extends (Declared extends unknown ? DeclaresAny<Section<Declared, Kind>> : never)
    ? false
    : true;
type DeclaresAny<Members> = true extends (
  Members extends unknown
    ? string extends keyof Members
      ? false
      : true
    : never
)
  ? true
  : false;

/** Signals and updates share their handlers, and so their names. */
export type DeclaresMessages<Declared> = Declares<Declared, 'signals' | 'updates'>;

/** Whether a type stands for many texts, as `string` and `` `reply-${string}` `` do. */
export type IsComputed<Name extends string> =
  Record<never, never> extends Record<Name, true> ? true : false;

/** Accepts a known name, or one that is computed at run time. For any other, the compiler lists the known ones. */
export type NameIn<Name extends string, Known extends string> = Name extends Known
  ? Name
  : IsComputed<Name> extends true
    ? Name
    : [Known] extends [never]
      ? 'no name is declared'
      : Known;

type MemberOf<Members, Name> = Members extends unknown
  ? string extends keyof Members
    ? never
    : Members[Name & keyof Members]
  : never;

/** The value of a signal or an event. It has no type if its name is computed. */
export type ValueOf<Members, Name, Which extends Side> =
  Name extends FixedNamesIn<Members> ? TypeIn<MemberOf<Members, Name>, Which> : Untyped;

/** The input of an update or a query. */
export type RequestOf<Members, Name, Which extends Side> =
  Name extends FixedNamesIn<Members>
    ? FieldOf<MemberOf<Members, Name>, 'input', Which, undefined>
    : Untyped;

/** The result of an update or a query. */
export type ResultOf<Members, Name, Which extends Side> =
  Name extends FixedNamesIn<Members>
    ? FieldOf<MemberOf<Members, Name>, 'result', Which, unknown>
    : Untyped;

type FieldOf<Request, Field extends string, Which extends Side, Absent> = Request extends {
  readonly [Key in Field]: infer Schema;
}
  ? TypeIn<Schema, Which>
  : Absent;

/** What the caller of an update or a query gets. A handler that returns nothing replies with null. */
export type AnswerOf<Members, Name> = OrNull<ResultOf<Members, Name, 'output'>>;
type OrNull<Value> = Value extends void ? null : Value;

/** A value and its options. The value may be left out if its type allows `undefined`. */
export type ValueArguments<Value, Rest extends unknown[] = []> = undefined extends Value
  ? [value?: Value, ...rest: Rest]
  : [value: Value, ...rest: Rest];

/** The arguments after the name of a signal that is sent. */
export type SignalArguments<Declared, Name, Rest extends unknown[] = []> = ValueArguments<
  ValueOf<Section<Declared, 'signals'>, Name, 'input'>,
  Rest
>;

/** The option `signal` of a start, for a workflow that declares its signals. */
export type StartSignal<Declared> = {
  [Name in SignalNames<Declared>]: { readonly name: Name } & ValueField<
    ValueOf<Section<Declared, 'signals'>, Name, 'input'>
  >;
}[SignalNames<Declared>];
type ValueField<Value> = undefined extends Value
  ? { readonly value?: Value }
  : { readonly value: Value };

/** The options of a start, with the signals that the workflow declares. */
export type WithStartSignal<Options, Declared> =
  DeclaresMessages<Declared> extends true
    ? Omit<Options, 'signal'> & { readonly signal?: StartSignal<Declared> }
    : Options;

/** What `workflow` has inferred for a definition. It is `unknown` for one whose type was written by hand. */
export type DeclaredBy<Definition> = Definition extends { readonly '~declared'?: infer Declared }
  ? unknown extends Declared
    ? unknown
    : NonNullable<Declared>
  : unknown;
