/** Types for the parts of untyped packages that the platform uses. */
declare module '@jspm/core/nodelibs/punycode' {
  const punycode: { toASCII(text: string): string; toUnicode(text: string): string };
  export default punycode;
}
declare module '@jspm/core/nodelibs/buffer' {
  interface Bytes {
    toString(encoding?: string, start?: number, end?: number): string;
  }
  export const Buffer: {
    prototype: Bytes;
    from: (value: unknown, encoding?: unknown, length?: unknown) => Bytes;
  };
  const buffer: object;
  export default buffer;
}
declare module '@jspm/core/nodelibs/url' {
  export { fileURLToPath, format, parse, pathToFileURL, resolve, Url } from 'node:url';
  export const resolveObject: (from: string, to: string) => object;
  const url: object;
  export default url;
}
declare module 'event-target-shim' {
  export class Event {
    constructor(type: string, options?: object);
    readonly type: string;
  }
  export class EventTarget {
    addEventListener(type: string, listener: (event: Event) => void, options?: object): void;
    removeEventListener(type: string, listener: (event: Event) => void): void;
    dispatchEvent(event: Event): boolean;
  }
}
declare module 'whatwg-url' {
  export { URL, URLSearchParams } from 'node:url';
}
