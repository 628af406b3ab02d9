/** The operations with which a client waits for the results of runs. */

import Type, { type Static } from 'typebox';
import { closed, isRunId, success } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import type { RunReport, RunSummary, StreamPage } from '../../runs/index.ts';
import { RUN_STREAM_PATH } from '../control/protocol.ts';
import { runOwnersOf } from '../control/run-owners.ts';
import { type ApiRequest, type Operation, operation } from './operation.ts';
import { RunSummarySchema, StackSchema, ThrownValueSchema, viewOf } from './run-views.ts';
import { awaitedRun, isFinished, runIdFor, WaitSchema } from './tenant-runs.ts';

/** A poll cannot be cancelled, so it is short. */
const POLL_MS = 10_000;

const runId = RunSummarySchema.properties.id;
const RunIds = Type.Object({ runs: Type.Array(runId, { maxItems: 1_000 }) }, closed);

const RunResultSchema = Type.Object(
  {
    run: runId,
    isFinished: Type.Boolean(),
    output: Type.Optional(Type.Unknown({ description: 'Present if the run succeeded.' })),
    error: Type.Optional(
      Type.Object(
        {
          code: Type.String(),
          detail: Type.String(),
          stack: StackSchema,
          thrownValue: ThrownValueSchema,
          correlationId: Type.Optional(RunSummarySchema.properties.correlationId),
        },
        { ...closed, description: 'Present if the run failed.' },
      ),
    ),
  },
  closed,
);
/** The result of a run, or of its latest continuation. */
export type RunResultView = Static<typeof RunResultSchema>;

function resultOf(report: RunReport): RunResultView {
  const run = report.run.runId;
  if (!isFinished(report)) return { run, isFinished: false };
  const { output, error, correlationId } = viewOf(report);
  if (error)
    return {
      run,
      isFinished: true,
      error: { ...error, thrownValue: report.thrown, correlationId },
    };
  // A run that is being retried has no outcome, although its row may still say that it has failed.
  return { run, isFinished: output !== undefined, output };
}

/**
 * Waits for the latest run to finish. Unlike a report, this does not read the history again, which a stream
 * can make long. Returns undefined if only a report has the result, and after any error.
 */
async function polledResult(
  { node, caller, name, signal }: ApiRequest,
  leftMs: () => number,
): Promise<RunResultView | undefined> {
  let run = isRunId(name) ? name : runIdFor(caller, name);
  do {
    const waitMs = Math.min(POLL_MS, leftMs());
    const poll = { run, tenant: caller.tenant, waitMs, isEndOnly: true };
    const page = await runOwnersOf(node).read<StreamPage>(run, RUN_STREAM_PATH, poll);
    if (!page.ok) return undefined;
    run = page.value.run;
    const { end } = page.value;
    if (end)
      return end.output === undefined ? undefined : { run, isFinished: true, output: end.output };
  } while (leftMs() > 0 && !signal.aborted);
  return { run, isFinished: false };
}

export const RUN_RESULT_OPERATIONS: readonly Operation[] = [
  operation('getResult', {
    method: 'GET',
    path: '/v1/runs/{id}/result',
    role: 'reader',
    status: 200,
    summary: 'Returns the output or the error of a run, or of its latest continuation.',
    query: WaitSchema,
    answer: RunResultSchema,
    isOnSocket: true,
    handle: async (request) => {
      const { clock } = realPorts;
      const untilMs = clock.monotonicMs() + (request.query.waitMs ?? 0);
      const leftMs = (): number => Math.max(0, Math.ceil(untilMs - clock.monotonicMs()));
      const polled = leftMs() > 0 && (await polledResult(request, leftMs));
      if (polled) return success(polled);
      const found = await awaitedRun(request, request.name, leftMs());
      return found.ok ? success(resultOf(found.value)) : found;
    },
  }),
  operation('selectUnfinishedRuns', {
    method: 'POST',
    path: '/v1/unfinished-runs',
    role: 'reader',
    status: 200,
    summary: 'Returns those of up to 1,000 run IDs whose runs have not finished.',
    body: RunIds,
    answer: RunIds,
    isReadOnly: true,
    handle: async ({ node, caller: { tenant }, body: { runs } }) => {
      const limit = Math.max(1, runs.length);
      const query = { kind: 'runs', of: runs, tenant, isOpen: true, isWhole: true, limit };
      const open = await node.postFrequent<readonly RunSummary[]>('/v1/queries', query);
      return open.ok ? success({ runs: open.value.map((run) => run.runId) }) : open;
    },
  }),
];
