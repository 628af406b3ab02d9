/** A rule reads a history and yields a message for each violation. Every export of these modules is one. */
import type { History } from '../history.ts';
import * as actorRepairs from './actor-repairs.ts';
import * as audit from './audit.ts';
import * as connections from './connections.ts';
import * as effects from './effects.ts';
import * as events from './events.ts';
import * as failureEvents from './failure-events.ts';
import * as faultScopes from './fault-scopes.ts';
import * as flowControl from './flow-control.ts';
import * as guards from './guards.ts';
import * as liveness from './liveness.ts';
import * as messages from './messages.ts';
import * as operators from './operators.ts';
import * as outcomes from './outcomes.ts';
import * as reusedIds from './reused-ids.ts';
import * as schedules from './schedules.ts';
import * as signals from './signals.ts';
import * as toolLimits from './tool-limits.ts';
import * as traces from './traces.ts';

export interface Violation {
  readonly rule: string;
  readonly message: string;
}

export const RULES: Record<string, (history: History) => Generator<string>> = {
  ...effects,
  ...outcomes,
  ...operators,
  ...flowControl,
  ...toolLimits,
  ...signals,
  ...messages,
  ...events,
  ...reusedIds,
  ...schedules,
  ...traces,
  ...audit,
  ...actorRepairs,
  ...connections,
  ...guards,
  ...failureEvents,
  ...faultScopes,
  ...liveness,
};

/** Returns the first violation of each rule. */
export const violationsOf = <H>(
  rules: Record<string, (history: H) => Generator<string>>,
  history: H,
): Violation[] =>
  Object.entries(rules).flatMap(([rule, check]) =>
    [...check(history).take(1)].map((message) => ({ rule, message })),
  );

export const violationsIn = (history: History): Violation[] => violationsOf(RULES, history);
