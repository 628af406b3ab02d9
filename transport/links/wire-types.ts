/**
 * Registers classes, such as actor refs, whose instances can cross a link. The codec knows no class
 * by name. This applies only between threads of one process: frames from other nodes are decoded
 * without extensions.
 */
import { addExtension } from 'msgpackr';

// biome-ignore lint/suspicious/noExplicitAny: the constructor's parameters are irrelevant
type AnyClass<T> = new (...args: any[]) => T;

export interface WireType<T, F extends readonly unknown[]> {
  /** A msgpack extension type from 0 to 127, unique in the process. */
  readonly type: number;
  readonly class: AnyClass<T>;
  readonly pack: (value: T) => F;
  readonly unpack: (fields: F) => T;
}

const classes: AnyClass<unknown>[] = [];

/** Returns whether only the packed fields of a value are sent, and not its properties. */
export const isWireType = (value: object): boolean => classes.some((each) => value instanceof each);

/** Allows instances of a class to be sent between threads. */
export function registerWireType<T, F extends readonly unknown[]>(wireType: WireType<T, F>): void {
  classes.push(wireType.class);
  addExtension({
    Class: wireType.class,
    type: wireType.type,
    write: wireType.pack,
    read: wireType.unpack,
    // biome-ignore lint/suspicious/noExplicitAny: msgpackr's types cover only byte-level extensions
  } as any);
}

class NotAValue {}

const refuse = (what: string) => () => {
  throw new TypeError(`${what} cannot be sent to another thread`);
};
for (const [type, unsendable] of [
  [0x7e, Promise],
  [0x7d, WeakMap],
  [0x7c, WeakSet],
] as const) {
  registerWireType({
    type,
    class: unsendable as typeof NotAValue,
    pack: refuse(`a ${unsendable.name}`) as () => [],
    unpack: () => new NotAValue(),
  });
}
