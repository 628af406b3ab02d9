/** How a workflow waits for the events of its tenant, and publishes them. */
import type { WaitOptions } from './context.ts';

type Primitive = string | number | boolean | null;
/** These values have no fields that `match` can name. */
type Opaque = Date | Error | ReadonlyMap<unknown, unknown> | ReadonlySet<unknown> | ArrayBufferView;
/** Deeper paths are not checked, so that a recursive type ends. */
type DepthMax = 4;

/** Each path of a value that leads to a primitive, with the type of that. */
type Leaves<Value, Path extends string, Depth extends unknown[]> = unknown extends Value
  ? [Path | Below<Path, string>, Primitive]
  : Value extends Primitive
    ? [Path, Value]
    : Value extends Opaque | bigint | undefined
      ? never
      : Depth['length'] extends DepthMax
        ? [Below<Path, string>, Primitive]
        : Value extends readonly (infer Item)[]
          ? Leaves<Item, Below<Path, number>, [...Depth, unknown]>
          : {
              [Key in keyof Value & string]: Leaves<
                Value[Key],
                Below<Path, Key>,
                [...Depth, unknown]
              >;
            }[keyof Value & string];
type Below<Path extends string, Key extends string | number> = Path extends ''
  ? `${Key}`
  : `${Path}.${Key}`;

/** Maps the paths of a payload's fields, such as `ticket.id`, to the values that they must have. */
export type EventMatch<Payload = unknown> =
  Leaves<Payload, '', []> extends infer All extends [string, unknown]
    ? { readonly [Leaf in All as Leaf[0]]?: Leaf[1] }
    : never;

/** The options of `ctx.waitForEvent`. */
export interface EventWaitOptions<Payload = unknown> extends WaitOptions {
  /** Only an event whose payload has these values ends the wait, as in `{ 'ticket.id': 17 }`. */
  readonly match?: EventMatch<Payload>;
}

/** The options of `ctx.runs.publish`. */
export interface PublishOptions {
  /** An event with the name and `id` of an earlier one is dropped. Default: each call has an ID of its own. */
  readonly id?: string;
}

/** `ctx.waitForEvent` of a workflow that declares no events. */
export interface WaitForAnyEvent {
  <Payload = unknown>(
    name: string,
    options?: EventWaitOptions & { readonly timeout?: undefined },
  ): Promise<Payload>;
  <Payload = unknown>(name: string, options: EventWaitOptions): Promise<Payload | undefined>;
}
