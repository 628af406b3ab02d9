/** The emergency stop for all injected faults, regardless of who injected them. */
import { existsSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { readClusterPlace } from '../../cluster/index.ts';
import { reasonOf, within } from '../../contracts/index.ts';
import { NO_FAULTS, pidIn, realPorts, signalProcess } from '../../host/index.ts';
import type { GroupStatus } from '../../ops/index.ts';
import { nodeDirsIn, nodeIdIn } from '../../runtime/data-directory/index.ts';
import { FAULTS_BARRED_FILE, type NamedMember } from '../../runtime/index.ts';
import { ControlClient } from '../control/client.ts';
import { clientWithFallback } from '../control/fallback-client.ts';
import { FaultRelayClient, nodeFoldersIn } from './fault-relay-client.ts';

const RESPONSE_TIMEOUT_MS = 5_000;

/** The console polls this state, so an unresponsive node must not delay it for long. */
const STATE_TIMEOUT_MS = 500;
const UNBLOCKED = 'accepts faults again';
const STOPPED = 'has no active faults';

/** The result of stopping faults on one node. */
export interface FaultsEnded {
  /** The node's data directory, or its name if it is on another machine. */
  readonly folder: string;
  /** The node's name in the cluster, or else its data directory. */
  readonly name: string;
  readonly state: string;
  /** The node did not confirm. */
  readonly isSilent: boolean;
}

interface StopRequest {
  readonly by: string;
  readonly isLifted?: boolean;
}

/** Returns the process ID of the nats-server that these nodes manage. */
export const natsPidOf = (dataDir: string): number | undefined =>
  pidIn(join(dataDir, 'nats', 'nats-server.pid'));

/** Returns whether fault injection is disabled on any node of this data directory. */
export const isBarredHere = (dataDir: string): boolean =>
  nodeDirsIn(dataDir).some((folder) => existsSync(join(folder, FAULTS_BARRED_FILE)));

/** Returns whether fault injection is disabled on any node that answers. */
export async function isBarred(dataDir: string): Promise<boolean> {
  if (isBarredHere(dataDir)) return true;
  const relay = new FaultRelayClient(dataDir);
  const asked = relay
    .remoteAmong((await relay.members(STATE_TIMEOUT_MS)) ?? [])
    .filter(({ status }) => status === 'alive')
    .map(({ node }) => relay.send(node, { kind: 'describe' }, STATE_TIMEOUT_MS));
  return (await Promise.all(asked)).some((target) => target.ok && target.value.isBarred);
}

/**
 * Stops all faults in the cluster and disables fault injection. For the nodes of this data
 * directory it needs neither NATS nor the supervisor. With `isLifted`, it enables fault injection
 * again.
 */
export async function stopFaults(
  dataDir: string,
  request: StopRequest,
): Promise<readonly FaultsEnded[]> {
  const local = await stopLocalFaults(dataDir, request);
  const relay = new FaultRelayClient(dataDir);
  const members = await relay.members();
  const named = local.map((ended) => {
    const id = nodeIdIn(ended.folder);
    return { ...ended, name: members?.find(({ node }) => node === id)?.name ?? ended.folder };
  });
  if (!members) return [...named, ...unreachedMachines(dataDir)];
  const remote = relay.remoteAmong(members).map((each) => stopRemoteFaults(relay, each, request));
  return [...named, ...(await Promise.all(remote))];
}

/** Without a running node the members are unknown. An external NATS suggests that there are more. */
function unreachedMachines(dataDir: string): readonly FaultsEnded[] {
  const cluster = readClusterPlace(dataDir);
  if (!cluster.ok || cluster.value?.nats === undefined) return [];
  const name = 'nodes on other machines';
  const state = 'were not reached, because no node answers here; repeat this on a running node';
  return [{ folder: name, name, state, isSilent: true }];
}

async function stopRemoteFaults(
  relay: FaultRelayClient,
  { node, name }: NamedMember,
  { by, isLifted }: StopRequest,
): Promise<FaultsEnded> {
  // A member that was declared dead is asked too, because an injected partition may be the cause.
  const kind = isLifted ? 'unblock' : 'block';
  const answer = await relay.send(node, { kind, by }, RESPONSE_TIMEOUT_MS);
  const ended = { folder: name, name, isSilent: !answer.ok };
  if (answer.ok) return { ...ended, state: isLifted ? UNBLOCKED : STOPPED };
  if (answer.error.code !== 'NODE_AWAY') return { ...ended, state: answer.error.message };
  const risk = isLifted ? 'may still refuse faults' : 'may accept new faults';
  return { ...ended, state: `was not reached, and ${risk}` };
}

async function stopLocalFaults(
  dataDir: string,
  { by, isLifted }: StopRequest,
): Promise<readonly Omit<FaultsEnded, 'name'>[]> {
  const folders = nodeFoldersIn(dataDir);
  // A frozen process could not receive the request.
  if (!isLifted) await resumeFrozenProcesses(dataDir);
  return Promise.all(
    folders.map(async (folder) => {
      const file = join(folder, FAULTS_BARRED_FILE);
      if (isLifted) {
        await rm(file, { force: true });
        return { folder, state: UNBLOCKED, isSilent: false };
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
  const client = clientWithFallback(dataDir);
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
  return !answer.ok && answer.error.code === 'FAULTS_BARRED' ? STOPPED : UNRESPONSIVE;
}
