/** Compares JSON values. */
import type { Json } from '../../contracts/index.ts';

/** A location at which two values differ. */
export interface Difference {
  /** JSON Pointer. */
  readonly pointer: string;
  /** The two values at that location. Undefined means absent. */
  readonly one: Json | undefined;
  readonly other: Json | undefined;
}

/** Returns the first difference between two values, or undefined if they are equal. */
export const firstDifference = (one: Json, other: Json): Difference | undefined =>
  differences(one, other).next().value as Difference | undefined;

/** Yields every difference between two values, in key order. */
export function* differences(one: Json, other: Json): Generator<Difference> {
  const areAlike =
    typeof one === 'object' && typeof other === 'object' && one !== null && other !== null;
  if (!areAlike || Array.isArray(one) !== Array.isArray(other)) {
    if (one !== other) yield { pointer: '', one, other };
    return;
  }
  const [left, right] = [one, other] as readonly Fields[] as [Fields, Fields];
  for (const name of new Set([...Object.keys(left), ...Object.keys(right)])) {
    const isInBoth = Object.hasOwn(left, name) && Object.hasOwn(right, name);
    const within = isInBoth
      ? differences(left[name] as Json, right[name] as Json)
      : [{ pointer: '', one: left[name], other: right[name] }];
    const place = `/${name.replaceAll('~', '~0').replaceAll('/', '~1')}`;
    for (const each of within) yield { ...each, pointer: `${place}${each.pointer}` };
  }
}

type Fields = Readonly<Record<string, Json>>;
