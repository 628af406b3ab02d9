/** Tells a workflow's author what the engine has done where it cannot know what they meant. */
import { logIdsOf, printable } from '../../contracts/index.ts';
import type { RunContext } from '../engine/run/run-context.ts';
import type { Handover } from '../requests/signal-handover.ts';
import { isCallbackSignal } from './callbacks.ts';
import { codeOf, memberOf } from './definition.ts';

/** Further warnings of a run are dropped, apart from those at its end. */
const RECORDED_MAX = 100;
const LISTED_MAX = 20;

/** Adds a warning to the run's log and report, once. Unlike a line of the code's own, it needs no grant. */
export function warn(run: RunContext, text: string, recordedMax = RECORDED_MAX): void {
  const message = printable(text);
  const { warnings } = run.record.workflow ?? {};
  if (!warnings || warnings.has(message) || warnings.size >= recordedMax) return;
  const { runId, tenant, workflow: skill, publish } = run.args;
  run.emit({ type: 'workflow.warned', message });
  run.system.log.warn(message, { run: runId, ...logIdsOf(run.args), tenant, skill });
  publish({ type: 'skill.logged', step: 'workflow', call: 0, level: 'warn', message });
}

export function warnOfOptions(run: RunContext): void {
  const { workflow: name = '' } = run.args;
  for (const option of memberOf(codeOf(run.args), name)?.ignored ?? []) {
    const why =
      option === 'priority'
        ? 'without concurrency or rateLimit'
        : 'here; set it on the default export of the file';
    warn(run, `the option ${option} of workflow ${name} has no effect ${why}`);
  }
}

/** Reports the acknowledged signals that a run takes with it when it ends. */
export function warnOfUnread(run: RunContext, all: readonly string[]): void {
  const names = new Set(
    all.map((name) => (isCallbackSignal(name) ? 'the answer of a callback' : name)),
  );
  if (names.size === 0) return;
  const listed = [...names].slice(0, LISTED_MAX).join(', ');
  warn(run, `the run has ended with unread signals: ${listed}`, Number.POSITIVE_INFINITY);
}

export function warnOfHandover(run: RunContext, { next, signals }: Handover): void {
  const listed = [...new Set(signals.map(({ name }) => name))].slice(0, LISTED_MAX).join(', ');
  warn(
    run,
    `the run has passed signals that it did not read to ${next}, the next run of its key: ${listed}`,
    Number.POSITIVE_INFINITY,
  );
}
