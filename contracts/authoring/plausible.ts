/**
 * Checks a value that earlier releases did not check. Their programs may pass a correct value whose type is wider
 * than the expected one, such as `string` for `'read' | 'write'`, or `unknown`. A value is therefore refused
 * only if no value of its type can be right.
 */
import type { IsComputed } from './declarations.ts';

/**
 * The type of a parameter from which `Given` is inferred. It becomes `Expected` if the argument cannot be right, so the
 * compiler explains the mistake as usual. With `IsClosed`, a field that `Expected` lacks is a mistake too.
 */
export type Plausible<Given, Expected, IsClosed = false> =
  Expected | UnlessRefused<Given, Expected, IsClosed>;

type UnlessRefused<Given, Expected, IsClosed> =
  IsKnown<Given> extends true ? RefusedAs<Given, CanBe<Given, Expected, IsClosed>, never> : unknown;

/**
 * In a union with `Known`, it also accepts the names that are computed at run time. For any other, the compiler lists
 * the known ones. That union has no alias, which the compiler's message would show instead.
 */
export type ComputedName<Name extends string, Known> =
  IsKnown<Name> extends true
    ? RefusedAs<Name, [Strays<Name, Known>] extends [never] ? true : false, never, string>
    : string;
type Strays<Name extends string, Known> = Name extends Known
  ? never
  : IsComputed<Name> extends true
    ? never
    : Name;

/** Is `Expected` if `Answer` is false, and `Otherwise` if it is not. The compiler infers `Given` from it. */
export type RefusedAs<Given, Answer, Expected, Otherwise = unknown> =
  InferenceSite<Given> | { accepted: Otherwise; refused: Expected }[VerdictOf<Answer>];

/** It is always `never`, but the compiler infers `Given` from it. */
type InferenceSite<Given> = [Given] extends [never] ? Given : never;

/**
 * In a generic function of the program's own, the compiler cannot decide `Answer`. It then takes the `infer`
 * for `unknown`, and accepts the argument.
 */
type VerdictOf<Answer> = [Answer] extends [infer Decided]
  ? [Decided] extends [false]
    ? 'refused'
    : 'accepted'
  : never;

type IsKnown<Type> = unknown extends Type ? false : true;
type Primitive = string | number | bigint | boolean | symbol;
type Nothing = null | undefined | void;
/** Deeper fields are not compared, so that a recursive type ends. */
type DepthMax = 6;

/** Whether some value has both types. */
export type CanBe<Given, Expected, IsClosed = false, Path extends unknown[] = []> = true extends
  | (unknown extends Given ? true : false)
  | (unknown extends Expected ? true : false)
  | ([Given] extends [never] ? true : false)
  | (Path['length'] extends DepthMax ? true : false)
  ? true
  : true extends SomeCanBe<Given, Expected, IsClosed, [...Path, unknown]>
    ? true
    : false;

/** Compares each member of one union with each of the other. */
type SomeCanBe<Given, Expected, IsClosed, Path extends unknown[]> = Given extends Nothing
  ? [Extract<Expected, Nothing>] extends [never]
    ? false
    : true
  : Expected extends Nothing
    ? false
    : Given extends Primitive
      ? PrimitiveCanBe<Given, Expected>
      : Expected extends Primitive
        ? Expected extends Given
          ? true
          : false
        : ObjectCanBe<Given, Expected, IsClosed, Path>;

/** Enums and branded types are plain texts and numbers at run time. */
type PrimitiveCanBe<Given, Expected> = Given extends Expected
  ? true
  : [Given, Expected] extends [infer Text extends string, infer Other extends string]
    ? true extends IsComputed<Text> | IsComputed<Other>
      ? true
      : `${Text}` extends `${Other}`
        ? true
        : false
    : [Given, Expected] extends [number, number] | [bigint, bigint]
      ? true
      : false;

type ObjectCanBe<Given, Expected, IsClosed, Path extends unknown[]> = [keyof Given] extends [never]
  ? Given extends (...all: never[]) => infer Result
    ? Expected extends (...all: never[]) => infer Other
      ? CanBe<Awaited<Result>, Other, IsClosed, Path>
      : false
    : true
  : Expected extends (...all: never[]) => unknown
    ? false
    : Expected extends readonly (infer Other)[]
      ? Given extends readonly (infer Item)[]
        ? CanBe<Item, Other, IsClosed, Path>
        : Expected extends Given
          ? true
          : false
      : false extends
            | FieldsCanBe<Given, Expected, IsClosed, Path>
            | HasNoOthers<Given, Expected, IsClosed>
        ? false
        : true;

type FieldsCanBe<Given, Expected, IsClosed, Path extends unknown[]> = {
  [Key in keyof Expected]-?: NonNullable<Expected[Key]> extends (...all: never[]) => unknown
    ? true
    : Key extends keyof Given
      ? CanBe<Given[Key], Expected[Key], IsClosed, Path>
      : Record<never, never> extends Pick<Expected, Key>
        ? true
        : CanBe<undefined, Expected[Key]>;
}[keyof Expected];

type HasNoOthers<Given, Expected, IsClosed> = IsClosed extends true
  ? string extends keyof Given
    ? true
    : keyof Given extends keyof Expected
      ? true
      : false
  : true;
