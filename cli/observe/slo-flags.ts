/** The flags of `skein slo`, which set the targets of the objectives. */
import { InvalidArgumentError, Option } from 'commander';
import { DEFAULT_TARGETS } from '../../ops/alerts/targets.ts';
import { BUCKET_SECONDS } from '../../telemetry/metric-table.ts';
import { percentage, timeSpan } from '../shared/flags.ts';

const shown = (seconds: number): string =>
  seconds >= 1 && Number.isInteger(seconds) ? `${seconds}s` : `${seconds * 1_000}ms`;

/** Prometheus can count only up to a bucket boundary. Returns seconds. */
function threshold(text: string): number {
  const seconds = timeSpan(text) / 1_000;
  if (BUCKET_SECONDS.includes(seconds)) return seconds;
  const usable = BUCKET_SECONDS.filter((each) => Number.isInteger(each * 1_000)).map(shown);
  throw new InvalidArgumentError(`Expected a histogram bucket: ${usable.join(', ')}.`);
}

const percentOption = (flag: string, events: string, percent: number): Option =>
  new Option(`${flag} <percent>`, `percentage of ${events}`).default(percent).argParser(percentage);

const thresholdOption = (flag: string, event: string, seconds: number): Option =>
  new Option(`${flag} <duration>`, `duration above which ${event} is slow`)
    .default(seconds, shown(seconds))
    .argParser(threshold);

export function targetOptions(): readonly Option[] {
  const targets = DEFAULT_TARGETS;
  return [
    percentOption('--objective', 'runs that should succeed', targets.objective),
    percentOption('--latency-objective', 'runs that should not be slow', targets.latencyObjective),
    thresholdOption('--latency-threshold', 'a run', targets.latencyThreshold),
    percentOption(
      '--dispatch-objective',
      'messages of runs that should be dispatched within 10 ms',
      targets.dispatchObjective,
    ),
    percentOption(
      '--delivery-objective',
      'actor messages that should be delivered',
      targets.deliveryObjective,
    ),
    percentOption(
      '--delegation-objective',
      'delegated calls that should complete',
      targets.delegationObjective,
    ),
    percentOption('--model-objective', 'model calls that should succeed', targets.modelObjective),
    percentOption(
      '--model-latency-objective',
      'model calls that should not be slow',
      targets.modelLatencyObjective,
    ),
    thresholdOption('--model-latency-threshold', 'a model call', targets.modelLatencyThreshold),
    percentOption('--turn-objective', 'actor turns that should succeed', targets.turnObjective),
    percentOption(
      '--start-objective',
      'sandbox hosts and worker threads that should start',
      targets.startObjective,
    ),
    percentOption(
      '--ingestion-objective',
      'ingestion calls that should succeed',
      targets.ingestionObjective,
    ),
  ];
}
