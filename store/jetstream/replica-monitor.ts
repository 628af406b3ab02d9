/**
 * Keeps a cluster's streams at their number of replicas while a node runs, and reports their
 * copies. A stream that was created while a NATS server was down gains its replicas here.
 */
import {
  type Log,
  NATS_UPGRADE_ADVICE,
  type Result,
  reasonOf,
  type TimerHandle,
  type Timers,
  within,
} from '../../contracts/index.ts';
import type { Nats } from '../../transport/index.ts';
import {
  managerOf,
  type Replication,
  readReplication,
  streamNamesOf,
} from './replication-report.ts';
import { DEFAULT_REPLICAS, findStream, scaleStream } from './streams.ts';
import { describeUnsafeServers } from './unsafe-servers.ts';

export interface ReplicaMonitorOptions {
  /** Opens the monitor's own connection. */
  readonly dial: () => Promise<Result<Nats>>;
  readonly cluster: string;
  /** The `replicas` setting. */
  readonly replicas: number | undefined;
  /** Whether the node assumes that no acknowledged write is lost, which takes three copies. */
  readonly reliesOnReplicas?: boolean;
  readonly timers: Timers;
  readonly log: Log;
}

const SCALE_INTERVAL_MS = 30_000;
/** Status has to answer while NATS does not. */
const REPORT_WAIT_MS = 500;

const UNPLACED =
  'the NATS cluster has not placed three replicas, so losing one server can lose data; run three JetStream servers, and if three are running, restart them one at a time';
const RELIES_ON_MISSING =
  '--separate-replicas is set, or mayLoseWrites is false, without three replicas, so an actor may run twice after a power loss; remove the setting, or run three NATS servers';

/** Adjusts the replicas of a cluster's streams periodically, and reports their copies. */
export class ReplicaMonitor {
  readonly #options: ReplicaMonitorOptions;
  /**
   * The streams that have had the `replicas` setting applied. It is applied once, so that nodes
   * with different settings do not undo each other's changes forever.
   */
  readonly #applied = new Set<string>();
  #dialled: Promise<Result<Nats>> | undefined;
  #reading: Promise<void> | undefined;
  #latest: Replication | null = null;
  #timer: TimerHandle | undefined;
  #hasWarned = false;
  #hasLoggedUnsafe = false;
  #isClosed = false;

  constructor(options: ReplicaMonitorOptions) {
    this.#options = options;
    void this.#scaleAll();
  }

  /**
   * Returns the current copies, or the previous answer if NATS is slow. Null while NATS is
   * unreachable.
   */
  async report(): Promise<Replication | null> {
    this.#reading ??= this.#read().finally(() => {
      this.#reading = undefined;
    });
    await within(this.#options.timers, REPORT_WAIT_MS, this.#reading);
    return this.#latest;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    const closing = this.#dialled?.then((nats) => (nats.ok ? nats.value.close() : undefined));
    // A connection attempt to a frozen server must not delay the node's shutdown.
    if (closing) await within(this.#options.timers, REPORT_WAIT_MS, closing);
  }

  async #connected(): Promise<Nats | undefined> {
    if (this.#isClosed) return undefined;
    this.#dialled ??= this.#options.dial();
    const nats = await this.#dialled;
    if (!nats.ok) this.#dialled = undefined;
    return nats.ok && nats.value.isConnected() ? nats.value : undefined;
  }

  async #read(): Promise<void> {
    const nats = await this.#connected();
    this.#latest = nats ? await readReplication(nats, this.#options.cluster) : null;
  }

  async #scaleAll(): Promise<void> {
    const { cluster, timers, log } = this.#options;
    const nats = await this.#connected();
    // A single server has no replicas to adjust.
    if (nats?.connection.info?.cluster)
      for (const stream of streamNamesOf(cluster))
        await this.#scale(nats, stream).catch((thrown: unknown) =>
          log.debug('stream replicas were not adjusted', { stream, reason: reasonOf(thrown) }),
        );
    if (nats) await this.#logUnsafeServers(nats);
    if (nats) await this.#warnOfTooFewCopies(nats);
    if (!this.#isClosed) this.#timer = timers.after(SCALE_INTERVAL_MS, () => void this.#scaleAll());
  }

  async #logUnsafeServers(nats: Nats): Promise<void> {
    const { cluster, log } = this.#options;
    if (this.#hasLoggedUnsafe || !(await describeUnsafeServers(nats))) return;
    const unsafe = (await readReplication(nats, cluster))?.unsafe;
    if (unsafe === undefined) return;
    this.#hasLoggedUnsafe = true;
    log.error(`${unsafe}. ${NATS_UPGRADE_ADVICE}`);
  }

  async #warnOfTooFewCopies(nats: Nats): Promise<void> {
    const { reliesOnReplicas, replicas, cluster, log } = this.#options;
    const expectsThree = replicas === undefined && Boolean(nats.connection.info?.cluster);
    if (!(reliesOnReplicas || expectsThree) || this.#hasWarned) return;
    const copies = (await readReplication(nats, cluster))?.configured;
    if (!copies || copies >= DEFAULT_REPLICAS) return;
    this.#hasWarned = true;
    if (expectsThree) log.warn(UNPLACED, { copies });
    if (reliesOnReplicas) log.warn(RELIES_ON_MISSING, { copies });
  }

  async #scale(nats: Nats, stream: string): Promise<void> {
    const { replicas, log } = this.#options;
    if (this.#applied.has(stream)) return;
    const jsm = await managerOf(nats);
    const found = await findStream(jsm, stream);
    if (!found) return;
    const from = found.config.num_replicas;
    const to = (await scaleStream(jsm, found, replicas)).config.num_replicas;
    if (replicas !== undefined) this.#applied.add(stream);
    if (to !== from) log.info('stream replicas changed', { stream, from, to });
  }
}
