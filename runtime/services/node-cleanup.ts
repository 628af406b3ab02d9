/** Deletes what has expired outside runs, and compacts the node's databases. `Retention` deletes runs. */

import { join } from 'node:path';
import {
  cleanupIntervalOf,
  isOutage,
  type KeyValue,
  type Log,
  type NodeId,
  type Ports,
  reasonOf,
  sleep,
  type TimerHandle,
  valueIn,
} from '../../contracts/index.ts';
import { periodsOf } from '../../runs/index.ts';
import { AuditArchive, AuditRetention, Compactor } from '../../store/index.ts';
import { LOG_FOLDER, removeLogsBefore, SPAN_FOLDER } from '../../telemetry/index.ts';
import type { DeploymentUpkeep } from '../deployments/upkeep.ts';
import type { NodeOptions } from '../node-options.ts';
import { auditExportedTo } from '../observability/export-cursors.ts';
import type { OpenedNode } from '../opened-node.ts';
import type { NodeTriggers } from '../triggers/node-triggers.ts';
import type { NodeUsage } from '../usage/node-usage.ts';
import type { NodeActors } from './durable-actors.ts';

export interface NodeCleanupParts {
  readonly options: NodeOptions;
  readonly opened: OpenedNode;
  readonly ports: Pick<Ports, 'clock' | 'timers'>;
  readonly log: Log;
  readonly isGuest: boolean;
  readonly usage: Pick<NodeUsage, 'flush'>;
  readonly triggers: Pick<NodeTriggers, 'resume'>;
  readonly deployments: DeploymentUpkeep;
  readonly actors: () => NodeActors | undefined;
  /** Returns the other running nodes of the cluster, or undefined while they are not known. */
  readonly others: () => readonly NodeId[] | undefined;
}

/** A step of compaction takes a few milliseconds, and steps in a row would delay a busy node. */
const COMPACTION_PAUSE_MS = 20;
/** The interval of compaction, the delay of every first pass, and that after a failed one. */
const SOON_MS = 5_000;
const DEPLOYMENTS_MS = 300_000;
const USAGE_MS = 10_000;
/** Fewer failures in a row, as in a leader election, are not worth a warning. */
const WARN_FAILURES = 3;

export class NodeCleanup {
  readonly #parts: NodeCleanupParts;
  readonly #compactor: Compactor;
  readonly #timers = new Map<string, TimerHandle>();
  readonly #problems = new Map<string, string>();
  #isClosed = false;

