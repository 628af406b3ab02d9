/** The switch that ends all faults, whoever injects them. */
import { existsSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { reasonOf, within } from '../../contracts/index.ts';
import { NO_FAULTS, realPorts, signalProcess } from '../../host/index.ts';
import type { GroupStatus } from '../../ops/index.ts';
import { FAULTS_BARRED_FILE, nodeDirsIn } from '../../runtime/index.ts';
import { ControlClient } from '../control/client.ts';

import { natsPidOf } from './prepare-experiment.ts';

const ANSWER_MS = 5_000;

/** A node, and what became of its faults. */
export interface FaultsEnded {
  readonly folder: string;
  readonly state: string;
  /** It did not say so. */
  readonly isSilent: boolean;
}

/** Ends all faults on these nodes and bars new ones, without NATS and without the supervisor; `isLifted`: lets them take faults again. */
export async function stopFaults(
  dataDir: string,
  { by, isLifted = false }: { readonly by: string; readonly isLifted?: boolean },
): Promise<readonly FaultsEnded[]> {
  const [own = dataDir, ...nodes] = nodeDirsIn(dataDir);
  const folders = nodes.length > 0 ? nodes : [own];
  // One that stands still could not hear it.
  if (!isLifted) await letAllGoOn(dataDir);
  return Promise.all(
    folders.map(async (folder) => {
      const file = join(folder, FAULTS_BARRED_FILE);
      if (isLifted) {
        await rm(file, { force: true });
        return { folder, state: 'takes faults again', isSilent: false };
      }
      const barred = await writeFile(file, by, { mode: 0o600 }).catch(reasonOf);
      const state = await endThere(folder, by);
      // An empty file bars them as well.
      const isSure = barred === undefined || existsSync(file);
      return {
        folder,
        isSilent: state === SILENT,
        state: isSure ? state : `${state}, and may take new ones: ${barred}`,
      };
    }),
  );
}

async function letAllGoOn(dataDir: string): Promise<void> {
  const client = new ControlClient(dataDir, () => undefined);
  const status = await client.get<Partial<GroupStatus>>('/v1/status');
  const group = (status.ok && status.value.nodes) || [];
  const pids = [...group.map(({ pid }) => pid), natsPidOf(dataDir)];
  for (const pid of pids) if (pid) signalProcess(pid, 'SIGCONT');
}

const SILENT = 'does not answer; its faults end by themselves within 5 s';

async function endThere(folder: string, by: string): Promise<string> {
  const client = new ControlClient(folder);
  const wish = { by, faults: NO_FAULTS };
  const answer = await within(
    realPorts.timers,
    ANSWER_MS,
    client.post('/v1/nodes/self/faults', wish),
  );
  if (answer === 'late') return SILENT;
  if (!answer.ok && answer.error.code === 'NODE_UNREACHABLE') return 'does not run';
  return !answer.ok && answer.error.code === 'FAULTS_BARRED' ? 'has no faults now' : SILENT;
}
