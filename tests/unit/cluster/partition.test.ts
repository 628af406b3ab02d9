/** One partition over in-memory log streams: fencing, snapshots, deletion and lost replies. */

import { describe, expect, it } from 'vitest';
import { assignPartitions } from '../../../cluster/partitions/assignment.ts';
import { reachOf, type Standing } from '../../../cluster/partitions/isolation.ts';
import { Partition } from '../../../cluster/partitions/partition.ts';
import { partitionOf, runIdInPartition } from '../../../cluster/partitions/partition-keys.ts';
import { Preloader } from '../../../cluster/partitions/preloader.ts';
import type { KeyWrite } from '../../../cluster/partitions/tail.ts';
import { failure, type NodeId, type Result, valueIn } from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import { UsageLedger } from '../../../runtime/usage/usage-ledger.ts';
import {
  LogStream,
  type LogTransport,
  memoryKeyValue,
  memoryLogStore,
} from '../../../store/index.ts';
import { memoryCatalog } from '../../support/memory-catalog.ts';
import { recordingLog } from '../../support/systems.ts';

/** Retries come at once, so that no test waits. */
const ports = {
  ...realPorts,
  timers: {
    ...realPorts.timers,
    after: (_ms: number, act: () => void) => realPorts.timers.after(0, act),
  },
};

function storage() {
  const [log, data] = [new LogStream(), new LogStream()];
  const logsOver = (send?: LogTransport) => ({
    partitions: memoryLogStore(log, send),
    data: memoryLogStore(data, send),
    nodes: memoryLogStore(),
    isConnected: () => true,
    close: async () => undefined,
  });
  const preload = (cache: ReturnType<typeof memoryCatalog>, send?: LogTransport) => {
    const { promise: done, resolve: onPreloaded } = Promise.withResolvers<void>();
    const { catalog } = cache;
    const preloader = new Preloader({
      logs: logsOver(send),
      catalog,
      ports,
      wanted: () => [0],
      onPreloaded,
    });
    preloader.advance();
    return { preloader, done };
  };
  const own = async (
    send?: LogTransport,
    snapshotBytes = Number.POSITIVE_INFINITY,
    cache = memoryCatalog(),
    clock = ports.clock,
  ) => {
    const { catalog, summaries } = cache;
    const events: string[] = [];
    const partition = new Partition(0, {
      node: 'n',
      logs: logsOver(send),
      catalog,
      ports: { ...ports, clock },
      log: recordingLog().log,
      snapshotBytes,
      onFenced: () => events.push('fenced'),
      onDataLoss: (what) => events.push(`lost ${what}`),
    });
    const loaded = await partition.load();
    // A claim fails if the previous owner appends a record at the same moment.
    if (!loaded.ok && loaded.error.code === 'PARTITION_MOVED') return own(send, snapshotBytes);
    valueIn(loaded);
    const write = (change: KeyWrite) =>
      new Promise<Result<void>>((done) => partition.write(change, done));
    const add = (key: string, item: number) => write({ key, summary: item, item: String(item) });
    const items = async (key: string) => valueIn(await partition.read(key))?.map(Number);
    return { partition, write, add, items, summaries, events, cache };
  };
  return { log, data, own, preload };
}

