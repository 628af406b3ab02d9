/**
 * Sends what has lasted to a collector: traces from the journal, log lines from their files. So nothing is lost while the collector is away, or when the
 * node starts again; how far it has come is kept beside them. What was sent, and not noted before a crash, is sent once more.
 */

import { join } from 'node:path';
import {
  type Clock,
  type CorrelationId,
  type Journal,
  type Json,
  type KeyValue,
  keepNewest,
  type Log,
  type NodeId,
  type RecordedEvent,
  reasonOf,
  type Timers,
  within,
} from '../../contracts/index.ts';
import { VERSION } from '../../host/index.ts';
import type { RunIndex } from '../../runs/index.ts';
import { TRACE_ENDED, traceIn } from '../../runs/index.ts';
import {
  type LinesPlace,
  LOG_FOLDER,
  type LogLine,
  linesAfter,
  type OtlpWish,
  type Sender,
  type SpanRecord,
  startLogSender,
  startSpanSender,
  withGaps,
} from '../../telemetry/index.ts';

interface ExportParts {
  readonly dataDir: string | 'memory';
  readonly journal: Journal;
  readonly keyValue: KeyValue;
  readonly runs: Pick<RunIndex, 'find' | 'correlated'>;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Log;
}

/** Something that grows, read piece by piece. */
interface Source<P, T> {
  readonly name: string;
  /** Where a first start begins: what was there before is not sent. */
  readonly start: P;
  /** What comes after a place; undefined: nothing yet. */
  readonly next: (
    place: P,
  ) => Promise<{ readonly items: readonly T[]; readonly place: P } | undefined>;
}

const SPACE = 'telemetry';
const LOOK_EVERY_MS = 1_000;
const AGAIN_MS = { min: 1_000, max: 30_000 };
/** For a request that is on its way. */
const CLOSE_MS = 2_000;
/** Of one request: about 200 KiB. */
const AT_ONCE = 512;

/** Begins to send what is wanted. @returns what ends it; what is not sent by then the next life of the node sends */
export async function startExport(
  wish: OtlpWish | undefined,
  node: NodeId,
  parts: ExportParts,
): Promise<() => Promise<void>> {
  if (!wish) return async () => undefined;
  const { dataDir } = parts;
  const running = [
    ...(wish.traces
      ? [new Export(parts, tracesOf(parts, wish), await startSpanSender(node, VERSION))]
      : []),
    ...(wish.logs && dataDir !== 'memory'
      ? [new Export(parts, logsOf(dataDir, parts), await startLogSender(node, VERSION))]
      : []),
  ];
  return async () => void (await Promise.all(running.map((each) => each.close())));
}

class Export<P, T> {
  readonly #parts: ExportParts;
  readonly #source: Source<P, T>;
  readonly #sender: Sender<T>;
  #place: P | undefined;
  #isClosed = false;
  /** The collector. */
  #isAway = false;
  #working: Promise<void> = Promise.resolve();

  constructor(parts: ExportParts, source: Source<P, T>, sender: Sender<T>) {
    this.#parts = parts;
    this.#source = source;
    this.#sender = sender;
    this.#later(LOOK_EVERY_MS);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await within(this.#parts.timers, CLOSE_MS, this.#working);
    await this.#sender.close();
  }

