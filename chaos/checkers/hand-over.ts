/**
 * Checks that a key is released only after its activation has ended, and that activations of a key
 * on one node never overlap.
 */

import { incarnationOf } from '../facts/fact.ts';
import type { Checker, Report } from './checker.ts';

interface Active {
  readonly copy: string;
  readonly key: string;
  readonly nonce: string;
}

export function handOverChecker(report: Report): Checker {
  const active = new Map<string, Active>();
  return {
    observe: (fact) => {
      switch (fact.kind) {
        case 'copy began': {
          const { copy, key, nonce } = fact;
          for (const other of active.values()) {
            if (other.key === key && incarnationOf(other.copy) === incarnationOf(copy))
              report('hand-over', `${copy} of ${key} started before ${other.copy} had ended`);
          }
          return void active.set(copy, { copy, key, nonce });
        }
        case 'copy ended':
          return void active.delete(fact.copy);
        case 'node ended':
          for (const copy of active.keys())
            if (incarnationOf(copy) === fact.node) active.delete(copy);
          return;
        case 'given back':
          for (const { copy, key, nonce } of active.values()) {
            if (key === fact.key && nonce === fact.nonce)
              report('hand-over', `${key} was released before ${copy} had ended`);
          }
      }
    },
    finish: () => undefined,
  };
}
