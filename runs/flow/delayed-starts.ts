/**
 * Keeps a workflow's rate limit for the calls that follow a start. The runs that were admitted while a tool
 * could not take their calls would otherwise all reach it at once. The first call that such a run makes of that
 * tool therefore passes the same rate again.
 */
import type { FlowGate } from '../../contracts/index.ts';
import { gateSignal } from '../history/admission-record.ts';
import type { RunRecord } from '../history/run-record.ts';
import { type LimitedCall, WORKFLOW_PREFIX } from '../limits/dependency.ts';

/** A call that is issued later than this after the start is not timed by the rate limit anyway. */
const FOLLOWS_START_MS = 60_000;

/** Returns the workflow's rate limit, if it times the call of this step. */
export function rateOfStart(record: RunRecord, step: string, tool: string): FlowGate | undefined {
  const { admission, workflow, steps } = record;
  const gate = admission.gates?.find(({ kind }) => kind === 'rateLimit');
  if (!gate || !workflow || admission.waived.includes(gateSignal('rateLimit'))) return undefined;
  const startMs = workflow.inputs[0]?.nowMs ?? record.startedAtMs;
  if ((steps.get(step)?.startedAtMs ?? 0) - startMs > FOLLOWS_START_MS) return undefined;
  const wasCalled = workflow.commands.entries().some(([id, { via, target }]) => {
    const call = via === 'tool' && target === tool ? steps.get(id)?.called.get(0) : undefined;
    return call?.delivery ?? call?.output ?? call?.error;
  });
  return wasCalled ? undefined : gate;
}

/** Returns the request for the one permit that lets all of a run's calls of a tool go ahead. */
export const delayedStartOf = (
  { started: { runId, tenant, plan } }: RunRecord,
  tool: string,
  { key, limit, periodMs }: FlowGate,
): LimitedCall => ({
  dependency: {
    owner: tenant,
    name: `${WORKFLOW_PREFIX}${plan}:${tool}`,
    limits: { rateLimit: { limit, per: Math.max(1, periodMs), key: 'key' } },
  },
  id: `${runId}/start of ${tool}`,
  runId,
  tenant,
  attempt: 1,
  input: { key },
});
