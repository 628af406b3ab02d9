/** The emergency stop for all injected faults, regardless of who injected them. */
import { existsSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { reasonOf, within } from '../../contracts/index.ts';
import { nodeDirsIn } from '../../data-directory/index.ts';
import { NO_FAULTS, realPorts, signalProcess } from '../../host/index.ts';
import type { GroupStatus } from '../../ops/index.ts';
import { FAULTS_BARRED_FILE } from '../../runtime/index.ts';
import { ControlClient } from '../control/client.ts';

import { natsPidOf } from './prepare-experiment.ts';

const RESPONSE_TIMEOUT_MS = 5_000;

/** The result of stopping faults on one node. */
export interface FaultsEnded {
  readonly folder: string;
  readonly state: string;
  /** The node did not confirm. */
  readonly isSilent: boolean;
}

/**
 * Stops all faults on these nodes and disables fault injection. It needs neither NATS nor the
 * supervisor. With `isLifted`, it enables fault injection again.
 */
export async function stopFaults(
  dataDir: string,
  { by, isLifted = false }: { readonly by: string; readonly isLifted?: boolean },
): Promise<readonly FaultsEnded[]> {
  const [own = dataDir, ...nodes] = nodeDirsIn(dataDir);
  const folders = nodes.length > 0 ? nodes : [own];
  // A frozen process could not receive the request.
  if (!isLifted) await resumeFrozenProcesses(dataDir);
  return Promise.all(
    folders.map(async (folder) => {
      const file = join(folder, FAULTS_BARRED_FILE);
      if (isLifted) {
        await rm(file, { force: true });
        return { folder, state: 'accepts faults again', isSilent: false };
      }
      const barred = await writeFile(file, by, { mode: 0o600 }).catch(reasonOf);
      const state = await stopFaultsOn(folder, by);
      // An empty file also disables fault injection.
      const isSure = barred === undefined || existsSync(file);
      return {
        folder,
        isSilent: state === UNRESPONSIVE,
        state: isSure ? state : `${state}, but may accept new faults: ${barred}`,
      };
    }),
  );
}

async function resumeFrozenProcesses(dataDir: string): Promise<void> {
  const client = new ControlClient(dataDir, () => undefined);
  const status = await client.get<Partial<GroupStatus>>('/v1/status');
  const group = (status.ok && status.value.nodes) || [];
  const pids = [...group.map(({ pid }) => pid), natsPidOf(dataDir)];
  for (const pid of pids) if (pid) signalProcess(pid, 'SIGCONT');
}

const UNRESPONSIVE = 'is not responding; its faults expire within 5 s';

async function stopFaultsOn(folder: string, by: string): Promise<string> {
  const client = new ControlClient(folder);
  const request = { by, faults: NO_FAULTS };
  const answer = await within(
    realPorts.timers,
    RESPONSE_TIMEOUT_MS,
    client.post('/v1/nodes/self/faults', request),
  );
  if (answer === 'late') return UNRESPONSIVE;
  if (!answer.ok && answer.error.code === 'NODE_UNREACHABLE') return 'is not running';
  return !answer.ok && answer.error.code === 'FAULTS_BARRED'
    ? 'has no active faults'
    : UNRESPONSIVE;
}
