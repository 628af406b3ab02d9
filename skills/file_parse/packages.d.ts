/** Binary files of npm packages, imported as gzipped base64. */
declare module '*.wasm' {
  const packed: string;
  export default packed;
}
declare module '*.gz' {
  const packed: string;
  export default packed;
}

/** The part of the Tesseract API that this skill uses. */
declare module 'tesseract.js-core/tesseract-core-simd-lstm.js' {
  interface Api {
    Init(folder: string, language: string, engine: number, config: string): number;
    /** Returns 1 for an unrecognised image. `orientation` is an EXIF value. */
    SetImageFile(orientation: number, angle: number): number;
    Recognize(monitor: null): number;
    GetUTF8Text(): string;
    MeanTextConf(): number;
  }
  export interface Tesseract {
    readonly FS: { writeFile(path: string, bytes: Uint8Array): void };
    readonly TessBaseAPI: new () => Api;
  }
  export default function start(options: {
    print: () => void;
    printErr: () => void;
    instantiateWasm: (
      imports: WebAssembly.Imports,
      done: (instance: WebAssembly.Instance) => void,
    ) => WebAssembly.Exports;
  }): Promise<Tesseract>;
}

declare const WebAssembly: {
  readonly Module: new (bytes: Uint8Array) => WebAssembly.Module;
  readonly Instance: new (
    module: WebAssembly.Module,
    imports: WebAssembly.Imports,
  ) => WebAssembly.Instance;
};
/** The Turndown build that does not include a DOM. */
declare module 'turndown/lib/turndown.browser.es.js' {
  /** The part of a DOM element that this skill uses. */
  export interface Markup {
    readonly textContent: string | null;
    querySelectorAll(selector: string): Iterable<Markup>;
  }
  export default class TurndownService {
    constructor(options: { headingStyle: 'atx'; codeBlockStyle: 'fenced' });
    addRule(
      name: string,
      rule: { filter: string; replacement: (content: string, node: Markup) => string },
    ): this;
    turndown(node: Markup): string;
  }
}
