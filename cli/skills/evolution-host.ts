/** Lets an evolution execute runs on the nodes of a data directory. */
import { resolve, sep } from 'node:path';
import type { ControlClient, ControlRun, RunAnswer } from '../../api/control/client.ts';
import { isInCluster } from '../../cluster/index.ts';
import {
  DEFAULT_TENANT,
  failure,
  printable,
  type Result,
  type SkeinError,
  type StructuredOutcome,
  sleep,
  valueIn,
} from '../../contracts/index.ts';
import type { loadEvolution } from '../../features/index.ts';
import { realPorts } from '../../host/index.ts';
import type { Receipt } from '../../runtime/index.ts';
import { followAcrossRestarts } from '../runs/run.ts';
import type { NodeClients } from '../shared/each-node.ts';
import { printNote } from '../shared/output.ts';
import { clientOf, findRunning } from '../shared/running.ts';
import { userName } from '../shared/user-name.ts';

export type EvolutionHost = Parameters<Awaited<ReturnType<typeof loadEvolution>>['evolve']>[0];
type ListedWorker = Awaited<ReturnType<EvolutionHost['workers']>>[number] & {
  readonly tenant: string;
};

interface ScoringHost extends EvolutionHost {
  /** Like `execute`, for any request. */
  readonly run: (
    request: ControlRun,
    isFatal?: (error: SkeinError) => boolean,
  ) => Promise<StructuredOutcome>;
}

/** Prints progress, with paths relative to the working directory. */
export const note = (line: string): void =>
  printNote(printable(line.replace(` ${resolve()}${sep}`, ' ')));

/** Runs go through the group, if there is one, so that they survive the restart of a node. */
export async function hostOf([{ ask }]: NodeClients, data: string): Promise<ScoringHost> {
  const client = clientOf(data);
  const isRunning = (await findRunning(data, client)) !== undefined;
  if (!isRunning && isInCluster(data)) {
    const reason = 'scoring needs the cluster; start it with `skein up`';
    valueIn(failure('NODE_UNREACHABLE', { endpoint: data, reason }));
  }
  const run: ScoringHost['run'] = async (request, isFatal) => {
    if (isRunning) return valueIn(await patiently(() => follow(client, request, isFatal))).outcome;
    return (await ask<RunAnswer>('/v1/runs', request)).outcome;
  };
  return {
    run,
    execute: (plan, input, isFatal) => run({ target: { kind: 'plan', plan }, input }, isFatal),
    receipt: async (run) => {
      const query = { kind: 'receipt', run };
      return isRunning
        ? valueIn(await patiently(() => client.post<Receipt>('/v1/queries', query)))
        : ask<Receipt>('/v1/queries', query);
    },
    workers: async () => {
      if (!isRunning) return [];
      const listed = await patiently(() => client.get<readonly ListedWorker[]>('/v1/workers'));
      // A node that is in no cluster has no list.
      if (!listed.ok && listed.error.code === 'ARGUMENT_INVALID') return [];
      return valueIn(listed).filter(({ tenant }) => tenant === DEFAULT_TENANT);
    },
    note,
  };
}

/** The errors of a node that is stopping, stopped or starting. */
const RESTARTING: ReadonlySet<string> = new Set([
  'NODE_AWAY',
  'NODE_DRAINING',
  'NODE_UNREACHABLE',
  'SYSTEM_STOPPING',
]);
/** This covers a drain and the next start. */
const RESTART_MS = 90_000;
const RETRY_MS = 500;

/** Repeats a request while the node restarts. That is safe, because scoring changes nothing. */
async function patiently<T>(request: () => Promise<Result<T>>): Promise<Result<T>> {
  const { clock, timers } = realPorts;
  let untilMs: number | undefined;
  for (; ; await sleep(timers, RETRY_MS)) {
    const answer = await request();
    if (answer.ok || !RESTARTING.has(answer.error.code)) return answer;
    if (untilMs === undefined) printNote('The node is unavailable. Waiting for it to restart.');
    untilMs ??= clock.monotonicMs() + RESTART_MS;
    if (clock.monotonicMs() > untilMs) return answer;
  }
}

async function follow(
  client: ControlClient,
  request: Parameters<ControlClient['run']>[0],
  isFatal: ((error: SkeinError) => boolean) | undefined,
): Promise<Result<RunAnswer>> {
  let runId = '';
  let fatal: SkeinError | undefined;
  const answer = await followAcrossRestarts(
    client,
    (onEvent) => client.run(request, onEvent),
    (event) => {
      if (event.type === 'run.started') runId = event.runId;
      if (fatal || event.type !== 'attempt.failed' || !isFatal?.(event.error)) return;
      fatal = event.error;
      void client.post(`/v1/runs/${runId}/cancel`, { by: userName() });
    },
  );
  if (fatal) return { ok: false, error: fatal };
  // A node that is stopping reports its refusal to start the run as the outcome.
  const outcome = answer.ok ? answer.value.outcome : undefined;
  return outcome?.ok === false && RESTARTING.has(outcome.error.code) ? outcome : answer;
}