describe('a partition', () => {
  it('refuses the writes of an owner that another has replaced', async () => {
    const { own } = storage();
    const first = await own();
    await first.add('a', 1);
    const second = await own();
    expect(await first.add('a', 2)).toMatchObject({ error: { code: 'PARTITION_MOVED' } });
    expect([first.events, await second.items('a')]).toEqual([['fenced'], [1]]);
  });

  it('does not rewrite settled keys when one that was still changing changes again', async () => {
    let nowMs = 0;
    const clock = { ...ports.clock, monotonicMs: () => nowMs };
    const { write, add, partition, cache } = await storage().own(
      undefined,
      undefined,
      undefined,
      clock,
    );
    for (const key of ['a', 'b'])
      await write({ key, summary: 1, item: `"${'x'.repeat(200_000)}"` });
    nowMs += 10_000;
    await add('busy', 1);
    await partition.snapshot();
    const before = ['a', 'busy'].map(cache.catalog.segmentOf);
    await add('busy', 2);
    await partition.snapshot();
    expect(cache.catalog.segmentOf('a')).toBe(before[0]);
    expect(before).not.toContain(cache.catalog.segmentOf('busy'));
  });

  it('has its usage counted once, through a deletion, snapshots and owners that fail', async () => {
    const { own } = storage();
    const ledger = new UsageLedger(memoryKeyValue(ports.clock));
    // The clock of each owner is behind that of the one before.
    const start = (atMs: number): KeyWrite => ({
      key: 'a',
      summary: 1,
      usage: ['acme', atMs, { runs: 1 }],
    });
    const first = await own();
    await first.write(start(30));
    await ledger.record([first.partition.meterBatch()]);
    await first.write(start(30));
    await first.write({ key: 'a', summary: null });
    await first.partition.snapshot();

    const second = await own();
    await first.write(start(30));
    await second.write(start(20));
    await second.partition.snapshot();
    const batch = second.partition.meterBatch();
    await Promise.all([ledger.record([batch]), ledger.record([batch])]);
    await batch.confirm();

    const third = await own();
    expect(third.partition.meterBatch().entries).toEqual([]);
    await third.write(start(10));
    await ledger.record([third.partition.meterBatch(), first.partition.meterBatch()]);
    expect(await ledger.days('acme', 0, 86_400_000)).toEqual([['1970-01-01', { runs: 4 }]]);
    expect([...second.events, ...third.events]).toEqual([]);
  });

  it('puts concurrent writes in one record', async () => {
    const { own, log } = storage();
    const owner = await own();
    await Promise.all([owner.add('a', 1), owner.add('b', 2), owner.add('a', 3)]);
    expect([log.last('0')?.sequence, await owner.items('a')]).toEqual([2, [1, 3]]);
  });

  it('appends a write once although its reply was lost', async () => {
    const { own } = storage();
    let losses = 0;
    const owner = await own(async (operation, key, serve) => {
      const result = serve();
      if (operation !== 'append' || losses-- <= 0) return result;
      return failure('STATE_UNAVAILABLE', {
        operation,
        key,
        reason: 'timeout',
        mayHaveHappened: true,
      });
    });
    losses = 2;
    valueIn(await owner.add('a', 1));
    expect([owner.events, await (await own()).items('a')]).toEqual([[], [1]]);
  });

  it('waits while the log is full, and loses nothing', async () => {
    const { own, log } = storage();
    const owner = await own();
    log.maxBytes = 0;
    const written = owner.add('a', 1);
    await expect.poll(() => owner.partition.problem).toContain('maximum bytes exceeded');
    log.maxBytes = 1_000_000;
    valueIn(await written);
    expect(await (await own()).items('a')).toEqual([1]);
  });

  it('frees the log and the objects of deleted keys at a snapshot', async () => {
    const { own, log, data } = storage();
    const owner = await own();
    valueIn(await owner.partition.objects.put('large', Buffer.alloc(1_200_000, 7)));
    await owner.write({ key: 'a', summary: 1, item: '1', objects: ['large'] });
    await owner.partition.snapshot();
    expect(valueIn(await owner.partition.objects.get('large'))).toHaveLength(1_200_000);
    await owner.write({ key: 'a', summary: null });
    await owner.partition.snapshot();
    expect([data.names(), log.next('0', 0)]).toEqual([[], log.last('0')]);
  });

  it('frees the objects of deleted keys although a full stream has no room for a snapshot', async () => {
    const { own, data } = storage();
    const owner = await own();
    valueIn(await owner.partition.objects.put('large', Buffer.alloc(10_000, 7)));
    await owner.write({ key: 'a', summary: 1, item: '1', objects: ['large'] });
    await owner.add('b', 2);
    data.maxBytes = 10_010;
    await owner.write({ key: 'a', summary: null });
    await owner.partition.snapshot();
    expect(data.names()).toEqual([]);
    await owner.partition.snapshot();
    expect([data.names().length > 0, await (await own()).items('b')]).toEqual([true, [2]]);
  });

  it('reports an empty log to an owner that remembers its keys', async () => {
    const { own, log } = storage();
    const first = await own();
    await first.add('a', 1);
    log.rollBack(2);
    expect((await own(undefined, undefined, first.cache)).events).toEqual([
      'lost the log of partition 0',
    ]);
  });

  it('reports a segment that the storage has lost', async () => {
    const { own, data } = storage();
    const first = await own();
    await first.add('a', 1);
    await first.partition.snapshot();
    data.rollBack(2);
    expect((await own()).events).toEqual([expect.stringMatching(/^lost segment/)]);
  });

  it('closes when a check finds that the storage has lost its latest segment', async () => {
    const { own, data } = storage();
    const first = await own();
    await first.add('a', 1);
    await first.partition.snapshot();
    data.rollBack(1);
    first.partition.distrust();
    await first.partition.verify();
    expect(first.events).toEqual(['fenced']);
  });

  it('remembers the keys that may lack items of a lost segment, until they are deleted', async () => {
    const { own, data } = storage();
    const first = await own();
    await first.add('a', 1);
    await first.partition.snapshot();
    await first.add('a', 2);
    data.rollBack(2);
    await (await own()).partition.snapshot();
    const last = await own();
    expect([last.partition.isSuspect('a'), last.partition.isSuspect('b')]).toEqual([true, false]);
    await last.write({ key: 'a', summary: null });
    await last.partition.snapshot();
    expect(last.partition.isSuspect('a')).toBe(false);
  });

  it('keeps the previous snapshot if the storage loses the next one during its commit', async () => {
    const { own, data } = storage();
    let crash = (): void => undefined;
    const owner = await own(async (operation, log, serve) => {
      if (operation === 'append' && log === '0') crash();
      return serve();
    });
    await owner.add('a', 1);
    await owner.partition.snapshot();
    await owner.add('a', 2);
    crash = () => {
      crash = () => undefined;
      data.rollBack(2);
      owner.partition.distrust();
    };
    await owner.partition.snapshot();
    const next = await own();
    expect([next.events, await next.items('a')]).toEqual([[], [1, 2]]);
  });

  it('does not append after a claim that has the sequence of its own lost record', async () => {
    const { own, log } = storage();
    const first = await own();
    await first.add('a', 1);
    log.rollBack(1);
    await own();
    first.partition.distrust();
    expect(await first.add('a', 2)).toMatchObject({ error: { code: 'PARTITION_MOVED' } });
  });

  it.each([1, 2, 3, 4, 5])(
    'equals a plain map through writes, deletions, snapshots and takeovers (seed %i)',
    async (seed) => {
      let state = seed;
      const below = (limit: number) => {
        state = (state * 48_271) % 2_147_483_647;
        return state % limit;
      };
      // Delayed requests let writes overlap with snapshots.
      const slow: LogTransport = async (_operation, _log, serve) => {
        for (let turns = below(3); turns > 0; turns--) await new Promise(setImmediate);
        return serve();
      };
      const { own, data } = storage();
      const model = new Map<string, number[]>();
      let owner = await own(slow, 4_000);
      for (let step = 1; step <= 400; step++) {
        const key = `k${below(12)}`;
        if (below(6) === 0) {
          model.delete(key);
          valueIn(await owner.write({ key, summary: null }));
        } else {
          model.set(key, [...(model.get(key) ?? []), step]);
          valueIn(await owner.add(key, step));
        }
        if (below(40) === 0) {
          owner.partition.close();
          owner = await own(slow, 4_000);
        }
        const read = `k${below(12)}`;
        expect(await owner.items(read), `${read} after step ${step}`).toEqual(model.get(read));
      }
      await owner.partition.settled();
      const last = await own();
      expect(last.summaries()).toEqual(
        Object.fromEntries([...model].map(([key, items]) => [key, items.at(-1)])),
      );
      expect([last.events, data.names().length > 0]).toEqual([[], true]);
    },
  );
});

