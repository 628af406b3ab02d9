/**
 * Assembles traces across nodes. A run's event history gives its own spans; below each attempt are
 * the spans of the threads involved. Those are in memory at first, and in the journal once the run
 * has finished. Each node serves its spans in pages.
 */

import Type from 'typebox';
import type { MemberReport } from '../../cluster/index.ts';
import {
  type CorrelationId,
  checker,
  LIMITS,
  type NodeId,
  parseAddress,
} from '../../contracts/index.ts';
import { type ActorSystem, defineActor, type RefOf } from '../../kernel/index.ts';
import { treeOf } from '../../supervisor/index.ts';
import { type SpanRecord, withGaps } from '../../telemetry/index.ts';

interface PageRequest {
  readonly correlationId: string;
  readonly from: number;
  /** Restricts the page to spans that are still in memory. */
  readonly isLive?: boolean;
  /** Asks instead for the turns and requests of the whole trace that has this ID. */
  readonly isWhole?: boolean;
}

/** The spans that a node holds in memory. */
export interface LiveSpans {
  /** Settles once every thread has delivered its pending spans. */
  readonly flush: () => Promise<void>;
  readonly of: (correlationId: string) => readonly SpanRecord[];
  /** Returns the spans of a trace and removes them from memory. */
  readonly take: (correlationId: string) => readonly SpanRecord[];
  readonly add: (spans: readonly SpanRecord[]) => void;
  /** Returns the spans below the span of a turn, which `of` and `take` do not have, and removes them. */
  readonly takeTurn: (spanId: string) => readonly SpanRecord[];
}

interface OwnSpans {
  readonly live: Pick<LiveSpans, 'flush' | 'of' | 'take'>;
  /** Reads the spans that are stored in the journal and in files. */
  readonly kept: (correlationId: string) => Promise<readonly SpanRecord[]>;
  /** Reads the stored turns and requests of a whole trace. */
  readonly turnsOf: (traceId: string) => Promise<readonly SpanRecord[]>;
}

const PAGE_SPANS = 500;
const PAGES_MAX = Math.ceil(LIMITS.spansPerTrace / PAGE_SPANS);
const ASK_MS = 2_000;
/** The maximum number of nodes that are asked for one trace. */
const NODES_MAX = 100;

const text = Type.String({ maxLength: 1_000 });
/** A span that another process has sent. */
export const SpanRecordSchema = Type.Object(
  {
    traceId: text,
    spanId: text,
    parentSpanId: Type.Union([text, Type.Null()]),
    name: text,
    startMs: Type.Number(),
    endMs: Type.Number(),
    thread: text,
    attributes: Type.Record(text, Type.Union([text, Type.Number(), Type.Boolean()])),
    error: Type.Union([Type.String({ maxLength: 10_000 }), Type.Null()]),
  },
  { additionalProperties: false },
);
const checkPage = checker(
  Type.Object(
    {
      total: Type.Integer({ minimum: 0 }),
      spans: Type.Array(SpanRecordSchema, { maxItems: PAGE_SPANS }),
    },
    { additionalProperties: false },
  ),
);

/** Serves this node's spans to other nodes. */
const spansActor = defineActor({
  kind: 'spans',
  initial: (own: OwnSpans) => own,
  receive: {
    page: async (own, { correlationId, from, isLive, isWhole }: PageRequest) => {
      const id = String(correlationId);
      await own.live.flush();
      const spans = isLive ? own.live.of(id) : await (isWhole ? own.turnsOf(id) : allOf(own, id));
      return { total: spans.length, spans: spans.slice(from, from + PAGE_SPANS) };
    },
  },
});

const allOf = async ({ live, kept }: OwnSpans, id: string): Promise<readonly SpanRecord[]> =>
  deduplicateSpans([...live.of(id), ...(await kept(id))]);

const SPANS = 'spans';

/**
 * Which nodes are asked for a trace: all members, or only those that its spans refer to. The second
 * is used when a run finishes, so that the cost of a run does not grow with the cluster.
 */
export type TraceSources = 'all' | 'asked';

export type Trace = (correlationId: string, from?: TraceSources) => Promise<readonly SpanRecord[]>;

export interface TraceParts extends OwnSpans {
  readonly system: ActorSystem;
  readonly members: () => readonly MemberReport[];
}

