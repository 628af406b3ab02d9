/** `skein doctor`: checks each layer from the bottom up, and names the first that fails. */

import { existsSync } from 'node:fs';
import { basename } from 'node:path';
import { ControlClient, controlSocket } from '../../api/index.ts';
import { type ClusterJson, readClusterPlace, urlToDial } from '../../cluster/index.ts';
import { failure, isSafeName, type NodeId, printable } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { type CheckReport, runDoctor } from '../../ops/index.ts';
import { inspectNodeKey, nodeDirsIn } from '../../runtime/data-directory/index.ts';
import type { ProbeResult } from '../../runtime/index.ts';
import { silentLog } from '../../telemetry/index.ts';
import { settingFlags } from '../shared/flags.ts';
import {
  bold,
  dim,
  type GlobalOptions,
  green,
  printJson,
  printLine,
  red,
  reportError,
  wrap,
} from '../shared/output.ts';
import { asJson, type Step, saveReport, timed } from '../shared/report.ts';
import { findRunning, type Running, unresponsiveError } from '../shared/running.ts';
import { printTable } from '../shared/table.ts';
import { warnIfTyped } from '../shared/unused-flags.ts';

export interface DoctorCommandOptions extends GlobalOptions {
  readonly nats?: string;
  readonly natsCreds?: string;
  readonly natsCa?: string;
  readonly cluster?: string;
  readonly production?: boolean;
}

/** Returns the names of a group's nodes that respond directly. */
async function respondingNodes(dataDir: string): Promise<readonly string[]> {
  const [, ...folders] = nodeDirsIn(dataDir);
  const found = folders.map(async (each) => ((await findRunning(each)) ? [basename(each)] : []));
  return (await Promise.all(found)).flat();
}

const REACH_MS = 3_000;

/** Returns whether the node on `dataDir` gets an answer from another node. */
async function reaches(dataDir: string, other: NodeId): Promise<boolean> {
  const request = { nodes: [other], timeoutMs: REACH_MS };
  const client = new ControlClient(dataDir);
  const probed = await client.post<readonly ProbeResult[]>('/v1/nodes/self/reach', request);
  return probed.ok && probed.value[0]?.answer === 'answered';
}

export async function doctorCommand(options: DoctorCommandOptions): Promise<number> {
  const { data: dataDir, json } = options;
  const hung = await unresponsiveError(dataDir);
  if (hung) return reportError(hung, json);
  const running = await findRunning(dataDir);
  const place = readClusterPlace(dataDir);
  const kept = place.ok ? place.value : undefined;
  const cluster = options.cluster ?? running?.cluster ?? kept?.cluster ?? 'default';
  if (!isSafeName(cluster) || cluster.includes('.')) {
    const expected = 'a name of letters, digits, "-" and "_"';
    const details = { argument: 'cluster', found: cluster.slice(0, 100), expected };
    return reportError(failure('ARGUMENT_INVALID', details).error, json);
  }
  const access = accessOf(options, running ?? storedNatsSettings(kept), kept);
  if (!access) warnIfTyped(options, settingFlags('natsCreds', 'natsCa'), 'without --nats');
  const asked = await Promise.all(
    (running?.group ?? []).map(async ({ name, dataDir: own }) => {
      const status = (await findRunning(own))?.status;
      return status ? [{ name, status, reaches: (other: NodeId) => reaches(own, other) }] : [];
    }),
  );
  const unsupervised = running ? [] : await respondingNodes(dataDir);
  const log = silentLog(realPorts.clock);
  const { elapsedMs, finish } = timed('doctor');
  const steps: Step[] = [];
  const diagnosis = await runDoctor({
    dataDir,
    cluster,
    ports: realPorts,
    log,
    // A clean shutdown removes the socket.
    wasKilled: !running && existsSync(controlSocket(dataDir).path),
    unsupervised,
    isProduction: options.production,
    probeActors: () => new ControlClient(dataDir).get('/v1/actor-queries/probe'),
    slowConsumers: running?.slowConsumers ?? null,
    ...(access ? { access } : {}),
    ...(running?.status ? { status: running.status } : {}),
    ...(running?.group ? { group: running.group, asked: asked.flat() } : {}),
    onCheck: (check) => {
      const { layer, verdict, found } = check;
      const detail = `${verdict}: ${found}`;
      steps.push({ name: layer, elapsedMs: elapsedMs(), ok: verdict !== 'fail', detail });
      if (!json && verdict !== 'skipped') show(check);
    },
  });
  const { failing, exitCode } = diagnosis;
  if (!json) {
    showSkipped(diagnosis.checks);
    if (failing) {
      const { layer, advice = '' } = failing;
      printLine(`\n${red('failing')} ${wrap(`${layer}. ${advice}`, 8)}`);
    } else printLine(`\n${green('No check failed.')}`);
  }
  const report = await saveReport(dataDir, finish(exitCode === 0, steps, asJson(diagnosis)), json);
  if (json)
    printJson({ ...diagnosis, groupNodes: running?.nodeNames ?? null, report: report ?? null });
  return exitCode;
}

type NatsSettings = Pick<Running, 'nats' | 'natsCredsFile' | 'natsCaFile'>;

/**
 * Returns the stored NATS settings, for when no node is running. An embedded server is down then
 * too.
 */
const storedNatsSettings = (place: ClusterJson | undefined): NatsSettings | undefined =>
  place && { nats: place.nats, natsCredsFile: place.natsCreds, natsCaFile: place.natsCa };

/** Flags take precedence over the settings of the running node. */
function accessOf(
  options: DoctorCommandOptions,
  running: NatsSettings | undefined,
  kept: ClusterJson | undefined,
) {
  const { nats, natsCreds, natsCa } = options;
  const url = nats ?? running?.nats;
  if (url === undefined) return undefined;
  const isSame = url === running?.nats;
  const credsFile = natsCreds ?? (isSame ? (running?.natsCredsFile ?? kept?.natsCreds) : undefined);
  const caFile = natsCa ?? (isSame ? (running?.natsCaFile ?? kept?.natsCa) : undefined);
  const key = inspectNodeKey(options.data);
  return {
    url: urlToDial(url, kept),
    credsFile,
    caFile,
    ...(key.ok && key.value ? { keySeed: key.value.seed } : {}),
  };
}

const MARKS: Readonly<Record<CheckReport['verdict'], string>> = {
  ok: green('ok'),
  warn: bold('warn'),
  fail: red('FAIL'),
  skipped: dim('skipped'),
};

/** Groups skipped checks by reason. */
function showSkipped(checks: readonly CheckReport[]): void {
  const skipped = checks.filter(({ verdict }) => verdict === 'skipped');
  for (const [why, same] of Map.groupBy(skipped, ({ found }) => found))
    printLine(
      `${MARKS.skipped} ${wrap(`${same.map(({ layer }) => layer).join(', ')}: ${printable(why)}`, 8)}`,
    );
}

function show({ layer, verdict, found, advice }: CheckReport): void {
  const rows = [[MARKS[verdict], layer, printable(found)]];
  if (advice !== undefined) rows.push(['', '', advice]);
  printTable(rows, { gap: 1, widths: [7, 19], fit: 'wrap' });
}
