/** What the events of a run add to the usage of its tenant. */
import {
  addMetered,
  type JournalEvent,
  type Metered,
  roundedMs,
  type Usage,
} from '../../contracts/index.ts';
import type { RunEvent } from './events.ts';

/** The JSON of every event that counts has one of these texts. */
export const METERED_TEXTS = [
  '"type":"run.started"',
  '"type":"attempt.started"',
  '"usage":',
  '"codeCpuMs":',
];

interface MeteredFields {
  readonly usage?: Usage;
  readonly codeCpuMs?: number;
  readonly count?: number;
  readonly isChild?: true;
  readonly outputHash?: string;
  readonly thread?: string;
}

/** These events have the CPU time of a workflow's code since the last of them. A fork copies none of them. */
const CODE_CPU_TYPES: ReadonlySet<string> = new Set([
  'attempt.started',
  'workflow.waiting',
  'workflow.activated',
  'run.parked',
  'run.completed',
]);

/** Returns undefined if an event of this type cannot record the time. */
export const withCodeCpu = (
  event: RunEvent,
  cpuMs: number,
): (RunEvent & Pick<MeteredFields, 'codeCpuMs'>) | undefined =>
  CODE_CPU_TYPES.has(event.type) ? { ...event, codeCpuMs: roundedMs(cpuMs) } : undefined;

/** Returns undefined if the events add nothing. */
export function meteredIn(events: readonly JournalEvent[]): Metered | undefined {
  const total: Metered = {};
  for (const { type, body } of events) {
    const { usage, codeCpuMs, count, isChild, outputHash, thread } = (body ?? {}) as MeteredFields;
    if (type === 'run.started') addMetered(total, { runs: 1 });
    else if (type === 'attempt.started') addMetered(total, { calls: 1 });
    else if (type === 'attempt.omitted') addMetered(total, { calls: count });
    if (codeCpuMs) addMetered(total, { cpuMs: codeCpuMs });
    // A child has counted its own usage. Its output is supplied to the parent, without a hash or a thread.
    if (usage && !isChild && !(outputHash === '' && thread === '')) addMetered(total, usage);
  }
  return Object.keys(total).length > 0 ? total : undefined;
}
