/** The bundles of a deployment, and the compressed form in which they are uploaded and stored. */
import { hash } from 'node:crypto';
import { promisify } from 'node:util';
import { brotliCompress, brotliDecompress, constants } from 'node:zlib';
import { LIMITS } from '../../contracts/index.ts';
import type { DefinitionSite } from './definition-sites.ts';

export type DefinitionKind = 'workflow' | 'actor';

/** The code of one file. A run evaluates only that of its own file, so a heavy import slows no other. */
export interface FileBundle {
  readonly file: string;
  readonly kind: DefinitionKind;
  readonly source: string;
}

/** Where a deployment was built: its default name, and its folder relative to the package.json that has given it that. */
export interface DeploymentOrigin {
  readonly name: string;
  readonly folder: string;
}

export interface Bundles {
  readonly origin?: DeploymentOrigin | undefined;
  /** Imports every file and reports what it exports, so its hash covers all the code. */
  readonly reporter: string;
  readonly files: readonly FileBundle[];
  /** Present if a node has built the bundles from source files. */
  readonly sites?: readonly DefinitionSite[] | undefined;
}

/** The node replaces this text in the bundle of an actor's file with the kind that a package serves. */
export const KIND_PLACEHOLDER = '__skein_actor_kind__';

/** Returns the version of the code that a text covers. */
export const versionOf = (reporter: string): string => hash('sha256', reporter).slice(0, 12);

/** The large window stores a library once, however many of the bundles contain it. */
export async function compress(value: object): Promise<string> {
  const params = { [constants.BROTLI_PARAM_QUALITY]: 5, [constants.BROTLI_PARAM_LGWIN]: 24 };
  return (await promisify(brotliCompress)(JSON.stringify(value), { params })).toString('base64');
}

/** A simulation gets the same buffer whenever it decompresses the same text, so it parses each text once. */
const parsed = new WeakMap<Buffer, unknown>();

/** Rejects if the text is damaged, or expands beyond the limit. The caller must not change the result. */
export async function decompress(text: string): Promise<unknown> {
  const options = { maxOutputLength: LIMITS.deploymentSourceBytes };
  const bytes = await promisify(brotliDecompress)(Buffer.from(text, 'base64'), options);
  return parsed.getOrInsertComputed(bytes, () => JSON.parse(bytes.toString()));
}
