/** The limits and pauses of a tool hold for the calls that its service really gets, whatever happens to the nodes. */
import type { History } from '../history.ts';
import { SHIP_LIMITS } from '../scenario.ts';

/** A call that had its permit when a pause was acknowledged still has to record its start. */
const IN_FLIGHT_MS = 1_000;

const shipments = ({ calls }: History) => calls.filter(({ tool }) => tool === 'ship');

/** The calls that a fault has held reach the service together, after they have passed the rate limit and any pause. */
const sentShipments = (history: History) =>
  shipments(history).filter((call) => history.sentAtMs(call) === call.fromMs);

export function* toolConcurrencyHolds(history: History) {
  if (!history.scenario.limitsShip) return;
  const calls = shipments(history);
  for (const { path, fromMs } of calls) {
    const open = calls.filter((each) => each.fromMs <= fromMs && each.untilMs > fromMs);
    if (open.length > SHIP_LIMITS.concurrency.limit)
      yield `ship at ${path} was one of ${open.length} calls at once`;
  }
}

export function* toolRateHolds(history: History) {
  if (!history.scenario.limitsShip) return;
  const { limit, per } = SHIP_LIMITS.rateLimit;
  const calls = sentShipments(history);
  for (const [at, { path, fromMs }] of calls.entries())
    if (fromMs - (calls[at - limit]?.fromMs ?? -Infinity) < per)
      yield `ship at ${path} was called after ${limit} others within ${per} ms`;
}

export function* pausedToolsGetNoCalls(history: History) {
  for (const { path, fromMs } of sentShipments(history)) {
    const isPaused = history.toolPauses.some(
      (pause) => pause.fromMs + IN_FLIGHT_MS < fromMs && fromMs < pause.untilMs,
    );
    if (isPaused && !history.isDisturbed(fromMs, fromMs))
      yield `ship at ${path} was called while it was paused`;
  }
}
