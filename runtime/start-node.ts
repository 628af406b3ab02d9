/**
 * Starts a node. Its stores, key, skills and cluster are opened in that order, and closed in
 * reverse.
 */

import { resolve } from 'node:path';
import { readTools } from '../actors/index.ts';
import {
  DATA_FORMAT,
  failure,
  type Log,
  type NodeId,
  type Result,
  settingOf,
  success,
  unknownOption,
} from '../contracts/index.ts';
import { checkTerms } from '../contracts/schemas.ts';
import { inEmptyContext, VERSION } from '../host/index.ts';
import { readSchedules } from '../runs/index.ts';
import { unresolvedDamage } from '../store/index.ts';
import {
  type ExportConfig,
  ignoredSettings,
  LOG_FOLDER,
  type Logging,
  type Metrics,
  metricPush,
  startMetrics,
} from '../telemetry/index.ts';
import { withoutPassword } from '../transport/index.ts';
import { hasOwnValues, openClusterKeyValue, shareOwnValues } from './cluster/cluster-key-value.ts';
import { openNodeLog } from './cluster/open-node-log.ts';
import { refuseAmbiguousAtStart } from './cluster-config/ambiguous-schedules.ts';
import { readCache } from './cluster-config/config-cache.ts';
import { flawOfHosts } from './config-files/effects-file.ts';
import { closeStores, markedFormat, StartAttempt } from './data-directory/index.ts';
import type { FeatureEntry } from './features/feature.ts';
import { joinGuardReader, standaloneHook } from './features/standalone-hooks.ts';
import { inheritOrders } from './halt/inherit-orders.ts';
import { invalidEndpoints, type OpenEndpoints } from './node-endpoints.ts';
import { START_NODE_OPTIONS } from './node-option-names.ts';
import type { NodeOptions } from './node-options.ts';
import { type NodePorts, realNode } from './node-ports.ts';
import { resolveAliases } from './option-aliases.ts';
import { RunningNode } from './running-node.ts';
import { NodeSkills } from './services/node-skills.ts';
import type { SkeinNode } from './skein-node.ts';

/** Validates the options at run time, because JavaScript callers can pass anything. */
function invalidOption(options: NodeOptions): Result<never> | undefined {
  for (const name of [
    'threads',
    'slotsPerThread',
    'hostMemoryMiB',
    'warmHosts',
    'threadHeapMiB',
  ] as const) {
    const found = options[name];
    const { takes, read } = settingOf(name === 'slotsPerThread' ? 'slots' : name).kind;
    if (found !== undefined && read(String(found)) === undefined)
      return failure('ARGUMENT_INVALID', { argument: name, found: String(found), expected: takes });
  }
  if (typeof options.hostMemoryMiB === 'string') {
    const found = `the string ${options.hostMemoryMiB}`;
    return failure('ARGUMENT_INVALID', {
      argument: 'hostMemoryMiB',
      found,
      expected: 'a number of MiB',
    });
  }
  for (const name of ['store', 'publicUrl'] as const) {
    const { takes, read } = settingOf(name).kind;
    // The value is not quoted, because it may contain a password.
    const found = 'an invalid address';
    if (options[name] !== undefined && read(String(options[name])) === undefined)
      return failure('ARGUMENT_INVALID', { argument: name, found, expected: takes });
  }
  const { legacy = [] } = options;
  const behaviours = settingOf('legacy').kind;
  if (!Array.isArray(legacy) || (legacy.length > 0 && !behaviours.read(legacy.join())))
    return failure('ARGUMENT_INVALID', {
      argument: 'legacy',
      found: JSON.stringify(legacy),
      expected: 'a list with sorted-keys, undated-recall or both',
    });
  const spans = settingOf('exportSpans').kind;
  if (options.exportSpans !== undefined && !spans.read(options.exportSpans))
    return failure('ARGUMENT_INVALID', {
      argument: 'exportSpans',
      found: JSON.stringify(options.exportSpans),
      expected: spans.takes,
    });
  const { storeMiB = 1 } = options;
  if (!Number.isSafeInteger(storeMiB) || storeMiB < 1)
    return failure('ARGUMENT_INVALID', {
      argument: 'storeMiB',
      found: String(storeMiB),
      expected: 'a whole number of MiB',
    });
  const retention = invalidRetention(options);
  if (retention) return retention;
  const { trustedKeys, join, memberKeysFile } = options.cluster ?? {};
  if (trustedKeys && (join ?? memberKeysFile) !== undefined)
    return failure('ARGUMENT_INVALID', {
      argument: 'trustedKeys',
      found: `trustedKeys together with ${join === undefined ? 'memberKeysFile' : 'an invitation'}`,
      expected: 'only one of them, because each defines the members of the cluster',
    });
  const backends = ['default', 'in-memory', ...Object.keys(options.memoryBackends ?? {})];
  const backend = options.effects?.memoryBackend;
  if (backend !== undefined && !backends.includes(backend))
    return failure('ARGUMENT_INVALID', {
      argument: 'effects.memoryBackend',
      found: backend,
      expected: `one of ${backends.join(', ')}`,
    });
  const reranker = options.effects?.memoryReranker;
  if (reranker !== undefined && !Object.hasOwn(options.effects?.llm ?? {}, reranker))
    return failure('ARGUMENT_INVALID', {
      argument: 'effects.memoryReranker',
      found: reranker,
      expected: 'the name of a model under `llm`',
    });
  const hosts = options.effects?.hosts && flawOfHosts(options.effects.hosts);
  if (hosts) return failure('ARGUMENT_INVALID', { argument: 'effects', ...hosts });
  const terms = options.terms && checkTerms(options.terms);
  return terms?.ok === false
    ? failure('CONFIG_INVALID', { file: 'terms', ...terms.mismatch })
    : undefined;
}

