/**
 * Rolling replacement of a group's nodes: drain, stop, start and wait until ready, one node at a
 * time. A node that cannot be drained resumes work, and one that does not become ready is rolled
 * back to its previous settings. In both cases the remaining nodes are left unchanged.
 */
import { isDeepStrictEqual } from 'node:util';
import { type Clock, failure, type Result, success } from '../../contracts/index.ts';
import type { NodeGroup } from './node-group.ts';
import type { NodeSettings } from './node-settings.ts';

export type RolloutAct = 'drain' | 'drained' | 'stop' | 'start' | 'ready' | 'turn back' | 'failed';

export interface RolloutStep {
  /** The time since the rollout started. */
  readonly atMs: number;
  readonly name: string;
  readonly act: RolloutAct;
  readonly detail?: string;
}

export interface RolloutOptions {
  /** The new settings, in replacement order. */
  readonly settings: readonly NodeSettings[];
  /** The timeout for each drain, and for each node to become ready. */
  readonly timeoutMs: number;
  readonly clock: Clock;
  /** Continues with the remaining nodes after a failure. */
  readonly isStubborn?: boolean;
  readonly onStep?: (step: RolloutStep) => void;
}

export interface RolloutReport {
  readonly replaced: readonly string[];
  readonly elapsedMs: number;
}

type ReportStep = (act: RolloutAct, detail?: string) => void;

/**
 * Replaces the nodes one at a time. Fails with REDEPLOY_FAILED for the first node that could not be
 * replaced.
 */
export async function rollOut(
  group: NodeGroup,
  { settings, timeoutMs, clock, onStep, isStubborn = false }: RolloutOptions,
): Promise<Result<RolloutReport>> {
  const startedMs = clock.monotonicMs();
  const replaced: string[] = [];
  let first: Result<never> | undefined;
  for (const desired of settings) {
    const { name } = desired;
    const reportStep: ReportStep = (act, detail) =>
      onStep?.({
        atMs: clock.monotonicMs() - startedMs,
        name,
        act,
        detail,
      });
    const failed = await replace(group, desired, timeoutMs, reportStep);
    if (failed) {
      reportStep('failed', failed.reason);
      first ??= failure('REDEPLOY_FAILED', { node: name, ...failed });
      if (!isStubborn) return first;
    } else replaced.push(name);
  }
  return first ?? success({ replaced, elapsedMs: clock.monotonicMs() - startedMs });
}

/**
 * How long a ready node has to become healthy. It may still be starting threads or reading halt
 * orders.
 */
const HEALTHY_MS = 15_000;

interface Failed {
  readonly reason: string;
  /** Whether the node is working again as it did before. */
  readonly isBack: boolean;
}

async function replace(
  group: NodeGroup,
  desired: NodeSettings,
  timeoutMs: number,
  reportStep: ReportStep,
): Promise<Failed | undefined> {
  const { name } = desired;
  const previous = group.settingsOf(name);
  if (!previous) return { reason: 'the group has no such node', isBack: false };
  for (const other of group.nodes()) {
    // The other nodes must be ready to take the work meanwhile.
    if (other.name === name || other.state === 'failed' || other.state === 'drained') continue;
    const ready = await group.whenReady(other.name, timeoutMs);
    if (!ready.ok) return { reason: ready.error.message, isBack: true };
  }
  const wasHealthy = troublesOf(group, name).length === 0;
  const stuck = await drain(group, name, timeoutMs, reportStep);
  if (stuck) return stuck;
  reportStep('stop');
  await group.stopNode(name);
  reportStep('start');
  const ready = await group.startNode(desired, timeoutMs);
  // An unhealthy node, such as one that denies every request, must not replace a healthy one.
  const healthy =
    ready.ok && wasHealthy ? await group.whenHealthy(name, Math.min(timeoutMs, HEALTHY_MS)) : ready;
  if (healthy.ok) {
    reportStep('ready', pidOf(group, name));
    return undefined;
  }
  const { message: reason } = healthy.error;
  if (ready.ok && isDeepStrictEqual(desired, previous)) return { reason, isBack: true };
  reportStep('turn back', reason);
  await group.stopNode(name);
  // The rollback gets the full startup time, not the rollout's timeout.
  const rolledBack = await group.startNode(previous);
  if (rolledBack.ok) reportStep('ready', `${pidOf(group, name)}, with its previous settings`);
  return { reason, isBack: rolledBack.ok };
}

async function drain(
  group: NodeGroup,
  name: string,
  timeoutMs: number,
  reportStep: ReportStep,
): Promise<Failed | undefined> {
  reportStep('drain', pidOf(group, name));
  const drained = await group.drain(name, timeoutMs);
  if (drained.ok) {
    const { elapsedMs, finishedRuns } = drained.value;
    reportStep('drained', `${finishedRuns} runs finished in ${Math.round(elapsedMs)} ms`);
    return undefined;
  }
  // A node that is down has nothing to drain.
  if (drained.error.code !== 'DRAIN_TIMEOUT') return undefined;
  reportStep('turn back', drained.error.message);
  group.resume(name);
  return { reason: drained.error.message, isBack: true };
}

const troublesOf = (group: NodeGroup, name: string): readonly string[] =>
  group.nodes().find((node) => node.name === name)?.facts?.troubles ?? [];

const pidOf = (group: NodeGroup, name: string): string =>
  `process ${group.nodes().find((node) => node.name === name)?.pid ?? 'none'}`;
