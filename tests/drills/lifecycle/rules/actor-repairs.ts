/** An acknowledged repair of an actor holds, whichever node owns it, and loses no work. */
import type { History, Repair, Turn } from '../history.ts';
import { REPAIRED_TENANT, rootOf } from '../scenario.ts';

/** A turn that has begun may not have reached its code yet. */
const LATENCY_MS = 100;
/** A retried piece of work may wait for the turns of the others. */
const RETRY_MS = 5_000;

const acknowledged = ({ repairs }: History, action: Repair['action']): Repair[] =>
  repairs.filter((each) => each.ok && each.action === action);

/** Only the calls of workflows reach the tills of another tenant. */
const tenantOf = (history: History, { work }: Turn): string =>
  history.latest(rootOf(work))?.run.tenant ?? REPAIRED_TENANT;

const turnsAfter = (history: History, { key }: Repair, afterMs: number): Turn[] =>
  history.turns.filter(
    (each) =>
      tenantOf(history, each) === REPAIRED_TENANT && each.key === key && each.atMs > afterMs,
  );

/** Returns when the operator next asked for an action on the same actor. */
const nextMs = ({ repairs }: History, { key, untilMs }: Repair, action: Repair['action']): number =>
  repairs.find((each) => each.key === key && each.action === action && each.fromMs >= untilMs)
    ?.fromMs ?? Number.POSITIVE_INFINITY;

export function* pausedActorsTakeNoTurns(history: History) {
  for (const pause of acknowledged(history, 'pause')) {
    const [turn] = turnsAfter(history, pause, pause.untilMs + LATENCY_MS);
    if (turn?.atMs < nextMs(history, pause, 'resume'))
      yield `${pause.key} handled ${turn.work} while it was paused`;
  }
}

/** This covers reminders, durable messages and the calls of workflows. Only a discard excuses a loss. */
export function* actorWorkTakesEffectOnce(history: History) {
  for (const work of history.missingWork()) yield `${work} was accepted, but took no effect`;
  for (const [work, count] of history.booked)
    if (count > 1) yield `${work} took effect ${count} times`;
}

export function* discardedWorkEnds(history: History) {
  for (const discard of acknowledged(history, 'discard'))
    if (turnsAfter(history, discard, discard.untilMs).some(({ work }) => work === discard.work))
      yield `${discard.work} was attempted after it was discarded`;
}

export function* retriedWorkSkipsItsBackoff(history: History) {
  for (const retry of acknowledged(history, 'retry').filter(({ work }) => work)) {
    const dueMs = retry.untilMs + RETRY_MS;
    const isExcused =
      history.isDisturbed(retry.fromMs, dueMs) ||
      Math.min(nextMs(history, retry, 'pause'), nextMs(history, retry, 'discard')) < dueMs;
    // The turn can start at the same instant as the request.
    const turn = turnsAfter(history, retry, retry.fromMs - 1).find(
      ({ work }) => work === retry.work,
    );
    if (!isExcused && !(turn?.atMs <= dueMs))
      yield `${retry.work} was not attempted after its retry`;
  }
}

export function* replacedStatesHold(history: History) {
  for (const repair of acknowledged(history, 'replaceState')) {
    const { epoch } = repair.state;
    const stale = turnsAfter(history, repair, repair.untilMs).find((turn) => turn.epoch < epoch);
    if (stale)
      yield `${stale.work} saw state ${stale.epoch} of ${repair.key}, after state ${epoch}`;
  }
}
