/** `skein run --detach` starts a run and exits. `--each` starts one run per line of a file. */

import { createReadStream } from 'node:fs';
import { addAbortSignal } from 'node:stream';
import type { ControlClient, ControlRun } from '../../api/control/client.ts';
import {
  type CorrelationId,
  type DecodedText,
  type Durability,
  failure,
  jsonArgumentError,
  parseJson,
  type Result,
  type RunId,
  reasonOf,
  type SkeinError,
  sleep,
  success,
} from '../../contracts/index.ts';
import { linesOf, realPorts } from '../../host/index.ts';
import { printJson, printLine, printNote, reportError } from '../shared/output.ts';
import { clientOf } from '../shared/running.ts';
import { onStopSignal } from '../shared/stop-signals.ts';
import type { RunOptions } from './run-options.ts';

interface StartedRun {
  readonly runId: RunId;
  readonly correlationId: CorrelationId;
}

/** Several requests are in flight, because a node can start runs on more than one thread. */
const CONCURRENCY = 8;
/** How long to retry. A node that is overloaded or being replaced usually recovers soon. */
const RETRY_FOR_MS = 30_000;
const RETRY_MS = 50;
const PROGRESS_MS = 5_000;
/**
 * Errors that are safe to retry because no run has started. An unresponsive node was never sent the
 * request.
 */
const BUSY: ReadonlySet<string> = new Set(['OVERLOADED', 'NODE_DRAINING', 'NODE_UNRESPONSIVE']);
/** Errors that would also hit the following lines. */
const FATAL: ReadonlySet<string> = new Set([
  'NODE_UNREACHABLE',
  'NODE_UNRESPONSIVE',
  'JOURNAL_UNAVAILABLE',
  'OVERLOADED',
  'HALTED',
]);

/**
 * Starts one run and prints its ID.
 * @returns the exit code
 */
export async function startDetached(request: ControlRun, options: RunOptions): Promise<number> {
  const client = clientOf(options.data);
  const started = await startRun(request, client);
  if (!started.ok) return reportError(started.error, options.json);
  const { runId } = started.value;
  const kept = await client.get<Durability>(`/v1/runs/${runId}/durability`);
  const durability = kept.ok ? kept.value : null;
  if (options.json) printJson({ ...started.value, durability });
  else printLine(runId);
  if (options.json || options.quiet) return 0;
  if (durability) printNote(DURABILITY_NOTES[durability]);
  printNote(`To follow it: skein runs follow ${runId}`);
  return 0;
}

const DURABILITY_NOTES: Readonly<Record<Durability, string>> = {
  memory: 'The run is held in memory only, and is lost if the node stops.',
  fsynced: 'The run is stored on disk, and survives a restart of the node.',
  replicated: 'The run is replicated in the cluster, and survives the loss of the node.',
};

/**
 * Starts one run per line of JSON, and prints the IDs in input order. If interrupted, it still
 * prints every run that started.
 * @returns the exit code
 */
export async function startEach(
  request: ControlRun,
  file: string,
  options: RunOptions,
): Promise<number> {
  const { json, data, quiet } = options;
  const client = clientOf(data);
  const reporter = new BatchReporter(options);
  const inFlight: (readonly [number, Promise<Result<StartedRun>>])[] = [];
  const settleOldest = async (): Promise<void> => {
    const [[line, result] = []] = [inFlight.shift()];
    if (line !== undefined && result) reporter.report(line, await result);
  };
  const stopped = new AbortController();
  onStopSignal((signal, isAgain) => {
    const code = signal === 'SIGINT' ? 130 : 143;
    if (isAgain) process.exit(code);
    stopped.abort(code);
  });
  let line = 0;
  let rest = '';
  try {
    const input = file === '-' ? process.stdin : createReadStream(file);
    for await (const text of linesOf(addAbortSignal(stopped.signal, input))) {
      if (stopped.signal.aborted) break;
      line++;
      if (reporter.hasFatalError) {
        rest = `; lines from ${line} on were skipped`;
        break;
      }
      if (!text.ok || text.text.trim() !== '')
        inFlight.push([line, startLine(request, text, client)]);
      if (inFlight.length >= CONCURRENCY) await settleOldest();
    }
  } catch (thrown) {
    const unreadable = failure('FILE_UNREADABLE', { file, reason: reasonOf(thrown) });
    if (!stopped.signal.aborted) return reportError(unreadable.error, json);
  }
  while (inFlight.length > 0) await settleOldest();
  if (stopped.signal.aborted) rest = `; interrupted, lines after ${line} were skipped`;
  const { started, rejected } = reporter;
  if (!quiet || rest)
    printNote(`${startedCount(started)}${rejected > 0 ? `, ${rejected} rejected` : ''}${rest}`);
  return stopped.signal.aborted ? Number(stopped.signal.reason) : rejected > 0 ? 1 : 0;
}

