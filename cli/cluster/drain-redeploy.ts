/** `skein drain` and `skein redeploy`. Both print a timeline and write a report. */

import { resolve } from 'node:path';
import { ControlClient } from '../../api/control/client.ts';
import { counted, findMember, type SkeinError, skeinError } from '../../contracts/index.ts';
import type { DrainReport } from '../../supervisor/index.ts';
import {
  bold,
  formatDuration,
  type GlobalOptions,
  printJson,
  printLine,
  reportError,
} from '../shared/output.ts';
import { remoteOf } from '../shared/remote.ts';
import { asJson } from '../shared/report.ts';
import { controlOf, findRunning, membersOf, nodesOf } from '../shared/running.ts';
import { Timeline } from '../shared/timeline.ts';

export interface DrainOptions extends GlobalOptions {
  /** In milliseconds. */
  readonly timeout: number;
  readonly undo?: boolean;
}

/** `node` is a node name or ID, and defaults to the data directory's only node. */
export async function drainCommand(
  node: string | undefined,
  options: DrainOptions,
): Promise<number> {
  const name = node ?? 'self';
  const client = controlOf(options.data);
  if (node === undefined) {
    const names = (await findRunning(options.data))?.nodeNames;
    if (names) return reportError(whichOf(names, 'the directory has a group'), options.json);
    // A load balancer would choose the node.
    if (remoteOf()) {
      const members = (await membersOf(options.data)).map((member) => member.name);
      if (members.length > 1)
        return reportError(whichOf(members, 'the URL may lead to any node'), options.json);
    }
  }
  const path = `/v1/nodes/${encodeURIComponent(name)}`;
  const timeline = new Timeline('drain', options);
  if (options.undo) {
    const resumed = await client.post<null>(`${path}/resume`, {});
    if (!resumed.ok) return reportError(resumed.error, options.json);
    if (options.json) printJson({ node: name, work: 'ready' });
    else printLine(`${name} is accepting runs again.`);
    return 0;
  }
  // The request rejects an unknown name, and no drain should be announced for one.
  if (node === undefined || (await isKnown(node, options.data))) timeline.note(`${name} drain`);
  const drained = await client.post<DrainReport>(`${path}/drain`, { timeoutMs: options.timeout });
  if (!drained.ok) {
    timeline.keep(`${name} not drained`, { ok: false, detail: drained.error.message });
    await timeline.report('failed', asJson({ node: name, error: drained.error }));
    return reportError(drained.error, options.json);
  }
  const { elapsedMs, finishedRuns } = drained.value;
  timeline.note(`${name} drained`, {
    detail: `${counted(finishedRuns, 'run')} finished in ${Math.round(elapsedMs)} ms`,
  });
  const report = await timeline.report('done', asJson({ node: name, ...drained.value }));
  if (options.json) printJson({ node: name, ...drained.value, report: report ?? null });
  else if (report !== undefined) printLine(`Report: ${report}`);
  return 0;
}

async function isKnown(node: string, data: string): Promise<boolean> {
  if (node === 'self' || findMember(node, await membersOf(data))) return true;
  return (await nodesOf(data)).some(({ name }) => name === node);
}

const whichOf = (names: readonly string[], why: string): SkeinError =>
  skeinError('ARGUMENT_INVALID', {
    argument: 'node',
    found: `none, but ${why}`,
    expected: `one of ${names.join(', ')}`,
  });

export interface RedeployOptions extends GlobalOptions {
  readonly group?: string;
  readonly file?: string;
  readonly recoverJournal?: boolean;
  /** In milliseconds. */
  readonly timeout: number;
}

export async function redeployCommand(options: RedeployOptions, node?: string): Promise<number> {
  const { group, file, timeout, recoverJournal } = options;
  const timeline = new Timeline('redeploy', options);
  const request = {
    timeoutMs: timeout,
    group,
    recoverJournal,
    node,
    ...(file === undefined ? {} : { file: resolve(file) }),
  };
  const client = new ControlClient(options.data);
  const done = await client.redeploy(request, ({ name, act, detail }) =>
    timeline.note(`${name} ${act}`, {
      ok: act !== 'failed' && act !== 'turn back',
      detail,
    }),
  );
  const status = await client.get<object>('/v1/status');
  const now = status.ok ? status.value : null;
  if (!done.ok) {
    await timeline.report('failed', asJson({ error: done.error, status: now }));
    return reportError(done.error, options.json);
  }
  const report = await timeline.report('done', asJson({ ...done.value, status: now }));
  const { replaced, elapsedMs } = done.value;
  if (options.json) printJson({ ...done.value, report: report ?? null });
  else {
    printLine(bold(`${counted(replaced.length, 'node')} replaced in ${formatDuration(elapsedMs)}`));
    if (report !== undefined) printLine(`Report: ${report}`);
  }
  return 0;
}
