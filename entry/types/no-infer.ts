/**
 * `NoInfer`, also before TypeScript 5.4. Those releases take the unknown name for `any`, which is the only way for
 * `NoInfer<1>` to be a 2. They get an indexed access instead, from which they infer nothing either.
 */
export type NotInferred<Type> = [NoInfer<1>] extends [2]
  ? [Type][Type extends unknown ? 0 : never]
  : NoInfer<Type>;
