/** The events of the objectives that the run index does not hold. A node counts them from its start. */

import type { SandboxStatus } from '../../actors/index.ts';
import type { Clock, Outcomes, Result, StartCounts, ThreadName } from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import type { ThreadGroup } from '../../supervisor/index.ts';
import { BUCKET_SECONDS } from '../../telemetry/index.ts';
import { threadCounts } from '../node-threads.ts';
import { RecentOutcomes } from './recent-outcomes.ts';
import { ThreadTotals } from './thread-totals.ts';

/** The built-in skills that bring documents and media into a cluster. */
export const INGESTION_SKILLS: readonly string[] = ['file_parse', 'media_probe', 'index_add'];

/** A thread that hangs must not delay the figures of the others by more than this. */
const SAMPLE_MS = 500;

/** The starts and crashes since a node started. */
export type NodeStarts = Readonly<Record<'hosts' | 'threads', StartCounts>>;

export interface IndicatorParts {
  readonly clock: Clock;
  readonly system: ActorSystem;
  readonly group: ThreadGroup;
  readonly names: readonly ThreadName[];
  readonly dispatches: RecentOutcomes;
  readonly sandboxOf: (thread: ThreadName, timeoutMs: number) => Promise<Result<SandboxStatus>>;
  /** Returns the totals of the calls that this node has delegated, if it is in a cluster. */
  readonly delegations: () => Promise<
    Readonly<Record<'completed' | 'failed' | 'unknown', number>> | null | undefined
  >;
}

export class NodeIndicators {
  readonly ingestion = new RecentOutcomes();
  readonly #parts: IndicatorParts;
  readonly #clock: Clock;
  readonly #models = new RecentOutcomes();
  /** A call is good for each threshold that it meets. */
  readonly #modelLatency = new Map(BUCKET_SECONDS.map((each) => [each, new RecentOutcomes()]));
  readonly #delivery = new RecentOutcomes();
  readonly #delegation = new RecentOutcomes();
  readonly #starts = new RecentOutcomes();
  readonly #hosts = new ThreadTotals({ started: 0, failed: 0, crashed: 0 });
  readonly #messages = new ThreadTotals({ delivered: 0, undelivered: 0 });

  constructor(parts: IndicatorParts) {
    this.#parts = parts;
    this.#clock = parts.clock;
  }

  /** `code` is OK, CANCELLED or an error code. */
  readonly countModelCall = (code: string, seconds: number): void => {
    const nowMs = this.#clock.monotonicMs();
    if (code !== 'CANCELLED') this.#models.count(nowMs, code === 'OK');
    for (const [threshold, calls] of this.#modelLatency) calls.count(nowMs, seconds <= threshold);
  };

  async starts(): Promise<NodeStarts> {
    const { group, names, sandboxOf } = this.#parts;
    const epochs = names.map((name) => group.epochOf(name));
    const statuses = await Promise.all(names.map((name) => sandboxOf(name, SAMPLE_MS)));
    for (const [at, name] of names.entries()) {
      const [status, epoch] = [statuses[at], group.epochOf(name)];
      if (status?.ok && status.value.starts && epoch === epochs[at])
        this.#hosts.record(name, epoch, status.value.starts);
    }
    return { hosts: { ...this.#hosts.totals }, threads: group.starts };
  }

  /** Reads the counters that other parts keep. An event belongs to the window in which it is sampled. */
  async sample(): Promise<NodeStarts> {
    const { system, group, names, delegations } = this.#parts;
    const epochs = new Map<string, number>(names.map((name) => [name, group.epochOf(name)]));
    const [{ hosts, threads }, counts, delegated] = await Promise.all([
      this.starts(),
      threadCounts(system, group),
      delegations(),
    ]);
    for (const [thread, { delivered, undelivered }] of counts)
      this.#messages.record(thread, epochs.get(thread) ?? 0, { delivered, undelivered });
    const nowMs = this.#clock.monotonicMs();
    const { delivered, undelivered } = this.#messages.totals;
    const { completed = 0, failed = 0, unknown = 0 } = delegated ?? {};
    this.#delivery.advanceTo(nowMs, { succeeded: delivered, failed: undelivered });
    this.#delegation.advanceTo(nowMs, { succeeded: completed, failed: failed + unknown });
    this.#starts.advanceTo(nowMs, {
      succeeded: hosts.started + threads.started,
      failed: hosts.failed + threads.failed,
    });
    return { hosts, threads };
  }

  /** Returns the events since a monotonic time, by the name of their objective. */
  since(sinceMs: number, modelLatencySeconds: number): Readonly<Record<string, Outcomes>> {
    const modelLatency = this.#modelLatency.get(modelLatencySeconds);
    return {
      dispatch: this.#parts.dispatches.since(sinceMs),
      delivery: this.#delivery.since(sinceMs),
      delegation: this.#delegation.since(sinceMs),
      models: this.#models.since(sinceMs),
      ...(modelLatency && { 'model-latency': modelLatency.since(sinceMs) }),
      starts: this.#starts.since(sinceMs),
      ingestion: this.ingestion.since(sinceMs),
    };
  }
}
