/**
 * MCP tasks (the extension `io.modelcontextprotocol/tasks`). A task is a view of a run and has the
 * run's ID, so it survives restarts and every gateway of a cluster answers for it.
 */
import { ProtocolError, ProtocolErrorCode } from '@modelcontextprotocol/server';
import type { DetailedTask, TaskStore } from '@modelcontextprotocol/server/ext/tasks';
import {
  detailOf,
  latestRun,
  nameOf,
  permit,
  type Session,
  viewOf,
} from '../../../../api/http/index.ts';
import type { SkeinError } from '../../../../contracts/index.ts';
import type { RunReport } from '../../../../runs/index.ts';
import { describeStatus } from './progress.ts';
import { resultOf } from './results.ts';

const POLL_INTERVAL_MS = 1_000;

export const hasFinished = ({ run: { state }, workflow }: RunReport): boolean =>
  (state === 'succeeded' && !workflow?.continuedAs) || state === 'failed';

function fieldsOf(report: RunReport) {
  const { id, startedAt, changedAt } = viewOf(report);
  return {
    taskId: id,
    createdAt: startedAt,
    lastUpdatedAt: changedAt,
    // A run may wait for any time. The node's retention applies once it has finished.
    ttlMs: null,
    pollIntervalMs: POLL_INTERVAL_MS,
  };
}

export function workingTask(report: RunReport): DetailedTask {
  return { ...fieldsOf(report), status: 'working', statusMessage: describeStatus(report) };
}

/** A failed run is a completed task with an error result. MCP keeps `failed` for protocol errors. */
async function taskOf(session: Session, report: RunReport): Promise<DetailedTask> {
  if (!hasFinished(report)) return workingTask(report);
  if (report.run.code === 'RUN_CANCELLED') return { ...fieldsOf(report), status: 'cancelled' };
  const result = await resultOf(session, report);
  if (!result.ok) throw protocolError(result.error);
  return { ...fieldsOf(report), status: 'completed', result: result.value };
}

/** Serves `tasks/get`, `tasks/update` and `tasks/cancel` from the runs of the caller's tenant. */
export function runsAsTasks(session: Session): TaskStore {
  const get = async (taskId: string): Promise<DetailedTask | undefined> => {
    if (!/^run-[0-9a-f]{16}$/.test(taskId)) return undefined;
    const unread = await session.reads?.check(session, 'getResult', taskId);
    const found = unread ?? (await latestRun(session, taskId));
    // A task keeps its ID when its workflow continues as new.
    if (found.ok) return { ...(await taskOf(session, found.value)), taskId };
    if (found.error.code === 'RUN_NOT_FOUND') return undefined;
    throw protocolError(found.error);
  };
  return {
    get,
    create: () => Promise.reject(new Error('a task is created by starting its run')),
    // A task never asks for input, and the protocol says to ignore responses that nobody asked for.
    update: async (taskId) => (await get(taskId)) !== undefined,
    cancel: async (taskId) => {
      const task = await get(taskId);
      if (task?.status !== 'working') return task !== undefined;
      const permitted = await permit(session, 'cancelRun', taskId);
      if (!permitted.ok) throw protocolError(permitted.error);
      const by = nameOf(session.caller);
      const cancelled = await session.node.post(`/v1/runs/${taskId}/cancel`, { by });
      // The run may have finished meanwhile.
      if (cancelled.ok || (await get(taskId))?.status !== 'working') return true;
      throw protocolError(cancelled.error);
    },
  };
}

const protocolError = (error: SkeinError): ProtocolError =>
  new ProtocolError(ProtocolErrorCode.InternalError, `${error.code}: ${detailOf(error)}`, {
    code: error.code,
  });
