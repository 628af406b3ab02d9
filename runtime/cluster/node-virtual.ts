/**
 * Opens the virtual actors of a node. Their state is in JetStream, over a separate connection, or
 * in a local file when there is no cluster. Membership decides which nodes may host an actor, but
 * only a change of its lease moves it.
 */

import fs from 'node:fs';
import { join } from 'node:path';
import {
  candidatesAmong,
  forgetLeases,
  type MemberReport,
  moveActors,
  type TurnObserver,
  VirtualActors,
} from '../../cluster/index.ts';
import {
  type Ports,
  type Result,
  type SharedState,
  type SkeinError,
  skeinError,
  success,
} from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import { memoryState, openSqliteState } from '../../store/index.ts';
import type { VirtualSettings } from '../node-options.ts';
import { ISOLATED } from '../readiness.ts';
import type { Cluster } from './open-cluster.ts';

/** An isolated node hosts no actors, because their leases would keep them from the nodes that can reach each other. */
export const ISOLATED_ERROR = skeinError('CLUSTER_UNAVAILABLE', { reason: ISOLATED });

export interface NodeVirtual {
  readonly actors: VirtualActors;
  /** Hands off all actors and then closes the connection. */
  readonly close: () => Promise<void>;
}

export interface NodeVirtualParts {
  readonly system: ActorSystem;
  readonly ports: Ports;
  readonly cluster: Pick<Cluster, 'openState'> | undefined;
  readonly members: () => readonly MemberReport[];
  readonly settings: VirtualSettings;
  readonly dataDir: string | 'memory';
  /** Whether to quarantine a damaged state file and keep its readable part. */
  readonly recovers: boolean;
  readonly halted: () => SkeinError | undefined;
  readonly onTurn?: TurnObserver | undefined;
}

/** The state is opened when the first actor type is registered. Fails with ARGUMENT_INVALID. */
export function openNodeVirtual(parts: NodeVirtualParts): Result<NodeVirtual> {
  const { system, ports, cluster, members, settings, halted, onTurn } = parts;
  const { node, log } = system;
  const opened: (() => Promise<void>)[] = [];
  const actors = VirtualActors.open({
    system,
    ports,
    log,
    halted,
    onTurn,
    patienceMs: settings.patienceMs,
    handOverAfterMs: settings.handOverAfterMs,
    // A single process has no competitor, so it never has to wait for a lease to expire.
    terms: { ...(cluster ? {} : { isStateForgetful: false }), ...settings.terms },
    openState: async () => {
      const state = await (cluster?.openState('actors', log) ?? openLocalState(parts));
      if (!state.ok) return state;
      opened.push(state.value.close);
      const moved = cluster ? await moveLocalActors(parts, state.value) : success(undefined);
      return moved.ok ? state : moved;
    },
    candidates: () => (cluster ? candidatesAmong(members()) : [{ node, labels: {}, weight: 1 }]),
  });
  if (!actors.ok) return actors;
  const close = async (): Promise<void> => {
    await actors.value.handOverAll();
    for (const end of opened.splice(0).reverse()) await end();
  };
  return success({ actors: actors.value, close });
}

/** Moves the actors that this node stored before it joined a cluster into the shared state. */
async function moveLocalActors(
  parts: NodeVirtualParts,
  cluster: SharedState,
): Promise<Result<void>> {
  const { dataDir, system } = parts;
  const file = stateFileIn(dataDir);
  if (dataDir === 'memory' || !fs.existsSync(file)) return success(undefined);
  const own = await openLocalState(parts);
  if (!own.ok) return own;
  const moved = await moveActors(own.value, cluster);
  await own.value.close();
  if (!moved.ok) return moved;
  fs.renameSync(file, `${file}.moved`);
  system.log.info('local actors moved to the cluster', moved.value);
  return success(undefined);
}

const stateFileIn = (dataDir: string): string => join(dataDir, 'state.db');

async function openLocalState({
  dataDir,
  ports,
  recovers,
}: NodeVirtualParts): Promise<Result<SharedState>> {
  if (dataDir === 'memory') return success(memoryState());
  const state = await openSqliteState({
    file: stateFileIn(dataDir),
    timers: ports.timers,
    onDamage: recovers ? 'keep-readable' : 'fail',
  });
  if (!state.ok) return state;
  const forgotten = await forgetLeases(state.value);
  if (forgotten.ok) return state;
  await state.value.close();
  return forgotten;
}
