/** `skein logs`: prints the logs of all nodes, including stopped ones. */

import { isNodeId } from '../../api/control/members.ts';
import {
  failure,
  findMember,
  isCallerId,
  isCorrelationId,
  type Result,
  type RunId,
  type SkeinError,
  skeinError,
  success,
  traceKeyOf,
} from '../../contracts/index.ts';
import type { LogFilter } from '../../telemetry/index.ts';
import { askJournals } from '../shared/ask-node.ts';
import { resolveCallerId } from '../shared/caller-ids.ts';
import { deadMembers, warnOfDeadMembers } from '../shared/missing-nodes.ts';
import { type GlobalOptions, printLine, printNote, reportError } from '../shared/output.ts';
import { clientOf, membersOf } from '../shared/running.ts';
import { followLogs } from './follow-logs.ts';
import { namesForLogs, printLogLines } from './log-text.ts';
import { pastedId } from './pasted-id.ts';

export interface LogsOptions extends GlobalOptions, Pick<LogFilter, 'skill' | 'level' | 'limit'> {
  readonly run?: string;
  /** A node's name or ID. */
  readonly node?: string;
  /** Unix time in milliseconds. */
  readonly since?: number;
  readonly until?: number;
  readonly follow?: boolean;
}

export async function logsCommand(options: LogsOptions): Promise<number> {
  const run = options.run === undefined ? undefined : pastedId(options.run);
  const { skill, level, since, until, limit, follow = false, data, json } = options;
  const about = run === undefined ? undefined : await findRun(run, data);
  const of: string[] = about?.ok ? [about.value.run.runId, about.value.run.correlationId] : [];
  // Log lines can outlive their run's retention.
  if (about?.ok === false && run !== undefined) of.push(run);
  if (run !== undefined && isCorrelationId(run)) of.push(traceKeyOf(run));
  const node = options.node === undefined ? success(undefined) : await idOf(options.node, data);
  if (!node.ok) return reportError(node.error, json);
  if (node.value === undefined) await warnOfDeadMembers(data, 'lines');
  const filter: LogFilter = {
    ...(node.value === undefined ? {} : { node: node.value }),
    of,
    limit,
    ...(skill === undefined ? {} : { skill }),
    ...(level === undefined ? {} : { level }),
    ...(since === undefined ? {} : { sinceMs: since }),
    ...(until === undefined ? {} : { untilMs: until }),
  };
  const found = await askJournals(data, { kind: 'logs', ...filter });
  if (!found.ok) return reportError(found.error, json);
  const lines = found.value;
  if (run !== undefined && about?.ok === false && lines.length === 0) {
    // An operator cannot look a run up, so it may exist and log something later.
    const mayExist = about.error.code === 'ROLE_MISSING';
    if (!(follow && mayExist)) return reportUnknownRun(run, about.error, json);
  }
  if (lines.length > 0) printLogLines(lines, await namesForLogs(data), json);
  if (follow) return followLogs(filter, lines, options);
  if (lines.length === limit)
    printNote(
      `Showing the newest ${limit} lines, since ${lines[0]?.time}. Use --limit to see more.`,
    );
  if (lines.length === 0 && !json) printLine('No matching log lines.');
  return 0;
}

function reportUnknownRun(runId: string, error: SkeinError, json: boolean): number {
  if (error.code !== 'ROLE_MISSING') return reportError(error, json);
  const advice =
    'No log line that this key may read mentions the ID. Check the ID, or look the run up with an admin key: a run that succeeds may log nothing.';
  return reportError(skeinError('RUN_NOT_FOUND', { runId }), json, advice);
}

/** Fails with ARGUMENT_INVALID, or with NODE_AWAY if the node is dead and in another directory. */
async function idOf(wanted: string, data: string): Promise<Result<string>> {
  const names = await namesForLogs(data);
  const [exact] = isNodeId(wanted) ? [wanted] : ([...names].find(([, is]) => is === wanted) ?? []);
  const id = exact ?? findMember(wanted, await membersOf(data))?.node;
  if (id === undefined) {
    const listed = await clientOf(data).get('/v1/cluster/names');
    if (!listed.ok && listed.error.code === 'ROLE_MISSING')
      return failure('ARGUMENT_INVALID', {
        argument: '--node',
        found: wanted,
        expected:
          "the ID of a node, which `skein logs --json` shows, because only an operator's key can look up a name",
      });
    const expected = names.size > 0 ? [...names.values()].join(', ') : 'the ID of a node';
    return failure('ARGUMENT_INVALID', { argument: '--node', found: wanted, expected });
  }
  const isDead = (await deadMembers(data)).some(({ node }) => node === id);
  const reason = `${wanted} is dead; run \`skein logs\` on its data directory to read its logs`;
  return isDead ? failure('NODE_AWAY', { reason }) : success(id);
}

/** Looks up a run, because its log lines carry either its run ID or its correlation ID. */
async function findRun(id: string, data: string) {
  const run = isCallerId(id) ? await resolveCallerId(id, { data }) : success(id);
  return run.ok ? askJournals(data, { kind: 'budget', runId: run.value as RunId }) : run;
}