  constructor(parts: NodeCleanupParts) {
    this.#parts = parts;
    this.#compactor = new Compactor(parts.options.dataDir, () =>
      sleep(parts.ports.timers, COMPACTION_PAUSE_MS),
    );
  }

  /** Why expired data is piling up. */
  get problem(): string | undefined {
    return [...this.#problems.values()].join('; ') || undefined;
  }

  /** Call this once the node has started, because an earlier release cannot open a compacted file. */
  start(): void {
    const { options, opened, ports } = this.#parts;
    const { keep, dataDir, resumesRuns } = options;
    if (resumesRuns === false) return;
    const { succeededMs, failedMs } = periodsOf(keep);
    const everyMs = cleanupIntervalOf(succeededMs);
    if (dataDir !== 'memory') {
      this.#repeat('the databases are not compacted', SOON_MS, () => this.#compactor.compact());
      // Log lines quote the errors of runs, and whatever their code has logged.
      this.#repeat('expired log files are not deleted', everyMs, async () => {
        const beforeMs = ports.clock.wallMs() - Math.max(succeededMs, failedMs);
        for (const folder of [LOG_FOLDER, SPAN_FOLDER])
          removeLogsBefore(join(dataDir, folder), beforeMs);
      });
    }
    this.#repeat('expired ctx.kv values are not deleted', everyMs, async () => {
      await deleteExpired(opened.stores.keyValue);
      if (opened.cluster && this.#isLeader()) await deleteExpired(opened.values);
    });
    this.#repeat(
      'the schedules and waiting events of tenants are not started',
      SOON_MS,
      async () => {
        const resumed = await this.#parts.triggers.resume();
        if (!resumed.ok && !isOutage(resumed.error)) valueIn(resumed);
      },
    );
    this.#repeat('the usage of tenants is not counted', USAGE_MS, async () => {
      const flushed = await this.#parts.usage.flush();
      if (!flushed.ok && !isOutage(flushed.error)) valueIn(flushed);
    });
    this.#maintainDeployments();
    const periodMs = keep?.auditMs;
    if (periodMs === undefined) return;
    const audit = this.#auditRetention();
    this.#repeat('expired audit records are not deleted', cleanupIntervalOf(periodMs), () =>
      audit.trim(ports.clock.wallMs() - periodMs),
    );
  }

  /** Removes the traces of deleted rows from the databases now. Rejects if that fails. */
  async scrub(): Promise<void> {
    if (this.#parts.options.dataDir !== 'memory') await this.#compactor.scrub();
  }

  /** Call this right after the stores have been closed. */
  close(): void {
    this.#isClosed = true;
    for (const timer of this.#timers.values()) timer.cancel();
    this.#compactor.close();
  }

  readonly #pause = (): Promise<void> =>
    new Promise((resolve) => void this.#parts.ports.timers.immediate(resolve));

  #maintainDeployments(): void {
    const { deployments, actors, opened } = this.#parts;
    const isLeader = (): boolean => !opened.cluster || this.#isLeader();
    this.#repeat('unused deployments are not deleted', DEPLOYMENTS_MS, () =>
      deployments.deleteUnused(isLeader()),
    );
    this.#repeat('deployments are not kept up to date', SOON_MS, async () => {
      const hosted = await actors()?.hostDeployed();
      if (isLeader()) await deployments.followReplicas();
      // An outage has alerts of its own.
      if (hosted?.ok === false && !isOutage(hosted.error)) valueIn(hosted);
    });
  }

  #auditRetention(): AuditRetention {
    const { options, opened, others } = this.#parts;
    const { journal, keyValue } = opened.stores;
    const address = options.keep?.auditArchive;
    return new AuditRetention({
      journal,
      key: opened.secret.key,
      nodeLog: opened.nodeLog,
      archive: address === undefined ? undefined : new AuditArchive(address),
      exportedTo: options.exportAudit ? () => auditExportedTo(keyValue) : undefined,
      trimsFor: (node) => this.#isLeader() && others()?.includes(node as NodeId) === false,
      pause: this.#pause,
    });
  }

  /** One node cleans up for the cluster. If two do so for a moment, they only repeat each other's work. */
  #isLeader(): boolean {
    const { opened, others, isGuest } = this.#parts;
    const self = opened.secret.key.id;
    const operatorOf = (node: NodeId) => opened.cluster?.operatorOf(node);
    const precedes = (node: NodeId): boolean =>
      node < self && operatorOf(node) === operatorOf(self);
    return !isGuest && others()?.some(precedes) === false;
  }

  #repeat(problem: string, everyMs: number, work: () => Promise<void>): void {
    const { ports, log } = this.#parts;
    let failures = 0;
    const schedule = (delayMs: number): void => {
      if (!this.#isClosed)
        this.#timers.set(
          problem,
          ports.timers.after(delayMs, () => void pass()),
        );
    };
    const pass = async (): Promise<void> => {
      try {
        await work();
        failures = 0;
        this.#problems.delete(problem);
      } catch (thrown) {
        const reason = reasonOf(thrown);
        if (++failures === WARN_FAILURES) log.warn(problem, { reason });
        if (failures >= WARN_FAILURES) this.#problems.set(problem, `${problem}: ${reason}`);
      }
      schedule(failures > 0 ? Math.min(everyMs, failures * SOON_MS) : everyMs);
    };
    schedule(SOON_MS);
  }
}

async function deleteExpired(store: KeyValue): Promise<void> {
  if (store.deleteExpired) valueIn(await store.deleteExpired());
}
