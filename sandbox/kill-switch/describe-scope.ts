import type { HaltScope } from './halt-order.ts';

/** Describes the scope of a halt order for messages and logs. */
export const describeScope = (scope: HaltScope): string =>
  scope.kind === 'all' ? 'everything' : `${scope.kind} ${scope.name}`;
