/** `Blob` and `FormData`, and the multipart encoding of a form. */

import { utf8fromStringLoose, utf8toStringLoose } from '@exodus/bytes/utf8.js';

/** Bytes with a media type. */
export class Blob {
  readonly type: string;
  readonly size: number;
  readonly #bytes: Uint8Array;

  constructor(parts: readonly unknown[] = [], { type = '' }: { readonly type?: string } = {}) {
    const all = parts.map((part) => (part instanceof Blob ? part.#bytes : bytesOf(part)));
    this.#bytes = joined(all);
    this.size = this.#bytes.length;
    this.type = type.toLowerCase();
  }

  /** @internal */
  get content(): Uint8Array {
    return this.#bytes;
  }

  arrayBuffer = async (): Promise<ArrayBuffer> => this.#bytes.slice().buffer as ArrayBuffer;
  bytes = async (): Promise<Uint8Array> => this.#bytes.slice();
  text = async (): Promise<string> => utf8toStringLoose(this.#bytes).replace(/^\ufeff/, '');
  slice = (start?: number, end?: number, type?: string): Blob =>
    new Blob([this.#bytes.slice(start, end)], type === undefined ? {} : { type });
}

function joined(parts: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}

export function bytesOf(part: unknown): Uint8Array {
  if (ArrayBuffer.isView(part))
    return new Uint8Array(part.buffer, part.byteOffset, part.byteLength).slice();
  if (part instanceof ArrayBuffer) return new Uint8Array(part.slice(0));
  return utf8fromStringLoose(String(part));
}

/** It is no global, because every library that tests for `File` would then bundle `fetch`. */
class File extends Blob {
  readonly name: string;

  constructor(blob: Blob, name: string) {
    super([blob], { type: blob.type });
    this.name = String(name);
  }
}

type FormValue = string | File;

function formValueOf(value: unknown, fileName: string | undefined): FormValue {
  if (!(value instanceof Blob)) return String(value);
  if (value instanceof File && fileName === undefined) return value;
  return new File(value, fileName ?? 'blob');
}

/** Form fields and files. */
export class FormData {
  readonly #fields: [string, FormValue][] = [];

  append(name: string, value: unknown, fileName?: string): void {
    this.#fields.push([String(name), formValueOf(value, fileName)]);
  }
  delete(name: string): void {
    const kept = this.#fields.filter(([each]) => each !== name);
    this.#fields.splice(0, this.#fields.length, ...kept);
  }
  set(name: string, value: unknown, fileName?: string): void {
    this.delete(name);
    this.append(name, value, fileName);
  }
  get = (name: string): FormValue | null => this.getAll(name)[0] ?? null;
  getAll = (name: string): FormValue[] =>
    this.#fields.flatMap(([each, value]) => (each === name ? [value] : []));
  has = (name: string): boolean => this.getAll(name).length > 0;
  entries = () => this.#fields.values();
  keys = () => this.#fields.map(([name]) => name).values();
  values = () => this.#fields.map(([, value]) => value).values();
  forEach(each: (value: FormValue, name: string, form: FormData) => void): void {
    for (const [name, value] of this.#fields) each(value, name, this);
  }
  [Symbol.iterator] = this.entries;
}

const withCrLf = (text: string): string => text.replace(/\r\n?|\n/g, '\r\n');
const quoted = (name: string): string => `"${name.replace(/["\r\n]/g, encodeURIComponent)}"`;

/** Encodes a form as `multipart/form-data` (RFC 7578). */
export function multipartOf(form: FormData): Blob {
  const boundary = `skein${[1, 2, 3].map(() => Math.random().toString(36).slice(2)).join('')}`;
  const parts = [...form].flatMap(([name, value]) => {
    const head = `--${boundary}\r\nContent-Disposition: form-data; name=${quoted(withCrLf(name))}`;
    if (typeof value === 'string') return [`${head}\r\n\r\n${withCrLf(value)}\r\n`];
    const type = /^[ -~]+$/.test(value.type) ? value.type : 'application/octet-stream';
    return [
      `${head}; filename=${quoted(value.name)}\r\nContent-Type: ${type}\r\n\r\n`,
      value,
      '\r\n',
    ];
  });
  const type = `multipart/form-data; boundary=${boundary}`;
  return new Blob([...parts, `--${boundary}--\r\n`], { type });
}
