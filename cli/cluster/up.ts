/** `skein up`: a node that stays, with its control endpoint; a line for each phase of its start. */

import { startControlServer } from '../../api/index.ts';
import { isInCluster } from '../../cluster/index.ts';
import {
  flagOf,
  type SettingName,
  type Settings,
  type SkeinError,
  shownStore,
  skeinError,
} from '../../contracts/index.ts';
import { watchCohorts } from '../../features/cohorts/commands/cohort.ts';
import { type LastStart, lastingOf, readLastStart } from '../../runtime/index.ts';
import { openFrontDoor } from '../gateway/gateway-process.ts';
import { settingsAmong } from '../shared/flags.ts';
import { startLocalNode } from '../shared/local-node.ts';
import {
  type GlobalOptions,
  green,
  printJson,
  printLine,
  printNote,
  reportError,
} from '../shared/output.ts';
import { asJson } from '../shared/report.ts';
import { sameGroup } from '../shared/temporary-node.ts';
import { Timeline } from '../shared/timeline.ts';
import { upGroupCommand } from './up-group.ts';

/** Other nodes than those that the directory has would know none of their runs, orders and skills. */
function notOfDirectory(
  { data, nodes, file }: UpOptions,
  last: LastStart | undefined,
): SkeinError | undefined {
  const { nodes: before = [], file: fileBefore } = last ?? {};
  if (file !== undefined || before.length === 0 || fileBefore === undefined) return undefined;
  if (nodes === undefined) return undefined;
  return skeinError('ARGUMENT_INVALID', {
    argument: '--nodes',
    found: `it, and ${data} is the directory of a group with a file`,
    expected: `${sameGroup({ nodes: before, file: fileBefore })}; --data DIR for another directory`,
  });
}

/** Where a group was started before it is started again, when nothing else is said. */
function sameAsBefore(options: UpOptions, last: LastStart | undefined): UpOptions {
  const { nodes = [], file } = last ?? {};
  if (options.nodes !== undefined || options.file !== undefined || nodes.length === 0)
    return options;
  printNote(`${options.data} has a group of nodes: ${nodes.join(', ')}`);
  return file === undefined ? { ...options, nodes: nodes.length } : { ...options, file };
}

/** The rules that hold because the last start had them; each is said, so that nobody is surprised by it. */
function keptRules(options: UpOptions, last: LastStart | undefined): Settings {
  if (options.forgetRules || options.file !== undefined) return {};
  const told = settingsAmong(options);
  const kept = Object.entries(lastingOf(last ?? {})).filter(
    ([name]) => told[name as SettingName] === undefined,
  );
  for (const [name, value] of kept)
    printNote(
      `${flagOf(name as SettingName)}${value === true ? '' : ` ${shownStore(`${value}`)}`} holds as at the last start; --forget-rules drops it`,
    );
  return Object.fromEntries(kept);
}

export interface UpOptions extends GlobalOptions, Settings {
  /** Of a group. */
  readonly nodes?: number;
  readonly file?: string;
  /** From the supervisor of a group that runs. */
  readonly takeOver?: boolean;
  /** Of the last start. */
  readonly forgetRules?: boolean;
  readonly httpPort?: number;
}

export async function upCommand(given: UpOptions): Promise<number> {
  const last = readLastStart(given.data);
  if (!last.ok) return reportError(last.error, given.json);
  const options = sameAsBefore(given, last.value);
  const wrong = notOfDirectory(options, last.value);
  if (wrong) return reportError(wrong, options.json);
  const kept = keptRules(options, last.value);
  if (options.nodes !== undefined || options.file !== undefined)
    return upGroupCommand(options, kept, last.value?.nodes ?? []);
  const settings = { ...kept, ...settingsAmong(options) };
  const { cluster, nats, directHost, join, trustedKeys } = settings;
  const timeline = new Timeline('up', options);
  const started = await startLocalNode({
    dataDir: options.data,
    settings,
    // Any of these is enough to be in a cluster, and a directory that is in one stays there.
    isMember:
      [cluster, nats, directHost, join, trustedKeys].some(Boolean) || isInCluster(options.data),
    endsByInterrupt: true,
    keepsRules: true,
    log: {
      level: options.log ?? 'info',
      format: options.json || process.stderr.isTTY !== true ? 'json' : 'plain',
    },
    onPhase: (phase) => {
      timeline.keep(phase.name);
      if (options.json) printJson({ phase });
      else printLine(`${green('up')} ${phase.name} (${Math.round(phase.elapsedMs)} ms)`);
    },
  });
  if (!started.ok) {
    // The data directory of another node is none of ours.
    if (started.error.code !== 'NODE_RUNNING')
      await timeline.report('failed', asJson({ error: started.error }));
    return reportError(started.error, options.json);
  }
  const node = started.value;
  for (const note of node.recovered) printNote(`recovered: ${note}`);
  const control = await startControlServer(node, options.data);
  if (!control.ok) {
    await node.close();
    return reportError(control.error, options.json);
  }
  const door = await openFrontDoor(options);
  const { id, metricsUrl } = node;
  await timeline.report('done', asJson({ node: id, pid: process.pid, metricsUrl }));
  if (options.json)
    printJson({
      ready: {
        node: node.id,
        pid: process.pid,
        dataDir: options.data,
        metricsUrl: node.metricsUrl ?? null,
      },
    });
  else {
    if (node.metricsUrl) printLine(`metrics at ${node.metricsUrl}`);
    if (door?.url) printLine(`programs ask it at ${door.url}, and people look at it there`);
    printLine(`node ${node.id} is ready; data in ${options.data}. Ctrl-C ends it.`);
  }
  const endWatch = watchCohorts(options.data);
  await node.ended;
  endWatch();
  door?.close();
  await control.value.close();
  await node.close();
  return 0;
}
