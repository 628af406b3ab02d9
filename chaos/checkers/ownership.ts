/**
 * Checks that a key has at most one owner at any time, despite pauses and clock drift. Fencing
 * tokens increase unless the shared state loses acknowledged writes. No owner acts after its lease
 * has expired, and the resource rejects tokens below the highest it has seen. After healing every
 * key has an owner, and eventually the one that placement assigns.
 */
import type { Checker, Report } from './checker.ts';

interface Token {
  readonly revision: number;
  readonly nonce: string;
}

export function ownershipChecker(report: Report): Checker {
  const holders = new Map<string, readonly string[]>();
  const tokens = new Map<string, number>();
  const admitted = new Map<string, Token>();
  const admit = (copy: string, key: string, { revision, nonce }: Token): void => {
    const highest = admitted.get(key);
    const isLower = highest && revision < highest.revision;
    const isOther = revision === highest?.revision && nonce !== highest.nonce;
    if (isLower || isOther)
      report(
        'fence',
        `${copy} was admitted with token ${revision} after ${highest?.revision} for ${key}`,
      );
    else admitted.set(key, { revision, nonce });
  };
  const endsAtMs = new Map<string, number>();
  const act = (copy: string, nonce: string, sentAtMs: number): void => {
    const lateMs = sentAtMs - (endsAtMs.get(nonce) ?? 0);
    if (lateMs > 0)
      report('lease', `${copy} acted ${Math.ceil(lateMs)} ms after its lease expired`);
  };
  return {
    observe: (fact, nowMs) => {
      switch (fact.kind) {
        case 'held':
          holders.set(fact.key, fact.copies);
          if (fact.copies.length > 1)
            report('one owner', `${fact.key} is held by ${fact.copies.join(' and ')}`);
          return;
        case 'state lost writes':
          return tokens.clear();
        case 'copy began': {
          const last = tokens.get(fact.key);
          if (last !== undefined && fact.revision <= last)
            report(
              'one owner',
              `${fact.copy} has token ${fact.revision} for ${fact.key}, expected more than ${last}`,
            );
          return void tokens.set(fact.key, fact.revision);
        }
        case 'lease written':
          return void endsAtMs.set(fact.nonce, nowMs + fact.ttlMs);
        case 'resource read':
          return admit(fact.copy, fact.key, fact);
        case 'write refused':
          return act(fact.copy, fact.nonce, fact.sentAtMs);
        case 'write admitted':
          act(fact.copy, fact.nonce, fact.sentAtMs);
          return admit(fact.copy, fact.key, fact);
        case 'owner due': {
          const { key, node } = fact;
          const [copy] = holders.get(key) ?? [];
          if (copy === undefined) report('owned again', `${key} has no owner`);
          else if (node !== undefined && !copy.startsWith(`${node}#`))
            report('placement', `${key} is held by ${copy} but is assigned to ${node}`);
        }
      }
    },
    finish: () => undefined,
  };
}
