/**
 * Validates `ctx.fs` calls into workspace requests. A request is plain data because it crosses
 * threads.
 */

import Type, { type Static } from 'typebox';
import { closed, fits, type Json } from '../../contracts/index.ts';
import { isBase64 } from '../base64.ts';

const encoding = Type.Union([Type.Literal('utf8'), Type.Literal('base64')]);
const OptionsSchema = Type.Object({ encoding: Type.Optional(encoding) }, closed);
const isOptions = fits(OptionsSchema);

export type FileEncoding = Static<typeof encoding>;

/** A validated file operation. */
export type FileRequest = { readonly path: string } & (
  | { readonly op: 'read'; readonly encoding: FileEncoding }
  | { readonly op: 'write'; readonly data: string; readonly encoding: FileEncoding }
  | { readonly op: 'rename'; readonly to: string }
  | { readonly op: 'list' | 'stat' | 'remove' | 'mkdir' }
);

/** Returns the request, or a description of what is wrong with the arguments. */
export function readFileRequest(op: string, args: readonly Json[]): FileRequest | string {
  const [path, ...rest] = args;
  if (typeof path !== 'string') return 'the path must be a string';
  switch (op) {
    case 'read': {
      const encoding = encodingOf(rest[0]);
      return encoding ? { op, path, encoding } : EXPECTED;
    }
    case 'write': {
      const [data, given] = rest;
      const encoding = encodingOf(given);
      if (typeof data !== 'string') return 'the data must be a string';
      if (!encoding) return EXPECTED;
      if (encoding === 'base64' && !isBase64(data)) return 'the data is not valid base64';
      return { op, path, data, encoding };
    }
    case 'rename': {
      const [to] = rest;
      return typeof to === 'string' ? { op, path, to } : 'the path must be a string';
    }
    case 'list':
    case 'stat':
    case 'remove':
    case 'mkdir':
      return { op, path };
    default:
      return `the call fs.${op} does not exist`;
  }
}

const EXPECTED = 'the options must be { encoding?: "utf8" | "base64" }';

const encodingOf = (given: Json | undefined): FileEncoding | undefined => {
  const checked = given ?? {};
  return isOptions(checked) ? (checked.encoding ?? 'utf8') : undefined;
};
