/**
 * Checks that every later owner sees all acknowledged writes, that no update is lost, and that no
 * request is applied twice.
 */
import type { Checker, Report } from './checker.ts';

export function acknowledgedWorkChecker(report: Report): Checker {
  const counts = new Map<string, number>();
  const done = new Set<string>();
  return {
    observe: (fact) => {
      switch (fact.kind) {
        case 'resource read': {
          const { copy, key, count } = fact;
          const wanted = counts.get(key) ?? 0;
          if (count !== wanted)
            report('acknowledged work', `${copy} read ${count} for ${key}, expected ${wanted}`);
          return;
        }
        case 'write admitted': {
          const { copy, key, count, request } = fact;
          const before = counts.get(key) ?? 0;
          counts.set(key, count);
          if (count !== before + 1)
            report('acknowledged work', `${copy} overwrote ${before} with ${count} for ${key}`);
          if (request === '') return;
          if (done.has(request)) report('effects', `${request} was applied twice`);
          return void done.add(request);
        }
        case 'acknowledged':
          if (!done.has(fact.request))
            report('acknowledged work', `${fact.request} was acknowledged but not applied`);
      }
    },
    finish: () => undefined,
  };
}
