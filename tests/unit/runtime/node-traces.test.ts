import { describe, expect, it } from 'vitest';
import type { MemberReport } from '../../../cluster/index.ts';
import type { CorrelationId, NodeId } from '../../../contracts/index.ts';
import {
  deduplicateSpans,
  startTraces,
  type TraceSources,
  type Traces,
} from '../../../runtime/observability/node-traces.ts';
import type { SpanRecord } from '../../../telemetry/index.ts';
import { settled, testCluster } from '../../../testing.ts';

const NAMES = ['n-1', 'n-2', 'n-3', 'n-4'];

/** A span of a node that asked an actor of another. */
const span = (node: string, of: string): SpanRecord => ({
  traceId: 'c',
  spanId: `${node}>${of}`,
  parentSpanId: null,
  name: 'ask it',
  startMs: Number(node.slice(2)),
  endMs: 9,
  thread: 'main',
  attributes: { 'skein.actor': `skein://${of}/main/root/it` },
  error: null,
});

/** `kept`: by node, what its journal has. */
function traceWorld(
  spans: Readonly<Record<string, readonly SpanRecord[]>>,
  kept: Readonly<Record<string, readonly SpanRecord[]>> = {},
) {
  const cluster = testCluster({ nodes: NAMES });
  const looked: string[] = [];
  const members = () => NAMES.map((node) => ({ node: node as NodeId }) as MemberReport);
  const traces = new Map(
    NAMES.map((name): readonly [string, Traces] => {
      const look = () => {
        looked.push(name);
        return spans[name] ?? [];
      };
      const parts = {
        system: cluster.node(name).system,
        members,
        live: { flush: async () => undefined, of: look, take: look },
        kept: async () => kept[name] ?? [],
      };
      return [name, startTraces(parts)];
    }),
  );
  const shown = async (asked: Promise<readonly SpanRecord[]> | undefined) =>
    (await settled(cluster, asked as Promise<readonly SpanRecord[]>, { withinMs: 5_000 })).map(
      ({ spanId, thread }) => `${thread} ${spanId}`,
    );
  const trace = (node: string, from?: TraceSources) => shown(traces.get(node)?.trace('c', from));
  const collect = (node: string) =>
    shown(
      traces
        .get(node)
        ?.collect(['c' as CorrelationId])
        .then((found) => [...found.values()].flat()),
    );
  return { trace, collect, looked };
}

describe('a trace over nodes', () => {
  const spans = {
    'n-1': [span('n-1', 'n-2')],
    'n-2': [span('n-2', 'n-3')],
    'n-3': [span('n-3', 'n-3')],
  };
  const whole = ['main n-1>n-2', 'n-2/main n-2>n-3', 'n-3/main n-3>n-3'];

  it('is asked of every node by whoever looks for it', async () => {
    const { trace, looked } = traceWorld(spans);
    expect(await trace('n-1')).toEqual(whole);
    expect(looked.sort()).toEqual(NAMES);
  });

  it('at the end of a run is asked of those nodes alone that it went to, and of those that they asked', async () => {
    const { trace, looked } = traceWorld(spans);
    expect(await trace('n-1', 'asked')).toEqual(whole);
    expect(looked).toEqual(['n-1', 'n-2', 'n-3']);
  });

  it('has what the journals of nodes have that are no longer in memory, each span once', async () => {
    const { trace } = traceWorld({ 'n-1': spans['n-1'] }, { 'n-2': Object.values(spans).flat() });
    expect(await trace('n-3')).toEqual([
      'n-1/main n-1>n-2',
      'n-2/main n-2>n-3',
      'n-2/main n-3>n-3',
    ]);
  });

  it('is written down without what is in the journals already', async () => {
    const { collect } = traceWorld(spans, { 'n-2': [span('n-4', 'n-4')] });
    expect(await collect('n-1')).toEqual(whole);
  });

  it('has of a run that has moved what its last node says', () => {
    const ended = span('n-1', 'n-1');
    const open = { ...ended, endMs: 99, attributes: { 'skein.open': true } };
    expect(deduplicateSpans([open, ended])).toEqual([ended]);
    expect(deduplicateSpans([ended, open])).toEqual([ended]);
  });
});
