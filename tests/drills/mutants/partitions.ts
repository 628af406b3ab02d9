/** Bugs in the partitions that hold a cluster's runs. */
import type { Mutant } from './mutant.ts';

const BUGS: readonly Mutant[] = [
  {
    name: 'an append is sent without its expected sequence',
    file: 'store/log/memory-logs.ts',
    from: 'stream.append(log, bytes, expected)',
    to: 'stream.append(log, bytes, stream.last(log)?.sequence ?? 0)',
    profile: 'late-writes',
  },
  {
    name: 'a chunk that is still in flight counts as stored',
    file: 'store/log/log-objects.ts',
    from: 'if (written.ok) return success(undefined);',
    to: 'if (written.ok || /in flight/.test(written.error.message)) return success(undefined);',
    profile: 'lost-quorum',
  },
  {
    name: 'a write is acknowledged before the log confirms it',
    file: 'cluster/partitions/partition.ts',
    from: 'this.#queue.add(write, done);',
    to: 'this.#queue.add(write, () => undefined);\n    done(success(undefined));',
  },
  {
    name: 'the log is trimmed beyond the snapshot',
    file: 'cluster/partitions/partition.ts',
    from: 'Math.min(this.#manifest.upTo, delivered)',
    to: 'this.#log.sequence - 1',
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
];

export const PARTITIONS: readonly Mutant[] = BUGS.map((bug) => ({ profile: 'partitions', ...bug }));
