/** An actor type on a node that hosts it. */
import type { IdSource, Log, Ports, Result } from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import type { ActivationList } from './activations.ts';
import type { ActorCounters } from './actor-statistics.ts';
import type { Ticket } from './backlog.ts';
import type { RecentTurns } from './recent-turns.ts';
import type { TurnListener } from './turn-report.ts';
import type { AnyVirtualDefinition } from './virtual-actor.ts';

export interface HostedType {
  /** How long idempotency keys are remembered. Defaults to 24 hours. */
  readonly receiptsMs?: number | undefined;
  readonly system: ActorSystem;
  readonly ports: Ports;
  readonly log: Log;
  readonly definition: AnyVirtualDefinition;
  /** Decides whether a turn may add this much data. */
  readonly admitGrowth?: ((key: string, bytes: number) => Result<void>) | undefined;
  readonly counters: ActorCounters;
  readonly ids: IdSource;
  readonly isInternal: boolean;
  /** Whether the keys start with a tenant. */
  readonly hasTenants: boolean;
  /** Returns whether work that keeps failing sends a notice. */
  readonly publishesFailures: () => boolean;
  readonly report: TurnListener;
  /** Reports a call that the actor with this key has refused with ACTOR_OVERLOADED. */
  readonly reportRefusal: (key: string, call: Pick<Ticket, 'type' | 'payload'>) => void;
  readonly recentTurns: RecentTurns;
  readonly activations: ActivationList;
}