describe('partitions are assigned so that', () => {
  const ready = (count: number) =>
    Array.from({ length: count }, (_, at) => [`n-${at}` as NodeId, { state: 'ready' }] as const);

  it('a new node takes partitions, and no other partition moves', () => {
    const [before, after] = [
      assignPartitions(ready(3), 64).owners,
      assignPartitions(ready(4), 64).owners,
    ];
    const moved = after.filter((owner, partition) => owner !== before[partition]);
    expect(new Set(moved)).toEqual(new Set(['n-3']));
    expect(moved.length).toBeLessThan(26);
  });

  it('a standby node gets some only if no node is ready, and a stopping node never', () => {
    const others = [
      ['n-standby' as NodeId, { state: 'standby' }],
      ['n-stopping' as NodeId, { state: 'stopping' }],
    ] as const;
    expect(new Set(assignPartitions([...ready(1), ...others], 64).owners)).toEqual(
      new Set(['n-0']),
    );
    expect(new Set(assignPartitions(others, 64).owners)).toEqual(new Set(['n-standby']));
  });
});

it('the partition of a key is part of the stored format', () => {
  expect(
    ['', 'run-0000000000000001', 'run-0123456789abcdef'].map((key) => partitionOf(key, 64)),
  ).toMatchInlineSnapshot(`
    [
      11,
      6,
      26,
    ]
  `);
  expect(partitionOf(runIdInPartition(realPorts.random, 17, 64), 64)).toBe(17);
});

