/** The order in which the parts of a node start and stop. */

import { join } from 'node:path';
import { splitActorKey } from '../actors/index.ts';
import { type Result, skeinError, success, within } from '../contracts/index.ts';
import { operatingSystem } from '../host/index.ts';
import { ScheduledRuns } from '../runs/index.ts';
import { describePortableLevel } from '../sandbox/index.ts';
import { LOG_FOLDER } from '../telemetry/index.ts';
import { ISOLATED_ERROR, type NodeVirtual, openNodeVirtual } from './cluster/node-virtual.ts';
import { closeStores } from './data-directory/index.ts';
import { DRAIN_MS } from './main-thread.ts';
import type { NodeParts } from './node-parts.ts';
import { sandboxStatuses } from './node-status.ts';
import { timeTurns } from './observability/run-metrics.ts';
import { startExport } from './observability/telemetry-export.ts';
import { auditTo } from './policy/audit-operator.ts';
import { ActorBrowser } from './queries/actor-browser.ts';
import { ActorRepairs } from './services/actor-repairs.ts';
import { NodeActors, termsOfActors } from './services/durable-actors.ts';
import type { SkeinNode } from './skein-node.ts';

/** How long calls in flight may take by default when the node stops. Kubernetes kills a container after 30 s. */
const GRACE_MS = 25_000;

type OnPhase = (name: string) => void;

export class NodeLifecycle {
  readonly #parts: NodeParts;
  #endExport: () => Promise<void> = async () => undefined;

  constructor(parts: NodeParts) {
    this.#parts = parts;
  }

