/**
 * The `fs` capability accesses the run's workspace: `ctx.fs.read(path)`, `write(path, data)`,
 * `list`, `stat`, `remove`, `rename(path, to)` and `mkdir`. A `read` grant allows the read-only
 * calls, and a `write` grant allows all.
 */
import { posix } from 'node:path';
import { type FileRequest, readFileRequest } from '../files/file-request.ts';
import { type Capability, denied, malformed, RESOURCE_ID_MAX, resourceId } from './capability.ts';

const WRITING: readonly string[] = ['write', 'remove', 'rename', 'mkdir'];
const plainPath = (path: string): string => posix.normalize(path).replace(/(?<=.)\/$/, '');
/** An oversized path is refused anyway, and normalizing it would block the thread. */
const namedPath = (path: unknown): string =>
  resourceId(typeof path === 'string' && path.length < RESOURCE_ID_MAX ? plainPath(path) : path);
const opOf = (name: string): string => name.slice('fs.'.length);

export const fs: Capability<'fs'> = {
  effective: (asked, granted) => {
    if (!asked || !granted) return undefined;
    return asked === 'write' && granted === 'write' ? 'write' : 'read';
  },
  lacks: 'workspace for the run',
  refuse: ({ name, args }, grant) => {
    if (WRITING.includes(opOf(name)) && grant !== 'write')
      return denied('fs', 'only read access was granted');
    const request = readFileRequest(opOf(name), args);
    return typeof request === 'string' ? malformed('fs', request) : undefined;
  },
  serve: ({ name, args }, _grant, files) =>
    files.serve(readFileRequest(opOf(name), args) as FileRequest),
  actionOf: ({ name, args: [path, to] }) => ({
    /** The path is normalized, so `a/../b` cannot bypass a policy on `b`. */
    resource: { type: 'Path', id: namedPath(path) },
    attributes: {
      op: opOf(name),
      writes: WRITING.includes(opOf(name)),
      ...(opOf(name) === 'rename' ? { to: namedPath(to) } : {}),
    },
  }),
};
