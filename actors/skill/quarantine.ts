/** Quarantines a skill that keeps crashing its sandbox host. */

import { type SandboxExit, skeinError } from '../../contracts/index.ts';
import type { ActorContext } from '../../kernel/index.ts';
import { judgeRestart, type RestartIntensity } from '../../supervisor/index.ts';
import type { Workload } from '../scheduler/model.ts';
import { type PoolState, refuseAll } from './pool-state.ts';

/** The third crash within ten minutes quarantines a skill for ten minutes. */
const QUARANTINE: RestartIntensity = { maxRestarts: 2, windowMs: 600_000 };

/** A host that was killed externally or failed to start does not count against the skill. */
export const isCausedBySkill = ({ kind }: SandboxExit): boolean =>
  kind === 'native-abort' || kind === 'protocol';

export function recordCrash(
  state: PoolState,
  { key, skill: { manifest }, tenant, queues }: Workload,
  ctx: ActorContext,
): void {
  const limit = QUARANTINE;
  const nowMs = ctx.clock.monotonicMs();
  dropExpired(state, nowMs, limit.windowMs);
  const verdict = judgeRestart(state.deaths.get(key) ?? [], nowMs, limit);
  if (verdict.kind === 'restart') state.deaths.set(key, verdict.recent);
  else {
    state.deaths.delete(key);
    const untilMs = ctx.clock.wallMs() + limit.windowMs;
    const quarantine = {
      skill: `${manifest.name}@${manifest.version}`,
      tenant: tenant.name,
      deaths: limit.maxRestarts + 1,
      untilMs,
    };
    state.quarantined.set(key, { ...quarantine, endsAtMs: nowMs + limit.windowMs });
    const error = skeinError('SKILL_QUARANTINED', quarantine);
    ctx.log.error('skill quarantined', { skill: key, reason: error.message });
    refuseAll(
      state.queued.remove(() => true, queues.values()),
      error,
    );
  }
}

/**
 * Drops expired entries. Otherwise the maps would keep one entry for every tenant and version
 * forever.
 */
function dropExpired({ deaths, quarantined }: PoolState, nowMs: number, windowMs: number): void {
  for (const [key, diedAtMs] of deaths)
    if (nowMs - (diedAtMs.at(-1) ?? 0) >= windowMs) deaths.delete(key);
  for (const [key, { endsAtMs }] of quarantined) if (endsAtMs <= nowMs) quarantined.delete(key);
}
