/** `skein run --detach`: begins a run and leaves; `--each`: one for each line of a file. */

import { createReadStream } from 'node:fs';
import { createInterface } from 'node:readline';
import type { ControlClient, ControlRun } from '../../api/control/client.ts';
import {
  type CorrelationId,
  type Durability,
  failure,
  type Json,
  type Result,
  type RunId,
  reasonOf,
  type SkeinError,
  sleep,
  success,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { printJson, printLine, printNote, reportError } from '../shared/output.ts';
import { clientOf } from '../shared/running.ts';
import { onStopSignal } from '../shared/stop-signals.ts';
import type { RunOptions } from './run.ts';

interface Begun {
  readonly runId: RunId;
  readonly correlationId: CorrelationId;
}

/** Asked for at the same time: more than one thread of a node can begin. */
const AT_ONCE = 8;
/** A node that is full or being replaced takes the next run soon. */
const PATIENCE_MS = 30_000;
const AGAIN_MS = 50;
const PROGRESS_MS = 5_000;
/** Nothing has begun, and may soon: who does not answer within a moment was sent nothing. */
const BUSY: ReadonlySet<string> = new Set(['OVERLOADED', 'NODE_DRAINING', 'NODE_UNRESPONSIVE']);
/** The next line would fare no better. */
const HOPELESS: ReadonlySet<string> = new Set([
  'NODE_UNREACHABLE',
  'NODE_UNRESPONSIVE',
  'JOURNAL_UNAVAILABLE',
  'OVERLOADED',
  'HALTED',
]);

/** Prints the ID of the run. @returns the exit code */
export async function beginOne(request: ControlRun, options: RunOptions): Promise<number> {
  const client = clientOf(options.data);
  const begun = await begin(request, client);
  if (!begun.ok) return reportError(begun.error, options.json);
  const { runId } = begun.value;
  const kept = await client.get<Durability>(`/v1/runs/${runId}/durability`);
  const durability = kept.ok ? kept.value : null;
  if (options.json) printJson({ ...begun.value, durability });
  else printLine(runId);
  if (options.json || options.quiet) return 0;
  if (durability) printNote(OUTLIVES[durability]);
  printNote(`skein runs follow ${runId} shows how it ends`);
  return 0;
}

const OUTLIVES: Readonly<Record<Durability, string>> = {
  memory: 'it is in the memory of its node alone, and ends with it',
  fsynced: 'it is on the disk of its node, and outlives its process',
  replicated: 'it is on the disk of its node and in the cluster, and outlives the node',
};

/** A run for each line of JSON. Prints their IDs in the order of the lines; whoever stops it learns of all that had begun. @returns the exit code */
export async function beginEach(
  request: ControlRun,
  file: string,
  options: RunOptions,
): Promise<number> {
  const { json, data, quiet } = options;
  const client = clientOf(data);
  const teller = new Teller(options);
  const underWay: (readonly [number, Promise<Result<Begun>>])[] = [];
  const settleOldest = async (): Promise<void> => {
    const [[line, result] = []] = [underWay.shift()];
    if (line !== undefined && result) teller.tell(line, await result);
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
    for await (const text of createInterface({ input, signal: stopped.signal })) {
      if (stopped.signal.aborted) break;
      line++;
      if (teller.isHopeless) {
        rest = `; from line ${line} on nothing was tried`;
        break;
      }
      if (text.trim() !== '') underWay.push([line, beginLine(request, text, client)]);
      if (underWay.length >= AT_ONCE) await settleOldest();
    }
  } catch (thrown) {
    return reportError(failure('FILE_UNREADABLE', { file, reason: reasonOf(thrown) }).error, json);
  }
  while (underWay.length > 0) await settleOldest();
  if (stopped.signal.aborted) rest = `; it was stopped: nothing after line ${line} was tried`;
  const { begun, refused } = teller;
  if (!quiet || rest)
    printNote(`${haveBegun(begun)}${refused > 0 ? `, ${refused} not` : ''}${rest}`);
  return stopped.signal.aborted ? Number(stopped.signal.reason) : refused > 0 ? 1 : 0;
}

const haveBegun = (runs: number): string =>
  runs === 1 ? '1 run has begun' : `${runs} runs have begun`;

/** Says what became of each line. */
class Teller {
  begun = 0;
  refused = 0;
  isHopeless = false;
  readonly #options: RunOptions;
  #saidMs = realPorts.clock.monotonicMs();

  constructor(options: RunOptions) {
    this.#options = options;
  }

  tell(line: number, result: Result<Begun>): void {
    const { json, quiet } = this.#options;
    if (result.ok) {
      this.begun++;
      if (json) printJson(result.value);
      else printLine(result.value.runId);
    } else {
      const { error } = result;
      this.refused++;
      if (!this.isHopeless)
        reportError({ ...error, message: `line ${line}: ${error.message}` }, json);
      this.isHopeless ||= HOPELESS.has(error.code);
    }
    const nowMs = realPorts.clock.monotonicMs();
    if (quiet || nowMs - this.#saidMs < PROGRESS_MS) return;
    this.#saidMs = nowMs;
    printNote(haveBegun(this.begun));
  }
}

function beginLine(
  request: ControlRun,
  text: string,
  client: ControlClient,
): Promise<Result<Begun>> {
  try {
    const own = JSON.parse(text) as Json;
    // Files that the command names are for each of them.
    const isMore = [own, request.input].every(
      (each) => Object(each) === each && !Array.isArray(each),
    );
    const input = isMore ? { ...(request.input as object), ...(own as object) } : own;
    return begin({ ...request, input }, client);
  } catch {
    const wrong = { argument: '--each', found: 'no JSON', expected: 'one JSON value a line' };
    return Promise.resolve(failure('ARGUMENT_INVALID', wrong));
  }
}

/** Leaves when the run is on the record: from then on nothing can lose it. */
async function begin(request: ControlRun, client: ControlClient): Promise<Result<Begun>> {
  const { clock, timers } = realPorts;
  for (const untilMs = clock.monotonicMs() + PATIENCE_MS; ; ) {
    const left = new AbortController();
    let begun: Begun | undefined;
    const answer = await client.run(
      request,
      (event) => {
        if (event.type !== 'run.started') return;
        const { runId, correlationId } = event;
        begun = { runId, correlationId };
        left.abort();
      },
      left.signal,
    );
    if (begun) return success(begun);
    const { error } = answer.ok ? (answer.value.outcome as { readonly error: SkeinError }) : answer;
    if (!BUSY.has(error.code) || clock.monotonicMs() > untilMs) return { ok: false, error };
    await sleep(timers, AGAIN_MS);
  }
}
