/** The faults that act on an application's calls and replicas. Live and simulated nodes share these definitions. */
import Type, { type Static } from 'typebox';
import { closed } from '../validation/check.ts';

const named = (description: string) =>
  Type.Optional(Type.String({ minLength: 1, maxLength: 200, description }));

/** The fields that limit a fault to a part of an application. Work must match all that are set. */
export const FAULT_SCOPE_FIELDS = {
  tool: named('Limits the fault to the calls of this tool, or to the replicas that serve it.'),
  workflow: named('Limits the fault to the runs of this workflow.'),
  actorKind: named('Directs the fault at the durable actors of this kind.'),
  tenant: named('Limits the fault to the work of this tenant.'),
};
export const FaultScopeSchema = Type.Object(FAULT_SCOPE_FIELDS, closed);
/** The part of an application that a fault touches. An empty scope is the whole application. */
export type FaultScope = Static<typeof FaultScopeSchema>;

export const ApplicationFaultSchema = Type.Object(
  {
    /** Tells this injection from others of the same experiment. */
    id: Type.Integer({ minimum: 0 }),
    fault: Type.Enum([
      'slow-calls',
      'failing-calls',
      'hanging-calls',
      'lost-answers',
      'kill-replica',
      'freeze-replica',
    ]),
    scope: FaultScopeSchema,
    /** The fraction of calls that are affected. Default: all. */
    share: Type.Optional(Type.Number({ minimum: 0, maximum: 1 })),
    delayMs: Type.Optional(Type.Number({ minimum: 0, maximum: 600_000 })),
    /** Chooses one of the replicas in scope, from 0 to 1. */
    pick: Type.Optional(Type.Number({ minimum: 0, maximum: 1 })),
  },
  closed,
);
/** A fault of an application's calls or replicas. Every node of the cluster has it while it is active. */
export type ApplicationFault = Static<typeof ApplicationFaultSchema>;
