/** The names under which a node counts the hits of one fault, so that an experiment can tell its faults apart. */
import type { FaultScope } from './application-faults.ts';
import { SCOPE_NAMES } from './fault-scope.ts';

/** The counters with this prefix repeat a part of another counter, so reports leave them out. */
export const DETAIL_PREFIX = '#';

const EFFECTS: Readonly<Record<string, string>> = {
  'slow-calls': 'answers delayed',
  'failing-calls': 'calls failed',
  'hanging-calls': 'calls held',
  'lost-answers': 'answers lost',
  'kill-replica': 'replicas killed',
  'freeze-replica': 'replicas frozen',
  'duplicate-messages': 'messages duplicated',
  'late-messages': 'messages delayed',
  deploy: 'releases deployed',
  'roll-back': 'releases rolled back',
  surge: 'surges started',
};

const fieldsOf = (scope: FaultScope = {}): readonly string[] =>
  SCOPE_NAMES.flatMap((name) => (scope[name] === undefined ? [] : `${name}=${scope[name]}`));

/** Returns the counter of an application's fault, such as `calls failed (tool=charge)`. */
export function applicationHitName(fault: string, scope?: FaultScope): string {
  const fields = fieldsOf(scope);
  return `${EFFECTS[fault] ?? fault}${fields.length > 0 ? ` (${fields.join(',')})` : ''}`;
}

/** Returns the counter of one service fault, beside `effect`, which counts all of its kind. */
export const serviceHitName = (effect: string, host = '', scope?: FaultScope): string =>
  `${DETAIL_PREFIX}${effect} ${[host, ...fieldsOf(scope)].join(',')}`;
