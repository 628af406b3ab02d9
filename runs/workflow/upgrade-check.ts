/** Decides whether an unfinished run may move to other code. Upgrades and `skein runs check` share this rule. */
import { type Failure, failure, type Result, type SkillPackage } from '../../contracts/index.ts';
import type { WorkflowRecord } from '../history/workflow-record.ts';
import { resultOfEnding } from './endings.ts';
import type { Progress } from './workflow-instance.ts';

export interface Upgrade {
  readonly workflow: string;
  readonly history: WorkflowRecord;
  /** The new code. */
  readonly code: SkillPackage;
  /** Give the inputs that the run has handled to the code that it has, and to the new code. */
  readonly replayBefore: () => Promise<Result<Progress>>;
  readonly replayAfter: () => Promise<Result<Progress>>;
}

/** A history without commands cannot diverge, but the new file must still define the workflow. */
export function notLoadable(workflow: string, { status }: Progress): Failure | undefined {
  if (status.ending?.kind !== 'unknown') return undefined;
  const reason = 'the current file no longer defines the workflow';
  return failure('SKILL_REFUSED', { skill: workflow, reason });
}

/**
 * Fails with WORKFLOW_DIVERGED if the new code issues other commands, and with UPGRADE_REFUSED if it
 * would fail at once or forget a signal that the run has consumed. Otherwise fails as the replay does.
 */
export async function whyNotUpgradable(upgrade: Upgrade): Promise<Failure | undefined> {
  const { workflow, history, code, replayBefore, replayAfter } = upgrade;
  const next = await replayAfter();
  if (!next.ok) return next;
  const { ending, unread = {}, refused } = next.value.status;
  const hasFailed = ending && ending.kind !== 'value' && ending.kind !== 'continued';
  const mayDiffer = refused !== undefined || Object.keys(unread).length > 0;
  if (!hasFailed && !mayDiffer) return undefined;
  const missing = notLoadable(workflow, next.value);
  if (missing) return missing;
  const current = await replayBefore();
  // Code that cannot replay its own run is no reason to keep it.
  if (!current.ok) return current.error.code === 'WORKFLOW_DIVERGED' ? undefined : current;
  const { status } = current.value;
  const refuse = (reason: string) => failure('UPGRADE_REFUSED', { workflow, reason });
  const result = hasFailed && !status.ending && resultOfEnding(ending, workflow, { code, history });
  if (result && !result.ok) return refuse(`fail the run at once: ${result.error.message}`);
  if (refused !== undefined && refused !== (status.refused ?? 0))
    return refuse(`refuse ${refused} of the run’s past signals instead of ${status.refused ?? 0}`);
  // The runtime of an earlier release does not report its unread signals.
  if (!status.unread) return undefined;
  const known = new Map(Object.entries(status.unread));
  const [lost] =
    Object.entries(unread).find(([name, count]) => count > (known.get(name) ?? 0)) ?? [];
  return lost === undefined
    ? undefined
    : refuse(`not consume the signal ${lost}, which the run has consumed`);
}
