/** Executes one file request inside a path jail. */
import { posix } from 'node:path';
import { failure, type Json, LIMITS, type Result, success } from '../../contracts/index.ts';
import type { FileRequest } from './file-request.ts';
import type { Admit, PathJail } from './path-jail.ts';

export async function serveFile(
  jail: PathJail,
  request: FileRequest,
  admit?: Admit,
): Promise<Result<Json>> {
  const { path } = request;
  switch (request.op) {
    case 'read': {
      const read = await jail.read(path, LIMITS.fileBytes);
      return read.ok ? fileText(read.value, request.encoding) : read;
    }
    case 'write': {
      const bytes = Buffer.from(request.data, request.encoding);
      if (bytes.length > LIMITS.fileBytes) {
        return failure('FILE_TOO_LARGE', { limit: LIMITS.fileBytes, unit: 'bytes' });
      }
      return nothing(await writeInNewFolder(jail, path, bytes, admit));
    }
    case 'list': {
      const listed = await jail.list(path);
      return listed.ok ? success(listed.value.map((entry) => ({ ...entry }))) : listed;
    }
    case 'stat':
      return jail.stat(path);
    case 'remove':
      return nothing(await jail.remove(path, admit));
    case 'rename':
      return nothing(await jail.rename(path, request.to, admit));
    case 'mkdir':
      return nothing(await jail.mkdir(path, admit));
  }
}

/** Writes a file, creating missing parent folders as `mkdir` does. */
async function writeInNewFolder(
  jail: PathJail,
  path: string,
  bytes: Uint8Array,
  admit: Admit | undefined,
): Promise<Result<void>> {
  const written = await jail.write(path, bytes, admit);
  const folder = posix.dirname(path);
  if (written.ok || written.error.code !== 'FILE_NOT_FOUND' || folder === '.') return written;
  const made = await jail.mkdir(folder, admit);
  return made.ok ? jail.write(path, bytes, admit) : made;
}

const nothing = (result: Result<void>): Result<Json> => (result.ok ? success(null) : result);

/** Encodes file content for a skill. Fails with HOST_CALL_INVALID. */
export function fileText(bytes: Buffer, encoding: 'utf8' | 'base64'): Result<Json> {
  if (encoding === 'base64') return success(bytes.toString('base64'));
  try {
    return success(new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes));
  } catch {
    const reason = 'the file is not valid UTF-8; read it as base64';
    return failure('HOST_CALL_INVALID', { capability: 'fs', reason });
  }
}
