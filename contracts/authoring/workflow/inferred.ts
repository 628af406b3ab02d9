/** The types that `workflow` infers from its arguments. */
import type { CheckedCapabilities } from '../capabilities.ts';
import type { Declarations, Declares, FixedNamesIn, IsComputed, ValueOf } from '../declarations.ts';
import type { NotInferred } from '../inference.ts';
import type { StandardSchema } from '../standard-schema.ts';
import type { Untyped } from './calls.ts';
import type { Workflow, WorkflowContext } from './context.ts';
import type { WorkflowOptions } from './options.ts';
import type { TypedContext } from './typed-context.ts';

type InputOf<Schema extends StandardSchema> = NonNullable<Schema['~standard']['types']>['input'];

/** What a start may pass. The schema `input` can accept more than the function gets, such as a field with a default. */
type Accepted<Input, Schema> = Input | (Schema extends StandardSchema ? InputOf<Schema> : never);

/** The `infer` keeps an annotated `ctx` from taking part in the inference of anything but `Calls`. */
export type InferredContext<Length, Calls, Parts> = [Length, Parts] extends [
  number,
  { readonly input: infer Input; readonly schema: infer Schema; readonly declared: infer Declared },
]
  ? TypedContext<Declared, Calls, Accepted<Input, Schema>>
  : WorkflowContext<Calls>;

/** An event in `on` must be declared if any is, and its payload must be the workflow's input. */
export type EventInOn<Name extends string, Events, Input> =
  Declares<{ events: Events }, 'events'> extends true
    ? DeclaredEventInOn<Name, Events, Input>
    : Name;
type DeclaredEventInOn<Name extends string, Events, Input> =
  Name extends FixedNamesIn<Events>
    ? [ValueOf<Events, Name, 'output'>] extends [Input]
      ? Name
      : `an event whose payload is this workflow's input, unlike that of ${Name}`
    : IsComputed<Name> extends true
      ? Name
      : FixedNamesIn<Events>;

/** {@link WorkflowOptions}, with a type parameter for each option whose type is inferred. */
export interface InferredOptions<
  Input,
  Schema,
  Signals,
  Updates,
  Queries,
  Events,
  On extends string,
  Requested,
> extends Omit<
    WorkflowOptions<NotInferred<Input>>,
    keyof Declarations | 'input' | 'on' | 'capabilities'
  > {
  /** Validates the run's input. */
  readonly input?: Schema;
  /** The value of each signal. */
  readonly signals?: Signals;
  /** The `input` and the `result` of each update. */
  readonly updates?: Updates;
  /** The `input` and the `result` of each query. */
  readonly queries?: Queries;
  /** The payload of each event that the workflow publishes, waits for or has in `on`. */
  readonly events?: Events;
  /** The events that start this workflow while it is deployed. An event's payload is the input. */
  readonly on?: readonly EventInOn<On, Events, Accepted<Input, Schema>>[];
  /** The capabilities that the workflow and its skills request. */
  readonly capabilities?: CheckedCapabilities<Requested>;
}

/** What `workflow` returns. */
export interface DefinedWorkflow<Input, Output, Name extends string = string, Declared = Untyped>
  extends Workflow<Input, Output, Declared> {
  /** `skein/app` finds the types of the input and the result by this name. */
  readonly name: Name;
  /** A unit test may call the code with a `ctx` that has only what it uses. */
  readonly run: (ctx: Untyped, input: Input) => Promise<Output>;
}

type IsRequired<Run, Schema> = Run extends (ctx: never, input: undefined) => unknown
  ? false
  : Schema extends StandardSchema
    ? undefined extends InputOf<Schema>
      ? false
      : true
    : Run extends (ctx: never, input: null) => unknown
      ? false
      : true;

/**
 * The result of `workflow`. Its type arguments use no type that only this folder exports, because a program's own
 * declaration files could not name that.
 */
export type InferredWorkflow<Length, Input, Output, Name extends string, Parts> = [
  Length,
  Parts,
] extends [
  number,
  {
    readonly run: infer Run;
    readonly schema: infer Schema;
    readonly on: infer On;
    readonly declared: infer Declared;
  },
]
  ? DefinedWorkflow<
      Input,
      Output,
      Name,
      {
        readonly [Kind in keyof Declared as string extends keyof Declared[Kind]
          ? never
          : Kind]: Declared[Kind];
      } & {
        readonly accepts: Accepted<Input, Schema>;
        readonly isInputRequired: IsRequired<Run, Schema>;
        readonly on: On;
      }
    >
  : DefinedWorkflow<Input, Output, Name>;
