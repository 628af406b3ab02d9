/**
 * Checks that every ask settles once, no later than shortly after its deadline, and with a truthful
 * result: a reply is correct, an undelivered ask was not handled, and no ask is handled twice.
 */

import type { Fact } from '../facts/fact.ts';
import type { Checker, Report } from './checker.ts';

interface Ask {
  readonly untilMs: number;
  readonly timeoutMs: number;
  readonly isLocal: boolean;
  runs: number;
  settled: (Fact & { readonly kind: 'settled' }) | undefined;
}

/**
 * Allowance for network transit, which the receiver cannot subtract from the deadline as it does
 * queueing time.
 */
const TRANSIT_MS = 20;
/** How late an ask may settle, after its deadline or the last hang of the node that sent it. */
const LATE_MS = 2_000;

/** The name of an actor's ask starts with the actor's address. */
const senderOf = (ask: string): string => /^skein:\/\/([^/]+)/.exec(ask)?.[1] ?? '';

export function askChecker(report: Report): Checker {
  const asks = new Map<string, Ask>();
  /**
   * A hung thread cannot tell how long a message has waited, so deadlines are not checked after a
   * hang.
   */
  let isHanging = false;
  /** When each node was last hung. The timers of a hung thread fire only when it resumes. */
  const hungAtMs = new Map<string, number>();
  /** The largest relative clock error so far: 0.01 is 1%. */
  let drift = 0;
  let transitMs = TRANSIT_MS;
  const check = (name: string, { runs, settled }: Ask): void => {
    if (runs > 1) report('asks', `${name} was handled ${runs} times`);
    if (settled?.result === 'not-delivered' && runs > 0) {
      report('asks', `${name} was reported as not delivered (${settled.code}) but was handled`);
    }
    if (settled?.result === 'answered' && (runs === 0 || !settled.isRight)) {
      report(
        'asks',
        `${name} was answered ${runs === 0 ? 'but never handled' : 'with a wrong value'}`,
      );
    }
  };
  return {
    observe: (fact, nowMs) => {
      if (fact.kind === 'loss' && fact.what.includes('hangs')) isHanging = true;
      if (fact.kind === 'hung') hungAtMs.set(fact.node, nowMs);
      if (fact.kind === 'clock drift') drift = Math.max(drift, 1.1 * Math.abs(1 - fact.rate));
      if (fact.kind === 'transit') transitMs = TRANSIT_MS + fact.ms;
      if (fact.kind === 'asked') {
        const { timeoutMs, isLocal } = fact;
        const ask = { untilMs: nowMs + timeoutMs, timeoutMs, isLocal, runs: 0, settled: undefined };
        asks.set(fact.ask, ask);
      }
      if (fact.kind !== 'ran' && fact.kind !== 'settled') return;
      const ask = asks.get(fact.ask);
      if (!ask) return report('asks', `${fact.ask} was never sent`);
      if (fact.kind === 'ran') {
        ask.runs++;
        const slackMs = drift * ask.timeoutMs + (ask.isLocal ? 0 : transitMs);
        if (!isHanging && nowMs > ask.untilMs + slackMs) {
          report(
            'asks',
            `${fact.ask} was handled ${Math.round(nowMs - ask.untilMs)} ms after its deadline`,
          );
        }
      } else {
        if (ask.settled) report('asks', `${fact.ask} settled twice`);
        ask.settled = fact;
        const dueMs = Math.max(ask.untilMs, hungAtMs.get(senderOf(fact.ask)) ?? 0);
        if (nowMs > dueMs + drift * ask.timeoutMs + LATE_MS) {
          report(
            'asks',
            `${fact.ask} settled ${Math.round(nowMs - ask.untilMs)} ms after its deadline`,
          );
        }
      }
      check(fact.ask, ask);
    },
    finish: () => undefined,
  };
}
