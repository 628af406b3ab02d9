/** Wakes a run of this node whose turn at a gate has come. */
import { type Journal, type Result, type RunId, success } from '../../contracts/index.ts';
import type { NodeRuns } from '../engine/node-runs.ts';
import { readRun } from '../history/load-run.ts';
import { recordOf } from '../history/run-record.ts';
import { gateKeyOf, type InvitationAnswer } from './gate-messages.ts';

export interface InviteParts {
  readonly journal: Journal;
  readonly runs: Pick<NodeRuns, 'resume' | 'handles'>;
  readonly resumesRuns?: boolean | undefined;
}

/** Nothing is recorded, because the gate repeats an invitation until the run claims. Fails as the journal does. */
export async function inviteRun(
  runId: RunId,
  gateKey: string,
  { journal, runs, resumesRuns }: InviteParts,
): Promise<Result<InvitationAnswer>> {
  const events = await readRun(journal, runId);
  if (!events.ok) return events;
  const record = recordOf(events.value);
  if (!record || record.outcome) return success('finished');
  const { stage, gates, waitsAt } = record.admission;
  if (stage === 'started') return success('elsewhere');
  if (record.paused || (resumesRuns === false && !runs.handles.get(runId)))
    return success('paused');
  const awaited = record.isIdle && gates?.find(({ kind }) => kind === waitsAt);
  if (awaited && gateKeyOf(record.started, awaited) !== gateKey) return success('elsewhere');
  runs.resume([runId]);
  return success('claims');
}
