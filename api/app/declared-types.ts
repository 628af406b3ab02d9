/**
 * The caller's side of what a workflow declares. Where the type of the workflows is a type parameter of the
 * program's own, the compiler takes each `infer` below for `unknown`, so such code gets the unchecked forms.
 */
import type {
  DeclaredBy,
  Declares,
  DeclaresMessages,
  FixedNamesIn,
  NameIn,
  Section,
  ValueArguments,
  ValueOf,
  WithStartSignal,
} from '../../contracts/authoring/declarations.ts';
import type { SendQuery, SendSignal, SendUpdate } from '../../contracts/authoring/senders.ts';
import type { MessageOptions, RunHandle, StartOptions } from './run-handle.ts';
import type { TenantTriggers } from './triggers.ts';

/**
 * The handle of a run whose workflow declares its signals, updates or queries. It is a {@link RunHandle} that checks them.
 * @ownMembers
 */
export interface TypedRunHandle<Output, Declared>
  extends Omit<RunHandle<Output>, 'signal' | 'update' | 'query'> {
  /**
   * Sends a signal, and resolves when it is durable.
   * @signature (name: SignalName, value: Value, options?: MessageOptions): Promise<void>
   */
  readonly signal: DeclaresMessages<Declared> extends true
    ? SendSignal<Declared, [options?: MessageOptions]>
    : RunHandle['signal'];
  /**
   * Calls a handler of `ctx.on`, and settles as that does.
   * @signature (name: UpdateName, input: Input, options?: MessageOptions): Promise<Result>
   */
  readonly update: DeclaresMessages<Declared> extends true
    ? SendUpdate<Declared, [options?: MessageOptions]>
    : RunHandle['update'];
  /**
   * Reads the workflow's state through a handler of `ctx.query`.
   * @signature (name: QueryName, input: Input): Promise<Result>
   */
  readonly query: Declares<Declared, 'queries'> extends true
    ? SendQuery<Section<Declared, 'queries'>>
    : RunHandle['query'];
}

export type HandleOf<Definition, Output> = [DeclaredBy<Definition>] extends [infer Declared]
  ? true extends DeclaresMessages<Declared> | Declares<Declared, 'queries'>
    ? TypedRunHandle<Output, Declared>
    : RunHandle<Output>
  : RunHandle<Output>;

export type StartOptionsOf<Definition> = WithStartSignal<StartOptions, DeclaredBy<Definition>>;

type Publish = TenantTriggers['publish'];
/** A workflow that declares no events still makes the names in its `on` known. */
type Subscribed<Declared> = Declared extends { readonly on: infer On extends string } ? On : string;

export type PublishOf<All> = [All] extends [infer Declared]
  ? [FixedNamesIn<Section<Declared, 'events'>>] extends [never]
    ? Publish
    : <Name extends string>(
        name: NameIn<Name, FixedNamesIn<Section<Declared, 'events'>> | Subscribed<Declared>>,
        ...payload: ValueArguments<
          ValueOf<Section<Declared, 'events'>, Name, 'input'>,
          [options?: Parameters<Publish>[2]]
        >
      ) => ReturnType<Publish>
  : Publish;