function invalidRetention({ keep, cluster }: NodeOptions): Result<never> | undefined {
  const refuse = (argument: string, found: string, expected: string): Result<never> =>
    failure('ARGUMENT_INVALID', { argument, found, expected });
  const periods = {
    'keep.actorKeysMs': keep?.actorKeysMs,
    'keep.auditMs': keep?.auditMs,
    'cluster.keepMembersMs': cluster?.keepMembersMs,
  };
  for (const [name, period] of Object.entries(periods))
    if (period !== undefined && !(Number.isFinite(period) && period > 0))
      return refuse(name, String(period), 'a positive number of milliseconds');
  if (keep?.auditArchive === undefined) return undefined;
  const { takes, read } = settingOf('auditArchive').kind;
  if (typeof keep.auditArchive !== 'string' || read(keep.auditArchive) === undefined)
    return refuse('keep.auditArchive', 'an invalid address', takes);
  return keep.auditMs === undefined
    ? refuse(
        '--audit-archive',
        'no retention period',
        '--keep-audit or keep.auditMs too, because only expired records are archived',
      )
    : undefined;
}

/** A node with a data directory also writes its log there. */
const loggingOf = ({ dataDir, log = { level: 'warn', format: 'plain' } }: NodeOptions): Logging =>
  dataDir === 'memory' ? log : { folder: resolve(dataDir, LOG_FOLDER), ...log };

/** Starts metrics when they are served to Prometheus, exported over OTLP, or both. */
async function openMetrics(
  { metrics }: NodeOptions,
  otlp: ExportConfig | undefined,
  node: NodeId,
  log: Log,
): Promise<Result<Metrics | undefined>> {
  if (!metrics && !otlp?.metrics) return success(undefined);
  if (!otlp?.metrics) return startMetrics(metrics, VERSION);
  return startMetrics(metrics, VERSION, await metricPush(node, VERSION, log, otlp.metricsEveryMs));
}

/**
 * Implements the public `startNode` for a list of features. `ports` replaces the machine in a
 * simulation.
 */
export async function startNodeWith(
  features: readonly FeatureEntry[],
  options: NodeOptions,
  ports: NodePorts = realNode,
  openEndpoints?: OpenEndpoints,
  checkEndpoints?: () => Promise<Result<void>>,
): Promise<Result<SkeinNode>> {
  const unknown = unknownOption('startNode', START_NODE_OPTIONS, options);
  if (unknown) return unknown;
  const resolved = resolveAliases(options);
  if (!resolved.ok) return resolved;
  const { dataDir, resumesRuns = true } = options;
  const isCounted = typeof dataDir === 'string' && dataDir !== 'memory' && resumesRuns;
  const attempt = isCounted ? new StartAttempt(dataDir, ports.clock) : undefined;
  // While the node waits for NATS between attempts, nothing else would keep the process alive.
  const release = ports.keepAlive?.();
  const hooks = { openEndpoints, checkEndpoints, attempt };
  // The node's timers, threads and servers would otherwise keep this caller's async context.
  const started = await inEmptyContext(() =>
    openNode(features, resolved.value, ports, hooks),
  ).finally(release);
  if (started.ok) attempt?.succeeded();
  else attempt?.failed(started.error.code);
  return started;
}

interface StartHooks {
  readonly openEndpoints: OpenEndpoints | undefined;
  /** The endpoints open last, when an upgrade can no longer be undone. This tries them beforehand. */
  readonly checkEndpoints: (() => Promise<Result<void>>) | undefined;
  readonly attempt: StartAttempt | undefined;
}