  /** Starts everything that the first run needs, or returns why the node cannot work. */
  async start(node: Pick<SkeinNode, 'execute' | 'query'>, phase: OnPhase): Promise<Result<void>> {
    const parts = this.#parts;
    const { membership: place, services } = parts;
    const { ports, main } = parts.base;
    const linked = await main.linked();
    if (!linked.ok) return linked;
    const prepared = await services.effects.prepare();
    if (!prepared.ok) return prepared;
    phase(`threads ${main.names.join(', ')}`);
    await services.rules.begin();
    await parts.features.start();
    const joined = await place?.join();
    if (joined?.ok === false) return joined;
    if (place) phase('cluster connection');
    const configured = await parts.config.start();
    if (!configured.ok) return configured;
    // The other nodes must know this one's tools before it starts a run that calls them.
    await parts.workflows.deployedTools?.add(parts.workflows.tools.names());
    const virtual = this.#openVirtual();
    if (!virtual.ok) return virtual;
    await this.#openHalts(virtual.value);
    if (place) phase('halt orders');
    const added = await parts.base.opened.skills.addActorFiles();
    if (!added.ok) return added;
    const sandboxed = await this.#awaitSandboxes();
    if (!sandboxed.ok) return sandboxed;
    const tried = await this.#tryLaterSteps(virtual.value);
    if (!tried.ok) return tried;
    // The previous release can use the data until this point, so every reason to refuse a start must come before it.
    const committed = await parts.upgrade.start();
    if (!committed.ok) return committed;
    if (parts.base.options.resumesRuns !== false)
      await parts.base.opened.stores.rewrite?.(main.system.log);
    await parts.tenants.start();
    this.#enter(phase);
    parts.triggers.failures.start();
    const hosted = await this.#hostActors(virtual.value);
    if (!hosted.ok) return hosted;
    phase('sandbox hosts');
    parts.schedules = new ScheduledRuns(virtual.value.actors, {
      schedules: new Map(),
      isRemoved: (name) => parts.config.isScheduleRemoved(name),
      node,
      timers: ports.timers,
      clock: ports.clock,
      random: ports.random,
      log: main.system.log,
    });
    const { schedules, config } = parts;
    if (config.schedules.size > 0) {
      const opened = await this.#deferDuringLoss(() => schedules.replace(config.schedules));
      if (!opened.ok) return opened;
    }
    await this.#startExport();
    parts.faultRelay.open((server) => place?.openFaultChannel(server));
    return this.#resumeRuns().finally(() => {
      parts.hasResumedRuns = true;
      parts.cleanup.start();
      parts.erasures.start();
      parts.jobs.start();
      void parts.health.watch();
      return parts.features.ready();
    });
  }

  async stop(graceMs = GRACE_MS): Promise<void> {
    const parts = this.#parts;
    const { membership: place } = parts;
    const { ports, main } = parts.base;
    const { skills, metrics, cluster, stores, values } = parts.base.opened;
    const { rules, halts, effects } = parts.services;
    parts.stopping.abort();
    parts.faultRelay.close();
    parts.partitioned?.reconsider();
    // Other nodes stop sending work. What they have already delegated has the same grace period.
    place?.describe('draining');
    parts.schedules?.close();
    await Promise.all([
      parts.runs.close(graceMs),
      place && within(ports.timers, graceMs, place.delegation.idle()),
    ]);
    parts.connected.close();
    parts.tenants.close();
    await parts.upgrade.close();
    await parts.config.close();
    rules.close();
    await parts.traces.close();
    await parts.virtual?.close();
    await parts.tracing.turns?.settle();
    await this.#endExport();
    rules.flushAudit();
    await parts.names.close();
    await halts.close();
    await parts.partitioned?.close();
    await main.system.shutdown({ drainMs: DRAIN_MS * 2 });
    // Callers have their outcomes by now, and the next node on this directory must find the socket free.
    await parts.endpoints?.close();
    await parts.features.stop();
    await skills.close();
    await place?.leave();
    await metrics?.close();
    await main.close();
    await effects.close();
    await values.close();
    await parts.base.opened.nodeLog?.close();
    await cluster?.close();
    parts.retention.close();
    parts.localIndex.close();
    await closeStores(stores);
    parts.cleanup.close();
  }

  /** Without Linux the sandbox is weaker than the manual describes, so the operator is warned at each start. */
  async #awaitSandboxes(): Promise<Result<void>> {
    const statuses = await sandboxStatuses(this.#parts);
    for (const status of statuses) if (!status.ok) return status;
    const [first] = statuses;
    if (first?.ok && operatingSystem.name === 'portable')
      this.#parts.base.main.system.log.warn(describePortableLevel(first.value.level));
    return success(undefined);
  }

  /** Actors, schedules and resumed runs write the new format, so an upgrade first tries what they will open. */
  async #tryLaterSteps(virtual: NodeVirtual): Promise<Result<unknown>> {
    const { base, config, index, partitioned } = this.#parts;
    const { cluster, skills, stores } = base.opened;
    if (!stores.isUpgrading || cluster?.lossMonitor?.loss) return success(undefined);
    if (
      config.schedules.size > 0 ||
      skills.registry.list().some(({ manifest }) => manifest.actor)
    ) {
      const checked = await virtual.checkStorage();
      if (!checked.ok) return checked;
    }
    return partitioned || base.options.resumesRuns === false
      ? success(undefined)
      : index.unfinished();
  }

  #openVirtual(): Result<NodeVirtual> {
    const parts = this.#parts;
    const { options, ports, opened, main } = parts.base;
    const virtual = openNodeVirtual({
      system: main.system,
      ports,
      cluster: opened.cluster,
      settings: options.virtual ?? {},
      dataDir: options.dataDir,
      receiptsMs: options.keep?.actorKeysMs,
      recovers: options.recoverJournal ?? false,
      halted: () =>
        parts.services.halts.whole() ??
        (parts.partitioned?.isIsolated ? ISOLATED_ERROR : undefined),
      onTurn: opened.metrics && timeTurns(opened.metrics),
      members: parts.members,
      sendToRuns: parts.sendToRuns,
      publishesFailures: () => parts.triggers.failures.isInUse,
      admitGrowth: (key, bytes) =>
        parts.storage.admitNow(splitActorKey(key).tenant, 'actors', bytes),
      snapshotBytes: ports.snapshotBytes,
      openTable: ports.openActorTable,
    });
    if (!virtual.ok) return virtual;
    parts.virtual = virtual.value;
    parts.work.observe(virtual.value.actors);
    virtual.value.actors.observeTurns(parts.faults.turns.add);
    if (parts.tracing.turns) virtual.value.actors.observeTurns(parts.tracing.turns.addTurn);
    parts.admission.onDrain(() => virtual.value.actors.yieldAll());
    return virtual;
  }

  #openHalts({ actors }: NodeVirtual): Promise<void> {
    const parts = this.#parts;
    const { halts, pool, keepers, effects } = parts.services;
    return halts.open({
      pool,
      keepers,
      effects: effects.poolArgs.effects,
      place: parts.membership,
      runs: parts.runs,
      virtual: actors,
      definitions: parts.base.opened.skills.definitions,
      onWhole: () => {
        parts.advertise();
        actors.reconsider();
        void this.#addHaltedActorFiles();
      },
    });
  }

  /** Adds the actor files that the node could not evaluate because it started while halted. */
  async #addHaltedActorFiles(): Promise<void> {
    const { actors, base, services } = this.#parts;
    const { skills, log } = base.opened;
    if (!actors || !skills.hasActorFilesLeft || services.halts.whole()) return;
    for (const result of [await skills.addActorFiles(), await actors.host()])
      if (!result.ok) log.error('cannot add an actor file', { reason: result.error.message });
  }

  /** The node becomes a member only after it has read the cluster's halt orders, so that it gets no work before. */
  #enter(phase: OnPhase): void {
    const { membership: place } = this.#parts;
    const { cluster, skills, stores } = this.#parts.base.opened;
    if (!place || !cluster) return;
    this.#parts.advertise();
    place.enter();
    phase(`cluster ${place.name}`);
    skills.follow((log) => cluster.openPackages(log, stores.journal.store));
  }

  #hostActors(virtual: NodeVirtual): Promise<Result<void>> {
    const parts = this.#parts;
    const { options, opened, main } = parts.base;
    const { pool, effects, rules, kv } = parts.services;
    const actors = new NodeActors({
      system: main.system,
      registry: opened.skills.registry,
      deployments: parts.deployments.lookup,
      pool,
      log: opened.log,
      virtual: virtual.actors,
      faults: parts.faults.application,
      services: { ...effects.poolArgs, ...rules.poolArgs, kv },
      sharedKindsOf: parts.tenants.sharedKindsOf,
      refusalOf: (tenant) => effects.tenants.refusal(tenant),
      format: () => opened.stores.activeFormat?.(),
      isAlone: parts.membership === undefined,
      halted: parts.services.halts.judge,
      affinity: parts.affinity,
      terms: termsOfActors(effects.tenants, options, () => rules.hasFile),
    });
    parts.actors = actors;
    parts.actorBrowser = new ActorBrowser({
      system: main.system,
      members: parts.members,
      dead: () => parts.membership?.dead() ?? [],
      virtual: virtual.actors,
      sharedKindsOf: parts.tenants.sharedKindsOf,
      live: () => actors.live(),
      logFolder: options.dataDir === 'memory' ? undefined : join(options.dataDir, LOG_FOLDER),
      hiddenKinds: (tenant) => actors.hiddenKinds(tenant),
      turnsOf: (tenant) => actors.stored.versions.turns.of(tenant),
    });
    parts.actorRepairs = new ActorRepairs({
      browser: parts.actorBrowser,
      virtual: virtual.actors,
      hostDeployed: () => actors.hostDeployed(),
      isOperatorsKind: (kind) => actors.isOperatorsKind(kind),
      isLockedKind: (tenant, kind) => parts.deployments.lookup.isLockedName(tenant, kind),
      refusalOf: (tenant) => effects.tenants.refusal(tenant),
      format: () => opened.stores.activeFormat?.(),
      audit: auditTo(opened.stores.journal, main.system.log),
    });
    opened.skills.onTaken(() => actors.host());
    return this.#deferDuringLoss(() => actors.host());
  }

  /**
   * A node starts although NATS has lost data, so that it can report that. A step that fails meanwhile
   * is repeated once the data is back or the loss is accepted.
   */
  async #deferDuringLoss(step: () => Promise<Result<void>>): Promise<Result<void>> {
    const { cluster, log } = this.#parts.base.opened;
    const monitor = cluster?.lossMonitor;
    const done = await step();
    if (done.ok || done.error.code !== 'STATE_UNAVAILABLE' || !monitor?.loss) return done;
    const repeat = async (): Promise<void> => {
      await monitor.usable();
      if (this.#parts.stopping.signal.aborted) return;
      const repeated = await step();
      if (repeated.ok) return;
      log.error('a deferred startup step failed; will retry', { error: repeated.error });
      return repeat();
    };
    void repeat();
    return success(undefined);
  }

  async #startExport(): Promise<void> {
    const { options, ports, opened, main } = this.#parts.base;
    this.#endExport = await startExport(opened.otlp, main.system.node, {
      exportsAudit: options.exportAudit,
      spans: options.exportSpans,
      turns: this.#parts.tracing.queue,
      dataDir: options.dataDir,
      journal: opened.stores.journal,
      keyValue: opened.stores.keyValue,
      runs: this.#parts.localIndex,
      log: main.system.log,
      clock: ports.clock,
      timers: ports.timers,
    });
  }

  /** Resumes the runs that were unfinished when the node last stopped. */
  async #resumeRuns(): Promise<Result<void>> {
    const { index, partitioned, runs, base } = this.#parts;
    const { damage: reason } = base.opened;
    // If the journal has lost its tail, it is unknown what such a run has already done.
    const damage = reason && skeinError('RUN_INTERRUPTED', { runId: 'the run', reason });
    await partitioned?.open(damage || undefined);
    if (partitioned || base.options.resumesRuns === false) return success(undefined);
    const open = await index.open();
    if (damage && open.ok) await runs.events.failAll(open.value, damage);
    const unfinished = await index.unfinished();
    if (!unfinished.ok) return unfinished;
    runs.resume(unfinished.value);
    void runs.wakeDue();
    await this.#parts.flow.hostIfNeeded();
    return success(undefined);
  }
}