export interface Traces {
  /**
   * Returns the spans from every node that answers within two seconds, ordered by start time.
   * Threads of other nodes are named `node/thread`.
   */
  readonly trace: Trace;
  /** Returns the turns and requests of a whole trace, from every node that answers within two seconds. */
  readonly turnsOf: OwnSpans['turnsOf'];
  /**
   * Collects the in-memory spans of each trace for storage, and removes them from this node's
   * memory.
   */
  readonly collect: (
    correlationIds: readonly CorrelationId[],
  ) => Promise<ReadonlyMap<CorrelationId, readonly SpanRecord[]>>;
}

export function startTraces({ system, members, ...own }: TraceParts): Traces {
  const { live } = own;
  treeOf(system).start('peers', SPANS, spansActor, own);
  const ofNode = async (
    node: NodeId,
    request: Omit<PageRequest, 'from'>,
  ): Promise<readonly SpanRecord[]> => {
    const ref = system.refAt(`skein://${node}/main/root/${SPANS}`);
    const found: SpanRecord[] = [];
    for (let page = 0; ref.ok && page < PAGES_MAX; page++) {
      const spans = ref.value as RefOf<typeof spansActor>;
      const wanted = { ...request, from: page * PAGE_SPANS };
      const answer = await system.ask(spans, 'page', wanted, { timeoutMs: ASK_MS });
      const checked = answer.kind === 'answered' ? checkPage(answer.value) : undefined;
      if (!checked?.ok) break;
      found.push(...(checked.value.spans as readonly SpanRecord[]));
      if (checked.value.spans.length === 0 || found.length >= checked.value.total) break;
    }
    return found.map((span) =>
      span.thread.includes('/') ? span : { ...span, thread: `${node}/${span.thread}` },
    );
  };
  const withOthers = async (
    local: readonly SpanRecord[],
    request: Omit<PageRequest, 'from'>,
    from: TraceSources,
  ): Promise<readonly SpanRecord[]> => {
    let found = local;
    const asked = new Set([system.node]);
    for (;;) {
      const named = from === 'all' ? undefined : nodesIn(found);
      const next = members()
        .map(({ node }) => node)
        .filter((node) => !asked.has(node) && (named?.has(node) ?? true))
        .slice(0, NODES_MAX + 1 - asked.size);
      if (next.length === 0)
        return deduplicateSpans(found).toSorted((a, b) => a.startMs - b.startMs);
      for (const node of next) asked.add(node);
      found = found.concat((await Promise.all(next.map((node) => ofNode(node, request)))).flat());
    }
  };
  /** Removes this node's ID from the names of its own threads. */
  const here = (spans: readonly SpanRecord[]): readonly SpanRecord[] =>
    spans.map((span) =>
      span.thread.startsWith(`${system.node}/`)
        ? { ...span, thread: span.thread.slice(system.node.length + 1) }
        : span,
    );
  return {
    trace: async (correlationId, from = 'all') => {
      await live.flush();
      const local = await allOf(own, correlationId);
      return here(withGaps(await withOthers(local, { correlationId }, from)));
    },
    turnsOf: async (traceId) => {
      await live.flush();
      const request = { correlationId: traceId, isWhole: true };
      return here(await withOthers(await own.turnsOf(traceId), request, 'all'));
    },
    collect: async (correlationIds) => {
      await live.flush();
      const all = correlationIds.map(async (id) => {
        const request = { correlationId: id, isLive: true };
        return [id, await withOthers(live.take(id), request, 'asked')] as const;
      });
      return new Map(await Promise.all(all));
    },
  };
}

/**
 * Removes duplicate spans. After a failover the previous owner may still report a span as open, so
 * the closed version wins.
 */
export function deduplicateSpans(spans: readonly SpanRecord[]): readonly SpanRecord[] {
  const found = new Map<string, SpanRecord>();
  for (const span of spans) {
    const other = found.get(span.spanId);
    const { 'skein.open': isOpen, 'skein.stopped': isStopped } = other?.attributes ?? {};
    if (!other || isOpen || isStopped) found.set(span.spanId, span);
  }
  return [...found.values()];
}

/** Returns the nodes that the spans refer to. */
const nodesIn = (spans: readonly SpanRecord[]): ReadonlySet<string> =>
  new Set(
    spans.flatMap(({ attributes }) => {
      const { 'skein.node': node, 'skein.actor': actor } = attributes;
      if (node !== undefined) return [String(node)];
      const parsed = parseAddress(String(actor ?? ''));
      return parsed.ok ? [parsed.value.node] : [];
    }),
  );