async function openNode(
  features: readonly FeatureEntry[],
  options: NodeOptions,
  ports: NodePorts,
  { openEndpoints, checkEndpoints, attempt }: StartHooks,
): Promise<Result<SkeinNode>> {
  // A simulated node may do without worker threads.
  const wrong =
    invalidEndpoints(options) ?? (ports === realNode ? invalidOption(options) : undefined);
  if (wrong) return wrong;
  const tools = readTools(options.tools);
  if (!tools.ok) return tools;
  // A running node survives an invalid edit, but a starting one may have no schedules to keep.
  const { schedulesFile } = options;
  const schedules = schedulesFile ? await readSchedules(schedulesFile) : success(undefined);
  if (!schedules.ok) return schedules;
  const ambiguous = refuseAmbiguousAtStart(schedules.value ?? options.schedules, options);
  if (ambiguous) return ambiguous;
  const otlp = ports.otlp?.() ?? success(undefined);
  if (!otlp.ok) return otlp;
  if (options.exportAudit && !otlp.value?.logs)
    return failure('ARGUMENT_INVALID', {
      argument: 'exportAudit',
      found: 'no OpenTelemetry export of logs',
      expected: 'OTEL_EXPORTER_OTLP_ENDPOINT or OTEL_EXPORTER_OTLP_LOGS_ENDPOINT to be set',
    });
  const startedMs = ports.clock.monotonicMs();
  const phase = (name: string) =>
    options.onPhase?.({ name, elapsedMs: ports.clock.monotonicMs() - startedMs });
  const opened: (() => Promise<void>)[] = [];
  const failed = async <F>(failure: F): Promise<F> => {
    for (const close of opened.reverse()) await close();
    return failure;
  };
  const { dataDir, recoverJournal = false } = options;
  const checked =
    checkEndpoints && markedFormat(dataDir) !== DATA_FORMAT ? await checkEndpoints() : undefined;
  if (checked?.ok === false) return checked;
  const stores = await ports.openStores(dataDir, recoverJournal, phase);
  if (!stores.ok) return stores;
  opened.push(async () => stores.value.undoMigration?.());
  opened.push(() => closeStores(stores.value));
  const failedStarts = attempt?.begin();
  const { journal, recovered } = stores.value;
  const damage = await unresolvedDamage(journal, recovered[0]);
  phase('journal');
  const orders = dataDir === 'memory' ? success(undefined) : inheritOrders(dataDir);
  if (!orders.ok) return failed(orders);
  const configCache = dataDir === 'memory' ? success(undefined) : readCache(dataDir);
  if (!configCache.ok) return failed(configCache);
  const secret = ports.openKey(dataDir);
  if (!secret.ok) return failed(secret);
  const logging = loggingOf(options);
  const bindings = { node: secret.value.key.id, thread: 'main' };
  const log = ports.createLog({ ...logging, bindings });
  const ignored = ports.otlp ? ignoredSettings(process.env) : [];
  if (ignored.length > 0)
    log.warn('unsupported OpenTelemetry settings are ignored', { settings: ignored });
  const store =
    options.store === undefined
      ? undefined
      : standaloneHook(features, 'openBlobStore')(
          options.store,
          { timers: ports.timers, log },
          options.storeMiB ?? options.cluster?.streamStorageMiB?.blobs,
        );
  const skills = await NodeSkills.open(options, ports, log);
  if (!skills.ok) return failed(skills);
  opened.push(() => skills.value.close());
  phase('skills');
  const metrics = await openMetrics(options, otlp.value, secret.value.key.id, log);
  if (!metrics.ok) return failed(metrics);
  opened.push(async () => metrics.value?.close());
  const cluster = options.cluster
    ? await ports.openCluster(options, secret.value, log, joinGuardReader(features), journal)
    : success(undefined);
  if (!cluster.ok) return failed(cluster);
  const { keyValue } = stores.value;
  const { clock } = ports;
  const values = cluster.value
    ? openClusterKeyValue(cluster.value, keyValue, { clock, log })
    : keyValue;
  if (cluster.value && hasOwnValues(keyValue)) await shareOwnValues(values, log);
  if (cluster.value) phase(`NATS at ${withoutPassword(cluster.value.options.natsUrl)}`);
  const { key } = secret.value;
  const nodeLog = await openNodeLog(cluster.value, dataDir, ports, { journal, key, log });
  const node = new RunningNode(options, ports, {
    features,
    startedMs,
    failedStarts,
    log,
    logging,
    secret: { ...secret.value, life: cluster.value?.options.life ?? secret.value.life },
    values,
    damage,
    configCache: configCache.value,
    skills: skills.value,
    stores: { ...stores.value, journal: { ...(nodeLog?.journal ?? journal), store } },
    nodeLog,
    metrics: metrics.value,
    cluster: cluster.value,
    otlp: otlp.value,
  });
  const ready = await node.begin(phase, openEndpoints);
  if (ready.ok) return success(node);
  await node.close();
  await stores.value.undoMigration?.();
  return ready;
}
