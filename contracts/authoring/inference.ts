/** Steers what the compiler infers for `workflow` and `defineDurableActor`. */

/**
 * `NoInfer`, also before TypeScript 5.4. Those releases take the unknown name for `any`, which is the only way for
 * `NoInfer<1>` to be a 2. They get an indexed access instead, from which they infer nothing either.
 */
export type NotInferred<Type> = [NoInfer<1>] extends [2]
  ? [Type][Type extends unknown ? 0 : never]
  : NoInfer<Type>;

/**
 * A call with explicit type arguments infers nothing, so the types know neither schemas nor declarations,
 * and must check nothing. `Length` tells the two cases apart: it is `number` only if it was inferred from the name.
 */
export type ProbedName<Name, Length> = Name & { readonly length: Length };
export type IfInferred<Length, Inferred, Explicit> = [Length] extends [number]
  ? Inferred
  : Explicit;
