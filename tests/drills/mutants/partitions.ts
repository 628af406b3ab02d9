/** Bugs in the partitions that hold a cluster's runs. */
import type { Mutant } from './mutant.ts';

const BUGS: readonly Mutant[] = [
  {
    name: 'an append takes the current sequence instead of the expected one',
    file: 'cluster/partitions/partition-log.ts',
    from: 'this.#store.append(this.#name, bytes, after)',
    to: 'this.#store.last(this.#name).then((last) => this.#store.append(this.#name, bytes, (last.ok && last.value?.sequence) || 0))',
  },
  {
    name: 'a write is acknowledged before the log confirms it',
    file: 'cluster/partitions/partition.ts',
    from: 'this.#queue.push({ write, text: encodeWrite(write), done });',
    to: 'this.#queue.push({ write, text: encodeWrite(write), done: () => undefined });\n    done(success(undefined));',
  },
  {
    name: 'the log is trimmed beyond the snapshot',
    file: 'cluster/partitions/partition.ts',
    from: 'await this.#log.trim(manifest.upTo);',
    to: 'await this.#log.trim(committed.value - 1);',
  },
  {
    name: 'a snapshot drops the writes that arrived while it was taken',
    file: 'cluster/partitions/partition.ts',
    from: 'entry?.writes.splice(0, writes.length);',
    to: 'entry?.writes.splice(0);',
  },
  {
    name: 'a node does not restore lost writes after a reconnection',
    file: 'runs/cluster/restore-runs.ts',
    from: 'const sent = wanted.has(run.runId) ?',
    to: 'const sent = wanted.has(run.correlationId as never) ?',
  },
  {
    name: 'a side effect starts before its start is logged',
    file: 'runs/engine/run.ts',
    from: '? durableBeforeEffect(call, this.#written, this.#ctx.clock)',
    to: '? undefined',
  },
];

export const PARTITIONS: readonly Mutant[] = BUGS.map((bug) => ({ ...bug, profile: 'partitions' }));
