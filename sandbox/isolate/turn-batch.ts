/**
 * Runs a batch of actor turns in a resident realm. All entries are queued on the isolate's thread at
 * once, which saves two thread switches for each turn. Each turn still ends only when the guest is idle.
 *
 * The whole batch runs under the limits of one turn. It ends before the first turn that does anything
 * but compute a valid output or throw, and the node then executes that turn alone, which also reports its error.
 */
import type { Json } from '../../contracts/index.ts';
import type { RunFrame, TurnBatch } from '../protocol/frames.ts';
import { judgeInput, judgeOutput } from '../run/validate-io.ts';
import { listWithinLimits } from './batch-output.ts';
import { guestConfig } from './guest-messages.ts';
import type { Realm } from './realm.ts';
import { wellFormed } from './well-formed.ts';

export interface BatchEnd {
  /** A JSON array with the outputs of the first turns. That of a turn which has thrown is an array with its ending. */
  readonly json: string;
  /** A turn did not end cleanly, so the realm must not be used again. */
  readonly isInterrupted: boolean;
}

/** What the guest returns for a turn that it left out, because the turn that it follows stored no state. */
const SKIPPED = 'null';

export async function runBatch(frame: RunFrame, batch: TurnBatch, realm: Realm): Promise<BatchEnd> {
  const { resources } = frame;
  const all = batch.turns.map(({ seed, follows, rules }, at) => ({
    seed,
    follows,
    rules: batch.rules[rules] ?? frame.rules,
    input: (frame.input as readonly Json[])[at] ?? null,
  }));
  const invalidAt = all.findIndex((turn) => judgeInput(turn) !== undefined);
  const turns = invalidAt < 0 ? all : all.slice(0, invalidAt);
  const enter = (...args: unknown[]): Promise<unknown> =>
    realm.guest.nextTurn.apply(undefined, args as never[]);
  const config = JSON.stringify(guestConfig(frame));
  // Each entry returns the output of the turn before it, and rejects if its own leaves a rejection unhandled.
  const entries = await Promise.allSettled([
    ...turns.map(({ input, follows, seed }, at) =>
      enter(at === 0 ? config : undefined, JSON.stringify(input), follows, ...seed),
    ),
    enter(),
  ]);
  const outputs: string[] = [];
  for (const [at, { rules }] of turns.entries()) {
    const next = entries[at + 1];
    const isClean = entries[at]?.status === 'fulfilled' && next?.status === 'fulfilled';
    const json = isClean ? next.value : undefined;
    if (typeof json !== 'string') break;
    const hasThrown = json.startsWith('[');
    const isJudged = !hasThrown && json !== SKIPPED;
    if (isJudged && judgeOutput({ rules, resources }, json).kind !== 'value') break;
    outputs.push(hasThrown ? JSON.stringify(JSON.parse(json), wellFormed) : json);
  }
  const { json } = listWithinLimits(outputs, resources, 1);
  return { json, isInterrupted: outputs.length < turns.length };
}
