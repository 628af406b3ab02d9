/** An actor type on a node that hosts it. */
import type { IdSource, Log, Ports, Result } from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import type { ActivationList } from './activations.ts';
import type { ActorCounters } from './actor-statistics.ts';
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
  readonly report: TurnListener;
  readonly recentTurns: RecentTurns;
  readonly activations: ActivationList;
}
