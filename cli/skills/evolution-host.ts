/** Lets an evolution execute runs on the nodes of a data directory. */
import { resolve, sep } from 'node:path';
import type { ControlClient, RunAnswer } from '../../api/control/client.ts';
import { isInCluster } from '../../cluster/index.ts';
import {
  DEFAULT_TENANT,
  failure,
  printable,
  type SkeinError,
  type StructuredOutcome,
  valueIn,
} from '../../contracts/index.ts';
import type { loadEvolution } from '../../features.ts';
import type { Receipt } from '../../runtime/index.ts';
import { followAcrossRestarts } from '../runs/run.ts';
import type { NodeClients } from '../shared/each-node.ts';
import { printNote } from '../shared/output.ts';
import { clientOf, findRunning } from '../shared/running.ts';
import { userName } from '../shared/user-name.ts';

type EvolutionHost = Parameters<Awaited<ReturnType<typeof loadEvolution>>['evolve']>[0];
type Worker = Awaited<ReturnType<EvolutionHost['workers']>>[number] & { readonly tenant: string };

/** Prints progress, with paths relative to the working directory. */
export const note = (line: string): void =>
  printNote(printable(line.replace(` ${resolve()}${sep}`, ' ')));

/** Runs go through the group, if there is one, so that they survive the restart of a node. */
export async function hostOf([{ ask }]: NodeClients, data: string): Promise<EvolutionHost> {
  const client = clientOf(data);
  const isRunning = (await findRunning(data, client)) !== undefined;
  if (!isRunning && isInCluster(data)) {
    const reason = 'scoring needs the cluster; start it with `skein up`';
    valueIn(failure('NODE_UNREACHABLE', { endpoint: data, reason }));
  }
  return {
    execute: async (plan, input, isFatal) => {
      const request = { target: { kind: 'plan', plan }, input } as const;
      if (isRunning) return follow(client, request, isFatal);
      return (await ask<RunAnswer>('/v1/runs', request)).outcome;
    },
    receipt: async (run) => {
      const query = { kind: 'receipt', run };
      return isRunning
        ? valueIn(await client.post<Receipt>('/v1/queries', query))
        : ask<Receipt>('/v1/queries', query);
    },
    workers: async () => {
      if (!isRunning) return [];
      const listed = await client.get<readonly Worker[]>('/v1/workers');
      // A node that is in no cluster has no list.
      if (!listed.ok && listed.error.code === 'ARGUMENT_INVALID') return [];
      return valueIn(listed).filter(({ tenant }) => tenant === DEFAULT_TENANT);
    },
    note,
  };
}

async function follow(
  client: ControlClient,
  request: Parameters<ControlClient['run']>[0],
  isFatal: ((error: SkeinError) => boolean) | undefined,
): Promise<StructuredOutcome> {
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
  return fatal ? valueIn({ ok: false, error: fatal }) : valueIn(answer).outcome;
}
