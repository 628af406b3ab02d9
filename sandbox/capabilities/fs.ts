/**
 * Capability `fs`: files in the workspace of the run, `ctx.fs.read(path)`, `write(path, data)`, `list`, `stat`, `remove`,
 * `rename(path, to)`, `mkdir`.
 * `read` allows the calls that change nothing, `write` all.
 */
import { posix } from 'node:path';
import type { Json, Result } from '../../contracts/index.ts';
import { type FileRequest, readFileRequest } from '../files/file-request.ts';
import { type Capability, denied, malformed, resourceId } from './capability.ts';

/** The workspace of one run. Never rejects. */
export interface Files {
  readonly serve: (request: FileRequest) => Promise<Result<Json>>;
}

const WRITING: readonly string[] = ['write', 'remove', 'rename', 'mkdir'];
const plainPath = (path: string): string => posix.normalize(path).replace(/(?<=.)\/$/, '');
const namedPath = (path: unknown): string =>
  typeof path === 'string' ? resourceId(plainPath(path)) : '';
const opOf = (name: string): string => name.slice('fs.'.length);

export const fs: Capability<'fs'> = {
  effective: (asked, granted) => {
    if (!asked || !granted) return undefined;
    return asked === 'write' && granted === 'write' ? 'write' : 'read';
  },
  lacks: 'workspace for the run',
  refuse: ({ name, args }, grant) => {
    if (WRITING.includes(opOf(name)) && grant !== 'write')
      return denied('fs', 'only reading was granted');
    const request = readFileRequest(opOf(name), args);
    return typeof request === 'string' ? malformed('fs', request) : undefined;
  },
  serve: ({ name, args }, _grant, files) =>
    files.serve(readFileRequest(opOf(name), args) as FileRequest),
  actionOf: ({ name, args: [path, to] }) => ({
    /** Without the ways around: `a/../b` is `b`, whichever a policy names. */
    resource: { type: 'Path', id: namedPath(path) },
    attributes: {
      op: opOf(name),
      writes: WRITING.includes(opOf(name)),
      ...(opOf(name) === 'rename' ? { to: namedPath(to) } : {}),
    },
  }),
};
