/**
 * The loop of a parser process (`sandbox/confinement/parser-process.ts`). It answers each line of JSON
 * on its pipe with another, and exits when the pipe closes.
 */
import { accessSync, constants } from 'node:fs';
import { Socket } from 'node:net';
import { ownProcess } from './os/own-process.ts';

const NEWLINE = 0x0a;

/** Returns a function that collects chunks, and returns the text once a chunk ends the line. Only one line is ever in flight. */
export function lineCollector(): (chunk: Uint8Array) => string | undefined {
  const chunks: Uint8Array[] = [];
  return (chunk) => {
    chunks.push(chunk);
    return chunk.at(-1) === NEWLINE ? Buffer.concat(chunks.splice(0)).toString() : undefined;
  };
}

/**
 * Reports the process's confinement, and then serves jobs. `answer` returns JSON text.
 * @throws if the confinement hides one of the folders in the process's arguments, so that the node tries another
 */
export function serveJobs<Job>(answer: (job: Job) => string | Promise<string>): void {
  for (const folder of process.argv.slice(2)) accessSync(folder, constants.R_OK | constants.X_OK);
  const pipe = new Socket({ fd: 3 });
  const collect = lineCollector();
  pipe.on('error', () => undefined);
  pipe.once('close', () => process.exit());
  pipe.on('data', async (chunk: Buffer) => {
    const line = collect(chunk);
    if (line !== undefined) pipe.write(`${await answer(JSON.parse(line))}\n`);
  });
  pipe.write(`${JSON.stringify({ os: ownProcess.readFacts() })}\n`);
}
