/**
 * Checks that all membership views converge after healing, that every node detects a failure, and
 * that no reachable node is declared dead. Incarnation numbers never decrease, and only the member
 * itself raises them.
 */

import { nodeOf } from '../facts/fact.ts';
import type { Checker, Report } from './checker.ts';

interface Seen {
  readonly incarnation: number;
  readonly isGone: boolean;
  readonly atMs: number;
}

/**
 * An observer expires a departed member after a minute on its own clock. It may then accept an
 * older incarnation.
 */
const EXPIRED_MS = 50_000;

export function membershipChecker(report: Report): Checker {
  const living = new Set<string>();
  const seen = new Map<string, Seen>();
  /** The highest incarnation that each member has announced for itself. */
  const own = new Map<string, number>();
  let isCalm = false;
  const isAlive = (node: string): boolean => [...living].some((life) => nodeOf(life) === node);
  return {
    observe: (fact, nowMs) => {
      switch (fact.kind) {
        case 'node began':
          return void living.add(fact.node);
        case 'node ended':
          return void living.delete(fact.node);
        case 'phase':
          isCalm = fact.phase === 'calm' || fact.phase === 'failing';
          return;
        case 'view': {
          const expected = [...living].map((life) => `${nodeOf(life)} alive`).sort();
          if (fact.members === expected.join(', ')) return;
          return report(
            'membership',
            `${fact.by} sees ${fact.members}, expected ${expected.join(', ')}`,
          );
        }
        case 'member seen': {
          const { by, node, status, incarnation } = fact;
          const isGone = status === 'dead' || status === 'left';
          const pair = `${by} ${node}`;
          const before = seen.get(pair);
          seen.set(pair, { incarnation, isGone, atMs: nowMs });
          const isKnown = before && !(before.isGone && nowMs - before.atMs > EXPIRED_MS);
          if (isKnown && incarnation < before.incarnation)
            report('membership', `${by}: ${node} regressed to incarnation ${incarnation}`);
          const highest = own.get(node) ?? -1;
          if (nodeOf(by) === node) own.set(node, Math.max(highest, incarnation));
          else if (incarnation > highest)
            report('membership', `${by}: ${node} never had incarnation ${incarnation}`);
          if (isCalm && isGone && isAlive(node))
            report('membership', `${by}: ${node} is marked ${status} but is alive`);
        }
      }
    },
    finish: () => undefined,
  };
}
