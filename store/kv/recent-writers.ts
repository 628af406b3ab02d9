/** The latest compare-and-sets of a key, by which one that is repeated after a crash learns that it has succeeded. */
import { hash } from 'node:crypto';

/** Other writers may follow before the repeat arrives. */
const WRITERS_MAX = 32;

const tagOf = (writer: string): string => hash('sha256', writer, 'base64url').slice(0, 12);

export const hasWritten = (tags: readonly string[], writer: string | undefined): boolean =>
  writer !== undefined && tags.includes(tagOf(writer));

export const withWriter = (
  tags: readonly string[],
  writer: string | undefined,
): readonly string[] =>
  writer === undefined ? tags : [...tags, tagOf(writer)].slice(-WRITERS_MAX);
