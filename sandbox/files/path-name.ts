/**
 * Parses a skill's path without touching the file system. Syntax that is special on any platform
 * (drives, streams, schemes, separators) is refused on all, so a skill behaves the same everywhere.
 */
import { LIMITS } from '../../contracts/index.ts';

export interface PathName {
  /** The folders to walk, in order. `..` goes up one level and never above the root. */
  readonly folders: readonly string[];
  /** The last component, or undefined if the path can only denote a folder. */
  readonly name: string | undefined;
}

/** The prefix of a temporary file, which is written next to the file that it replaces. */
export const TEMPORARY = '.skein-';

// biome-ignore lint/suspicious/noControlCharactersInRegex: the pattern exists to find control characters
const FORBIDDEN = /[\u0000-\u001f\u007f\\:]/;

/** Returns the parsed path, or the reason why it is refused. */
export function parsePath(path: string): PathName | string {
  if (path === '') return 'it is empty';
  if (path.length > LIMITS.filePathLength) {
    return `it is longer than ${LIMITS.filePathLength} characters`;
  }
  if (!path.isWellFormed()) return 'it contains a lone surrogate';
  if (FORBIDDEN.test(path)) return 'it contains a control character, a backslash or a colon';
  if (path.startsWith('/')) return 'it is not relative';
  const parts = path.split('/');
  const last = parts.at(-1) ?? '';
  const isFolder = last === '' || last === '.' || last === '..';
  const folders: string[] = [];
  let depth = 0;
  for (const part of isFolder ? parts : parts.slice(0, -1)) {
    if (part === '' || part === '.') continue;
    depth += part === '..' ? -1 : 1;
    if (depth < 0) return 'it leaves the workspace';
    if (depth > LIMITS.folderDepth) return `it is deeper than ${LIMITS.folderDepth} folders`;
    folders.push(part);
  }
  if (parts.some((part) => part.startsWith(TEMPORARY)))
    return `the prefix ${TEMPORARY} is reserved for the node`;
  return { folders, name: isFolder ? undefined : last };
}
