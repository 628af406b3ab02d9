import type { Invocation } from '../../actors/index.ts';
import type { TraceContext } from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import type { RunArgs } from '../engine/run/run-args.ts';
import type { ToolCaller } from '../workflow/uploaded-tools.ts';

/** One call of a guard, with what it takes from the guarded call. */
export interface GuardCall extends ToolCaller, Pick<RunArgs, 'pool' | 'correlationId'> {
  readonly system: ActorSystem;
  readonly lookup: Pick<RunArgs['lookup'], 'registry' | 'findElsewhere'>;
  /** Identifies this call of the guard. */
  readonly task: string;
  readonly trace: TraceContext | undefined;
  /** The budget that a skill's requests and model calls are charged to. */
  readonly purse?: Invocation['purse'];
}
