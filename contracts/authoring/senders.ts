/** The functions that send a run the messages that its workflow declares. `Rest` has the arguments after the value. */
import type {
  AnswerOf,
  DeclaresMessages,
  NameIn,
  NamesIn,
  RequestOf,
  Section,
  SignalArguments,
  SignalNames,
  UpdateNames,
  ValueArguments,
  ValueOf,
} from './declarations.ts';

export type SendSignal<Declared, Rest extends unknown[]> = <Name extends string>(
  name: NameIn<Name, SignalNames<Declared>>,
  ...value: SignalArguments<Declared, Name, Rest>
) => Promise<void>;

export type SendUpdate<Declared, Rest extends unknown[]> = <Name extends string>(
  name: NameIn<Name, UpdateNames<Declared>>,
  ...value: ValueArguments<RequestOf<Section<Declared, 'updates'>, Name, 'input'>, Rest>
) => Promise<AnswerOf<Section<Declared, 'updates'>, Name>>;

export type SendQuery<Queries> = <Name extends string>(
  name: NameIn<Name, NamesIn<Queries>>,
  ...input: ValueArguments<RequestOf<Queries, Name, 'input'>>
) => Promise<AnswerOf<Queries, Name>>;

export type SendEvent<Events, Rest extends unknown[]> = <Name extends string>(
  name: NameIn<Name, NamesIn<Events>>,
  ...payload: ValueArguments<ValueOf<Events, Name, 'input'>, Rest>
) => Promise<void>;

/** A workflow by its name, or by its definition, from which `Declared` is inferred. */
export type NameOrDefinition<Declared> =
  string | { readonly name: string; readonly '~declared'?: Declared };

/** A run ID, the `id` with which a run was started, or the latest run that a workflow has for a business key. */
export type AddressOf<Declared> =
  string | { readonly workflow: NameOrDefinition<Declared>; readonly key: string };

/** The name of a signal for a run whose workflow may be unknown. */
export type SignalNameFor<Declared, Name extends string> =
  DeclaresMessages<Declared> extends true ? NameIn<Name, SignalNames<Declared>> : Name;
export type SignalValueFor<Declared, Name> =
  DeclaresMessages<Declared> extends true ? SignalArguments<Declared, Name> : [value?: unknown];

/** Whether a start must have an input. */
export type NeedsInput<Declared> = unknown extends Declared
  ? false
  : Declared extends { readonly isInputRequired: true }
    ? true
    : false;