  #later(delayMs: number): void {
    this.#parts.timers.after(delayMs, () => {
      if (!this.#isClosed) this.#working = this.#look(delayMs);
    });
  }

  async #look(waitedMs: number): Promise<void> {
    const isTaken = await this.#sendAll().catch((thrown: unknown) => {
      const { name } = this.#source;
      this.#parts.log.warn(`${name} cannot be read now: they wait`, { reason: reasonOf(thrown) });
      return false;
    });
    const againMs = Math.min(AGAIN_MS.max, Math.max(AGAIN_MS.min, waitedMs * 2));
    this.#later(isTaken ? LOOK_EVERY_MS : againMs);
  }

  /** @returns false when the collector takes nothing now */
  async #sendAll(): Promise<boolean> {
    const { keyValue } = this.#parts;
    const { name, start, next } = this.#source;
    if (!this.#place) {
      const kept = await keyValue.get(SPACE, name);
      this.#place = kept.ok && kept.value ? (kept.value.value as P) : start;
    }
    const before = this.#place;
    let isTaken = true;
    while (isTaken && !this.#isClosed) {
      const found = await next(this.#place);
      if (!found) break;
      for (let at = 0; at < found.items.length && isTaken; at += AT_ONCE)
        isTaken = await this.#send(found.items.slice(at, at + AT_ONCE));
      if (isTaken) this.#place = found.place;
    }
    if (this.#place !== before) await keyValue.put(SPACE, name, this.#place as Json);
    return isTaken;
  }

  async #send(items: readonly T[]): Promise<boolean> {
    const { log } = this.#parts;
    const { name } = this.#source;
    const refused = await this.#sender.send(items);
    if (refused?.isForGood) log.warn(`the collector refuses some ${name}`, { ...refused });
    else if (refused && !this.#isAway)
      log.warn(`the collector takes no ${name}: they wait`, { ...refused });
    else if (!refused && this.#isAway) log.warn(`the collector takes ${name} again`);
    this.#isAway = refused !== undefined && !refused.isForGood;
    return !this.#isAway;
  }
}

/** Log lines of every thread. */
function logsOf(dataDir: string, { clock }: ExportParts): Source<LinesPlace, LogLine> {
  const folder = join(dataDir, LOG_FOLDER);
  const start = { sinceMs: clock.wallMs(), file: '', offset: 0 };
  return { name: 'log lines', start, next: (place) => linesAfter(folder, place) };
}

/** In the journal. */
interface TracePlace {
  readonly sequence: number;
  /** What is older was there before anybody exported anything. */
  readonly sinceMs: number;
}

const PAGE = 1_000;

/** A whole trace at a time, once its run is over. */
function tracesOf(
  { journal, runs, clock }: ExportParts,
  { ratio }: OtlpWish,
): Source<TracePlace, SpanRecord> {
  const usual = new UsualTimes();
  let ended: readonly RecordedEvent[] = [];
  /** Whatever is worth a look, and of the rest a share. */
  const isWanted = (id: CorrelationId, spans: readonly SpanRecord[]): boolean => {
    const run = spans.find(({ name }) => name === 'run');
    const isSlow = run !== undefined && usual.isSlow(run);
    // The last digits of a trace's ID are random: https://www.w3.org/TR/trace-context-2/#random-trace-id-flag
    const share = Number.parseInt(id.slice(-8), 16) / 2 ** 32;
    return run?.error != null || isSlow || share < ratio;
  };
  const spansOf = async ({ stream, streamSequence }: RecordedEvent) => {
    const id = stream.slice(stream.indexOf('/') + 1) as CorrelationId;
    const all = await traceIn(journal, runs, id);
    if (!isWanted(id, all)) return [];
    // A run that has failed and was let go on ends more than once.
    const before = await journal.read(stream, { limit: streamSequence - 1 });
    const sentMs = before.ok ? before.value.findLast(({ type }) => type === TRACE_ENDED)?.atMs : 0;
    const isNew = ({ endMs, attributes }: SpanRecord): boolean =>
      endMs > (sentMs ?? 0) && !attributes['skein.open'];
    return withGaps(all).filter(isNew);
  };
  return {
    name: 'traces',
    start: { sequence: 0, sinceMs: clock.wallMs() },
    next: async (place) => {
      const event = ended.find(({ sequence }) => sequence > place.sequence);
      if (event)
        return { items: await spansOf(event), place: { ...place, sequence: event.sequence } };
      const page = await journal.follow('trace/', place.sequence, PAGE);
      if (!page.ok || page.value.sequence === place.sequence) return undefined;
      ended = page.value.events.filter(
        ({ type, atMs }) => type === TRACE_ENDED && atMs >= place.sinceMs,
      );
      const isEmpty = ended.length === 0;
      return { items: [], place: isEmpty ? { ...place, sequence: page.value.sequence } : place };
    },
  };
}

const PLANS_MAX = 1_000;
const SLOW_TIMES = 3;
const WEIGHT = 0.1;

/** How long the runs of each plan usually take. */
class UsualTimes {
  readonly #ofPlan = new Map<string, number>();

  isSlow({ startMs, endMs, attributes }: SpanRecord): boolean {
    const plan = String(attributes['skein.plan']);
    const tookMs = endMs - startMs;
    const usualMs = this.#ofPlan.get(plan) ?? tookMs;
    keepNewest(this.#ofPlan, plan, usualMs + (tookMs - usualMs) * WEIGHT, PLANS_MAX);
    return tookMs > usualMs * SLOW_TIMES;
  }
}