describe('preloading', () => {
  it('leaves the owner undisturbed, and the successor only the log to read', async () => {
    const { own, preload } = storage();
    const first = await own();
    await first.add('a', 1);
    await first.partition.snapshot();
    const cache = memoryCatalog();
    await preload(cache).done;
    expect(cache.summaries()).toEqual({ a: 1 });
    expect(await first.add('b', 2)).toMatchObject({ ok: true });
    const reads: string[] = [];
    const second = await own(
      async (_operation, key, serve) => {
        reads.push(key);
        return serve();
      },
      undefined,
      cache,
    );
    expect(second.summaries()).toEqual({ a: 1, b: 2 });
    // The one read checks that the newest segment exists.
    expect(reads.filter((key) => key.startsWith('index.'))).toHaveLength(1);
  });

  it('drops what it has fetched once the partition is being loaded', async () => {
    const { own, preload } = storage();
    const first = await own();
    await first.add('a', 1);
    await first.partition.snapshot();
    const cache = memoryCatalog();
    const [fetched, delivered] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const { preloader, done } = preload(cache, async (_operation, key, serve) => {
      const result = serve();
      if (key.startsWith('index.')) {
        fetched.resolve();
        await delivered.promise;
      }
      return result;
    });
    await fetched.promise;
    preloader.forget(0);
    await (await own(undefined, undefined, cache)).add('a', 2);
    delivered.resolve();
    await done;
    expect([cache.summaries(), preloader.has(0)]).toEqual([{ a: 2 }, false]);
  });
});

it.each([
  [['alive', 'unreachable'], false, 0],
  [['unreachable'], false, 0],
  [['unreachable', 'unreachable'], true, 0],
  [['suspect', 'suspect'], false, 0],
  [['evicted'], false, 1],
  [['alive', 'evicted', 'evicted'], false, 2],
  [['evicted', 'evicted'], false, 0],
] as const)(
  'a node that sees the others as %j is a minority: %s, and ignores %i',
  (others: readonly Standing[], isMinority, count) => {
    const holders = others.map((_, at) => String(at) as NodeId);
    const reach = reachOf(holders, (node) => others[Number(node)] as Standing);
    expect([reach.isMinority, reach.ignored.size]).toEqual([isMinority, count]);
  },
);

describe('objects to which nothing refers', () => {
  const upload = async ({ partition }, key) => {
    const name = partition.newObjectName(key);
    valueIn(await partition.objects.put(name, Buffer.from(key)));
    return name;
  };
  /** Returns an owner whose next snapshot looks for such objects. */
  const ownForAnHour = async (own, send) => {
    let nowMs = 0;
    const owner = await own(send, undefined, undefined, { monotonicMs: () => nowMs });
    nowMs = 3_600_000;
    return owner;
  };

  it('are deleted by the next owner, unlike those of stored keys and of uploads in progress', async () => {
    const { own, data } = storage();
    const first = await own();
    await first.write({ key: 'a', summary: 1, item: '1', objects: [await upload(first, 'a')] });
    const second = await ownForAnHour(own);
    await upload(second, 'uploading');
    const needed = data.names();
    await upload(first, 'unrecorded');
    await first.partition.snapshot();
    const orphans = data.names().filter((name) => !needed.includes(name));
    expect(orphans).toHaveLength(3);
    await second.partition.snapshot();
    expect(data.names().filter((name) => [...needed, ...orphans].includes(name))).toEqual(needed);
    expect(await (await own()).items('a')).toEqual([1]);
  });

  it("do not include a later owner's", async () => {
    const { own } = storage();
    const first = await ownForAnHour(own, async (operation, _log, serve) => {
      if (operation === 'list') {
        const second = await own();
        await second.add('b', 2);
        await second.partition.snapshot();
      }
      return serve();
    });
    await first.partition.snapshot();
    expect([first.events, await (await own()).items('b')]).toEqual([['fenced'], [2]]);
  });
});
