/** Faults of one replica of an application, as its cluster sees them. */
import type { ApplicationFault } from '../../contracts/index.ts';
import { type Fault, NO_ATTRIBUTES } from './fault.ts';

const replicaFault = (name: ApplicationFault['fault'], title: string): Fault => ({
  name,
  title,
  target: 'cluster',
  scopes: ['tool', 'tenant'],
  ...NO_ATTRIBUTES,
  lastsMs: [500, 10_000],
  isRare: true,
  inject: ({ breakApplication, random }, { scope = {} }) =>
    breakApplication({ fault: name, scope, pick: random.next() }),
});

export const killReplica = replicaFault(
  'kill-replica',
  'Disconnects one replica of an application, and loses the results of its calls',
);

export const freezeReplica = replicaFault(
  'freeze-replica',
  'Holds all messages to and from one replica of an application',
);