const startedCount = (runs: number): string =>
  runs === 1 ? '1 run started' : `${runs} runs started`;

/** Prints and counts the result of each line. */
class BatchReporter {
  started = 0;
  rejected = 0;
  hasFatalError = false;
  readonly #options: RunOptions;
  #reportedMs = realPorts.clock.monotonicMs();

  constructor(options: RunOptions) {
    this.#options = options;
  }

  report(line: number, result: Result<StartedRun>): void {
    const { json, quiet } = this.#options;
    if (result.ok) {
      this.started++;
      if (json) printJson(result.value);
      else printLine(result.value.runId);
    } else {
      const { error } = result;
      this.rejected++;
      if (!this.hasFatalError)
        reportError({ ...error, message: `line ${line}: ${error.message}` }, json);
      this.hasFatalError ||= FATAL.has(error.code);
    }
    const nowMs = realPorts.clock.monotonicMs();
    if (quiet || nowMs - this.#reportedMs < PROGRESS_MS) return;
    this.#reportedMs = nowMs;
    printNote(startedCount(this.started));
  }
}

async function startLine(
  request: ControlRun,
  line: DecodedText,
  client: ControlClient,
): Promise<Result<StartedRun>> {
  const argument = '--each';
  if (!line.ok)
    return failure('ARGUMENT_INVALID', {
      argument,
      found: 'bytes of a legacy encoding, or damaged text',
      expected: 'a file saved as UTF-8',
    });
  const parsed = parseJson(line.text.trimEnd());
  if (!parsed.ok) {
    const { isSyntax, column, found, expected } = parsed.error;
    if (isSyntax && parsed.error.line > 1)
      return failure('ARGUMENT_INVALID', {
        argument,
        found: 'lines that end with only a carriage return',
        expected: 'a file saved with LF or CRLF line ends',
      });
    const syntax = {
      argument,
      found: `invalid JSON at column ${column}: ${found}`,
      expected: `${expected}, and one JSON value per line`,
    };
    return failure(
      'ARGUMENT_INVALID',
      isSyntax ? syntax : jsonArgumentError(argument, parsed.error),
    );
  }
  const own = parsed.value;
  // Files named on the command line are passed to every run.
  const isMore = [own, request.input].every(
    (each) => Object(each) === each && !Array.isArray(each),
  );
  const input = isMore ? { ...(request.input as object), ...(own as object) } : own;
  return startRun({ ...request, input }, client);
}

/** Resolves once the start of the run is in the journal, after which it cannot be lost. */
async function startRun(request: ControlRun, client: ControlClient): Promise<Result<StartedRun>> {
  const { clock, timers } = realPorts;
  for (const untilMs = clock.monotonicMs() + RETRY_FOR_MS; ;) {
    const left = new AbortController();
    let started: StartedRun | undefined;
    const answer = await client.run(
      request,
      (event) => {
        if (event.type !== 'run.started') return;
        const { runId, correlationId } = event;
        started = { runId, correlationId };
        left.abort();
      },
      left.signal,
    );
    if (started) return success(started);
    const { error } = answer.ok ? (answer.value.outcome as { readonly error: SkeinError }) : answer;
    if (!BUSY.has(error.code) || clock.monotonicMs() > untilMs) return { ok: false, error };
    await sleep(timers, RETRY_MS);
  }
}
