/** Coverage marks for the partitions that hold a cluster's runs. */
import type { Fact } from '../facts/fact.ts';
import type { PartitionStep } from '../facts/partition-facts.ts';

export const PARTITION_SOMETIMES = [
  'a snapshot was taken',
  'a log was trimmed',
  'a partition was taken over',
  'a partition was handed over',
  'a stale owner was fenced',
  'a run was restored from a journal',
  'a start was forwarded',
  'a key was answered by several nodes',
  'a signal was repeated',
  'a disk was wiped',
  'a log lost events',
] as const;

export type PartitionSometimes = (typeof PARTITION_SOMETIMES)[number];

const STEPS: Readonly<Record<PartitionStep, PartitionSometimes>> = {
  snapshot: 'a snapshot was taken',
  trim: 'a log was trimmed',
  takeover: 'a partition was taken over',
  handover: 'a partition was handed over',
  fencing: 'a stale owner was fenced',
  restore: 'a run was restored from a journal',
};

export class PartitionMarks {
  /** The first node that acknowledged each client's run. */
  readonly #answeredBy = new Map<string, string>();
  readonly #signals = new Set<string>();

  observe(fact: Fact): readonly PartitionSometimes[] {
    switch (fact.kind) {
      case 'partition step':
        return [STEPS[fact.step]];
      case 'run acknowledged': {
        const first = this.#answeredBy.get(fact.client) ?? fact.node;
        this.#answeredBy.set(fact.client, first);
        return [
          ...(fact.isForwarded ? (['a start was forwarded'] as const) : []),
          ...(first === fact.node ? [] : (['a key was answered by several nodes'] as const)),
        ];
      }
      case 'signal acknowledged': {
        const isRepeat = this.#signals.has(fact.key);
        this.#signals.add(fact.key);
        return isRepeat ? ['a signal was repeated'] : [];
      }
      case 'disk wiped':
        return ['a disk was wiped'];
      case 'run lost events':
        return ['a log lost events'];
      default:
        return [];
    }
  }
}
