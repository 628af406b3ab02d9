/**
 * Coverage marks ("sometimes" assertions): events that a sweep must reach at least once, since a
 * fault or branch that never occurs is untested. Fault plans refer to them by these exact names.
 */

import type { SimulatedBus, SimulatedDisk } from '../environment/index.ts';
import type { Fact } from '../facts/fact.ts';
import { CLUSTER_SOMETIMES, type ClusterSometimes } from './cluster-marks.ts';
import { DELEGATION_SOMETIMES, type DelegationSometimes } from './delegation-marks.ts';
import { PARTITION_SOMETIMES, type PartitionSometimes } from './partition-marks.ts';
import { VIRTUAL_SOMETIMES, type VirtualSometimes } from './virtual-actor-marks.ts';

/** The marks that a sweep without a plan must reach. */
export const SOMETIMES = [
  'an ask was answered',
  'an ask was not delivered',
  'an ask ended unknown',
  'an ask timed out',
  'a peer was lost',
  'a packet was lost',
  'a packet was repeated',
  'a packet was corrupted',
  'a packet was cut off',
  'a packet was late',
  'a direct link was opened',
  'a watched actor ended',
  'a send was refused',
  'a node crashed',
  'a thread was killed',
  'a thread hung',
  'a run succeeded',
  'a step was tried again after its thread was lost',
  'a run ran into a limit of its skill',
  'a run failed with a sandbox host',
  'a run could not be journaled',
  'a payment was made',
  'a run went on after its node had ended',
  'a disk was full',
  'a disk lied about a flush',
  'a disk lost what it had confirmed',
  'a disk kept part of a transaction',
  'a disk changed a character',
  'a journal was found damaged',
  'a supervisor gave up',
] as const;

/** Needs a node to be down for longer than a lease. */
const RUN_SOMETIMES = ['a run went on on another node'] as const;

export type Sometimes =
  | (typeof SOMETIMES)[number]
  | (typeof RUN_SOMETIMES)[number]
  | ClusterSometimes
  | DelegationSometimes
  | PartitionSometimes
  | VirtualSometimes;

/** All marks that a plan can require. */
export const ALL_SOMETIMES: readonly Sometimes[] = [
  ...SOMETIMES,
  ...RUN_SOMETIMES,
  ...CLUSTER_SOMETIMES,
  ...DELEGATION_SOMETIMES,
  ...PARTITION_SOMETIMES,
  ...VIRTUAL_SOMETIMES,
];

const CODES: Readonly<Record<string, Sometimes>> = {
  ASK_TIMEOUT: 'an ask timed out',
  PEER_LOST: 'a peer was lost',
};
const RUN_CODES: Readonly<Record<string, Sometimes>> = {
  SKILL_WALL_EXCEEDED: 'a run ran into a limit of its skill',
  SANDBOX_DIED: 'a run failed with a sandbox host',
  JOURNAL_UNAVAILABLE: 'a run could not be journaled',
};

export function marksOfFact(fact: Fact): readonly (Sometimes | undefined)[] {
  switch (fact.kind) {
    case 'settled': {
      const results = {
        answered: 'an ask was answered',
        'not-delivered': 'an ask was not delivered',
        unknown: 'an ask ended unknown',
      } as const;
      return [results[fact.result], CODES[fact.code ?? '']];
    }
    case 'terminated':
      return ['a watched actor ended'];
    case 'sent':
      return fact.isAccepted ? [] : ['a send was refused'];
    case 'run ended':
      return [fact.code === undefined ? 'a run succeeded' : RUN_CODES[fact.code]];
    case 'effect':
      return ['a payment was made'];
    case 'journaled':
      if (fact.type === 'run.resumed') return ['a run went on after its node had ended'];
      return fact.code === 'THREAD_LOST'
        ? ['a step was tried again after its thread was lost']
        : [];
    case 'runs adopted':
      return ['a run went on on another node'];
    case 'journal opened':
      return fact.damagedAt === undefined ? [] : ['a journal was found damaged'];
    case 'group gave up':
      return ['a supervisor gave up'];
    default:
      return [];
  }
}

/**
 * Returns the marks that come from the counters of the simulated bus, disks and streams rather than
 * from facts.
 */
export function marksOfCounters(
  bus: SimulatedBus['counts'],
  disks: readonly SimulatedDisk[],
  streamsOpened: number,
): readonly Sometimes[] {
  const total = (count: (disk: SimulatedDisk) => number): number =>
    disks.reduce((sum, disk) => sum + count(disk), 0);
  const counts: readonly (readonly [Sometimes, number])[] = [
    ['a packet was lost', bus.lost],
    ['a packet was repeated', bus.repeated],
    ['a packet was corrupted', bus.corrupted],
    ['a packet was cut off', bus.cut],
    ['a packet was late', bus.delayed],
    ['a direct link was opened', streamsOpened],
    ['a disk was full', total(({ counts }) => counts.refused)],
    ['a disk lied about a flush', total(({ counts }) => counts.lied)],
    ['a disk lost what it had confirmed', total(({ counts }) => counts.lost)],
    ['a disk kept part of a transaction', total(({ counts }) => counts.torn)],
    ['a disk changed a character', total(({ counts }) => counts.flipped)],
  ];
  return counts.flatMap(([what, count]) => (count > 0 ? [what] : []));
}
