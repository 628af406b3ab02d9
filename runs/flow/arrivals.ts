/**
 * Tells up to which time of acceptance a workflow's runs have reached their first gates. That takes a
 * request to every node, so the runs of a workflow share the answers.
 */
import { keepNewest, type Ports, RequestCoalescer, type Result } from '../../contracts/index.ts';
import type { RunRecord } from '../history/run-record.ts';
import type { RunFilter, RunSummary } from '../history/run-summary.ts';
import type { AcceptanceClock } from './acceptance-clock.ts';
import type { FlowScope } from './gate-messages.ts';

export interface ArrivalsParts {
  readonly ports: Pick<Ports, 'clock' | 'timers'>;
  readonly acceptance: () => AcceptanceClock;
  /** Searches the runs of the whole cluster. */
  readonly search: (filter: RunFilter) => Promise<Result<readonly RunSummary[]>>;
}

interface Watermark {
  readonly askedAtMs: number;
  /** The time of acceptance of the earliest run that had not arrived. */
  readonly earliestMs: number;
}

const WORKFLOWS_MAX = 1_000;

export class Arrivals {
  readonly #parts: ArrivalsParts;
  readonly #requests: RequestCoalescer;
  readonly #watermarks = new Map<string, Watermark>();

  constructor(parts: ArrivalsParts) {
    this.#parts = parts;
    this.#requests = new RequestCoalescer(parts.ports.timers);
  }

  /** Returns the watermark of a run's workflow, or `beforeMs` if it is later. */
  async watermark({ started, startedAtMs }: RunRecord, beforeMs: number): Promise<number> {
    const name = `${started.tenant} ${started.plan}`;
    const known = this.#watermarks.get(name);
    const isRecent = known && known.askedAtMs > Math.max(beforeMs, startedAtMs);
    if (isRecent && known.earliestMs >= beforeMs) return beforeMs;
    const watermark = await this.#requests.ask(name, () => this.#read(started));
    keepNewest(this.#watermarks, name, watermark, WORKFLOWS_MAX);
    return Math.min(watermark.earliestMs, beforeMs);
  }

  async #read({ tenant, plan }: FlowScope): Promise<Watermark> {
    const { search, ports, acceptance } = this.#parts;
    const askedAtMs = ports.clock.wallMs();
    const unrecordedMs = acceptance().earliestUnrecordedMs(tenant);
    const found = await search({ tenant, plan, isArriving: true, order: 'oldest', limit: 1 });
    const recordedMs = found.ok ? (found.value[0]?.startedAtMs ?? Infinity) : 0;
    return { askedAtMs, earliestMs: Math.min(unrecordedMs, recordedMs) };
  }
}
