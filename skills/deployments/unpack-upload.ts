/**
 * Decompresses an upload in a confined process. The Brotli decoder is native code, and a bug in it has
 * allowed a crafted input to write out of bounds (CVE-2026-111497).
 */
import { failure, LIMITS, limitConcurrency, type Result, success } from '../../contracts/index.ts';
import { programBeside } from '../../host/index.ts';

/** The content of an upload, or why it is damaged. */
export type Unpacked = { readonly value: unknown } | { readonly problem: string };

/** Fails with SANDBOX_UNAVAILABLE. */
export type UnpackUpload = (code: string) => Promise<Result<Unpacked>>;

const PROGRAM = {
  entry: programBeside(import.meta.url, 'unpack-process'),
  memoryMiB: LIMITS.sourceBuildMiB,
};
const oneAtATime = limitConcurrency(1);

/** Each upload gets a new process, so that none can alter the code of another tenant. */
export const unpackUpload: UnpackUpload = (code) =>
  oneAtATime(async () => {
    const { startParser } = await import('../../sandbox/index.ts');
    const started = await startParser<string, Unpacked>(PROGRAM);
    if (!started.ok) return started;
    const { parser } = started.value;
    const reply = await parser.ask(code, LIMITS.sourceBuildMs);
    void parser.close();
    if (typeof reply === 'object') return success(reply.answer);
    const reason = `the process that unpacks the upload ${reply === 'late' ? 'timed out' : 'crashed or ran out of memory'}`;
    return failure('SANDBOX_UNAVAILABLE', { reason });
  });
