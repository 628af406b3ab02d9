/** Streams the answer to a control request from another machine, as one JSON value for each line. */
import { PassThrough } from 'node:stream';
import { failure, type Result, type SkeinError } from '../../contracts/index.ts';
import { EventData } from './operation.ts';

/** Sends the lines that `answer` writes. If it fails, its error is the last line. */
export function commandLines(
  answer: (write: (line: object) => void) => Promise<Result<unknown>>,
): EventData {
  const lines = new PassThrough({ objectMode: true });
  const write = (line: object): void => void lines.write(JSON.stringify(line));
  void answer(write).then((result) => {
    if (!result.ok) write({ error: forRemoteClient(result.error) });
    lines.end();
  });
  return new EventData(lines);
}

/** A command that gets NODE_UNREACHABLE falls back to its own data directory. */
const forRemoteClient = (error: SkeinError): SkeinError =>
  error.code === 'NODE_UNREACHABLE'
    ? failure('NODE_AWAY', { reason: 'the node behind this URL is not running' }).error
    : error;
