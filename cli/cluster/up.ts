/**
 * `skein up`: runs a node and its control socket in the foreground, printing each startup phase.
 */

import { startControlServer } from '../../api/index.ts';
import { isInCluster } from '../../cluster/index.ts';
import {
  flagOf,
  lacksStoreCredentials,
  type SettingName,
  type Settings,
  type SkeinError,
  shownStore,
  skeinError,
} from '../../contracts/index.ts';
import { limitHeapGrowth } from '../../host/index.ts';
import {
  type LastStart,
  persistentSettingsOf,
  readLastStart,
} from '../../runtime/data-directory/index.ts';
import { checkHttpPort, gatewayDefaults, startGatewayProcess } from '../gateway/gateway-process.ts';
import { settingsAmong } from '../shared/flags.ts';
import { startLocalNode } from '../shared/local-node.ts';
import { green, printJson, printLine, printNote, reportError } from '../shared/output.ts';
import { asJson } from '../shared/report.ts';
import { groupFlags } from '../shared/temporary-node.ts';
import { Timeline } from '../shared/timeline.ts';
import { warnIfTyped } from '../shared/unused-flags.ts';
import { startFeatureMonitors } from './feature-monitors.ts';
import { startChecks } from './startup-checks.ts';
import { unusedSettings, warnOfJoinSettings } from './unused-settings.ts';
import { upGroupCommand } from './up-group.ts';
import type { UpOptions } from './up-options.ts';

/**
 * Rejects `--nodes` for a group defined by a file, because new nodes would have none of its runs,
 * orders or skills.
 */
function groupMismatch(
  { data, nodes, file }: UpOptions,
  last: LastStart | undefined,
): SkeinError | undefined {
  const { nodes: before = [], file: fileBefore } = last ?? {};
  if (file !== undefined || before.length === 0 || fileBefore === undefined) return undefined;
  if (nodes === undefined) return undefined;
  return skeinError('ARGUMENT_INVALID', {
    argument: '--nodes',
    found: `--nodes, but the group in ${data} is defined by a file`,
    expected: `${groupFlags({ nodes: before, file: fileBefore })}, or another directory with --data DIR`,
  });
}

/** Restarts the directory's previous group unless flags say otherwise. */
function withPreviousGroup(options: UpOptions, last: LastStart | undefined): UpOptions {
  const { nodes = [], file } = last ?? {};
  if (options.nodes !== undefined || options.file !== undefined || nodes.length === 0)
    return options;
  printNote(`Restarting the group in ${options.data}: ${nodes.join(', ')}`);
  return file === undefined ? { ...options, nodes: nodes.length } : { ...options, file };
}

/** Rejects a start that would keep a blob store whose credentials a backup has left out. */
function missingStoreCredentials(
  { store: given, resetRules, file }: UpOptions,
  { store = '' }: LastStart = {},
): SkeinError | undefined {
  const isKept = given === undefined && !resetRules && file === undefined;
  if (!isKept || !lacksStoreCredentials(store)) return undefined;
  return skeinError('ARGUMENT_INVALID', {
    argument: '--store',
    found: `none, but this directory was restored from a backup, which leaves out the credentials of ${shownStore(store)}`,
    expected: 'that URL with its credentials, once, in SKEIN_STORE or --store',
  });
}

/**
 * Returns the rules carried over from the last start, and prints each so that none is a surprise.
 */
function keptRules(options: UpOptions, last: LastStart | undefined): Settings {
  if (options.resetRules || options.file !== undefined) return {};
  const given = settingsAmong(options);
  const kept = Object.entries(persistentSettingsOf(last ?? {})).filter(
    ([name]) => given[name as SettingName] === undefined,
  );
  for (const [name, value] of kept)
    printNote(
      `Keeping ${flagOf(name as SettingName)}${value === true ? '' : ` ${shownStore(`${value}`)}`} from the last start. Use --reset-rules to drop it.`,
    );
  return Object.fromEntries(kept);
}

export async function upCommand(given: UpOptions): Promise<number> {
  const last = readLastStart(given.data);
  if (!last.ok) return reportError(last.error, given.json);
  const options = withPreviousGroup(given, last.value);
  const wrong = groupMismatch(options, last.value) ?? missingStoreCredentials(options, last.value);
  if (wrong) return reportError(wrong, options.json);
  const kept = keptRules(options, last.value);
  if (options.nodes !== undefined || options.file !== undefined)
    return upGroupCommand(options, kept, last.value?.nodes ?? []);
  const settings = { ...gatewayDefaults(options), ...kept, ...settingsAmong(options) };
  const { cluster, nats, directHost, join, joinSecret, joinSecretFile, trustedKeys } = settings;
  // Any of these settings implies a cluster, and a directory that has joined one stays a member.
  const isMember =
    [cluster, nats, directHost, join, joinSecret, joinSecretFile, trustedKeys].some(Boolean) ||
    isInCluster(options.data);
  for (const problem of unusedSettings(options, isMember)) printNote(`warning: ${problem}`);
  if (isMember) warnOfJoinSettings(options, settings);
  warnIfTyped(options, { takeOver: '--take-over' }, 'without --nodes or --file');
  const timeline = new Timeline('up', options);
  const started = await startLocalNode({
    dataDir: options.data,
    settings,
    isMember,
    endsByInterrupt: true,
    keepsRules: true,
    precondition: () => checkHttpPort(options),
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
    // No report is written into a directory that another node is using.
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
  const gateway = await startGatewayProcess(options, node);
  const { id, metricsUrl } = node;
  await timeline.report('done', asJson({ node: id, pid: process.pid, metricsUrl }));
  if (options.json)
    printJson({
      ready: {
        node: node.id,
        pid: process.pid,
        dataDir: options.data,
        httpUrl: gateway?.url ?? null,
        metricsUrl: node.metricsUrl ?? null,
      },
    });
  else {
    if (node.metricsUrl) printLine(`Metrics: ${node.metricsUrl}`);
    if (gateway?.url) printLine(`HTTP API and console: ${gateway.url}`);
    printLine(`Node ${node.id} is ready, with data in ${options.data}. Press Ctrl-C to stop.`);
  }
  const stopMonitors = startFeatureMonitors(options.data);
  const stopChecks = startChecks(options, timeline);
  limitHeapGrowth();
  await node.ended;
  stopChecks();
  stopMonitors();
  await gateway?.close();
  await control.value.close();
  await node.close();
  return 0;
}
