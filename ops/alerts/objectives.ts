/** The service level objectives (SLOs), each with its indicator in PromQL. */
import { ERROR_TABLE } from '../../contracts/index.ts';
import { DISPATCH_SECONDS, INGESTION_SKILLS } from '../../runtime/index.ts';
import { FAILURES_MIN, isExcluded } from './service-levels.ts';
import type { Targets } from './targets.ts';

/** The rates of bad events and of all events over a window such as `5m`, for the whole cluster. */
interface Indicator {
  readonly bad: (window: string) => string;
  readonly all: (window: string) => string;
}

export interface ObjectiveDefinition extends Indicator {
  readonly name: string;
  readonly percent: number;
  /** Completes "99 % of …". */
  readonly statement: string;
  /** The recorded series of the share of bad events is `skein:SERIES:ratio_WINDOW`. */
  readonly series: string;
  /** The alerts are `ALERTFastBurn` and `ALERTSlowBurn`. */
  readonly alert: string;
  /** Whether a fast burn pages. Otherwise it opens a ticket, as a slow burn does. */
  readonly pages: boolean;
  /** An alert needs this many bad events in its long window. */
  readonly failuresMin: number;
  readonly advice: string;
}

const rateOf = (selector: string, window: string): string => `sum(rate(${selector}[${window}]))`;

const byOutcome = (bad: string, all: string): Indicator => ({
  bad: (window) => `(${rateOf(bad, window)} or vector(0))`,
  all: (window) => rateOf(all, window),
});

const failedOf = (metric: string, selector = ''): Indicator =>
  byOutcome(`${metric}{${selector}outcome="failed"}`, `${metric}{${selector}outcome=~"ok|failed"}`);

/** Sums two metrics. `rate` drops their names, so one selector for both would give duplicate series. */
function failedStarts(): Indicator {
  const both = (selector: string, window: string): string =>
    `(${['sandbox', 'thread'].map((of) => `(${rateOf(`skein_${of}_starts_total${selector}`, window)} or vector(0))`).join(' + ')})`;
  return { bad: (window) => both('{outcome="failed"}', window), all: (window) => both('', window) };
}

/** Input errors are left out by their codes, so those that ended a run halfway are added again. */
function failedRuns(): Indicator {
  const excluded = Object.keys(ERROR_TABLE).filter(isExcluded).join('|');
  const allBut = (codes: string, window: string): string =>
    `sum(rate(skein_runs_total{code!~"${codes}"}[${window}]) or rate(skein_midway_failures_total[${window}]))`;
  return {
    bad: (window) => `(${allBut(`OK|${excluded}`, window)} or vector(0))`,
    all: (window) => allBut(excluded, window),
  };
}

function slowerThan(histogram: string, seconds: number): Indicator {
  // Prometheus 3 stores the bucket 10 as "10.0".
  const le = Number.isInteger(seconds) ? `le=~"${seconds}|${seconds}[.]0"` : `le="${seconds}"`;
  const all = (window: string): string => rateOf(`${histogram}_count`, window);
  const fast = (window: string): string => rateOf(`${histogram}_bucket{${le}}`, window);
  return { bad: (window) => `(${all(window)} - ${fast(window)})`, all };
}

const duration = (seconds: number): string =>
  seconds < 1 ? `${seconds * 1_000} ms` : `${seconds} s`;

/** Returns the share of bad events over a window, in PromQL. */
export const badShareOf = ({ bad, all }: Indicator, window: string): string =>
  `${bad(window)} / ${all(window)}`;

/** Returns all objectives with the given targets. */
export function objectivesOf(targets: Targets): readonly ObjectiveDefinition[] {
  return [
    {
      name: 'runs',
      percent: targets.objective,
      statement: 'runs succeed',
      ...failedRuns(),
      series: 'runs_not_well',
      alert: 'SkeinErrorBudget',
      pages: true,
      failuresMin: 0,
      advice:
        'skein traces --errors lists the failed runs, and skein slo shows the most common errors.',
    },
    {
      name: 'latency',
      percent: targets.latencyObjective,
      statement: `runs finish within ${duration(targets.latencyThreshold)}`,
      ...slowerThan('skein_run_duration_seconds', targets.latencyThreshold),
      series: 'runs_slow',
      alert: 'SkeinRunLatency',
      pages: true,
      failuresMin: FAILURES_MIN,
      advice: 'skein traces --slow lists the slow runs, and skein trace shows where one waited.',
    },
    {
      name: 'dispatch',
      percent: targets.dispatchObjective,
      statement: `messages of runs are dispatched within ${duration(DISPATCH_SECONDS)}`,
      ...slowerThan('skein_dispatch_seconds', DISPATCH_SECONDS),
      series: 'dispatches_slow',
      alert: 'SkeinDispatchLatency',
      pages: false,
      failuresMin: FAILURES_MIN,
      advice: 'skein top shows the busy threads and the longest mailboxes.',
    },
    {
      name: 'delivery',
      percent: targets.deliveryObjective,
      statement: 'actor messages are delivered',
      ...byOutcome('skein_messages_total{outcome="undelivered"}', 'skein_messages_total'),
      series: 'messages_undelivered',
      alert: 'SkeinMessageDelivery',
      pages: true,
      failuresMin: FAILURES_MIN,
      advice: 'skein status counts the dead letters, and skein top shows full mailboxes.',
    },
    {
      name: 'delegation',
      percent: targets.delegationObjective,
      statement: 'delegated calls complete',
      // The other outcomes count attempts, after which another node may still complete the call.
      ...byOutcome(
        'skein_delegations_total{outcome=~"failed|unknown"}',
        'skein_delegations_total{outcome=~"completed|failed|unknown"}',
      ),
      series: 'delegations_failed',
      alert: 'SkeinDelegation',
      pages: true,
      failuresMin: FAILURES_MIN,
      advice: 'skein traces --errors shows why no node completed the calls.',
    },
    {
      name: 'models',
      percent: targets.modelObjective,
      statement: 'model calls succeed',
      ...byOutcome(
        'skein_llm_calls_total{code!~"OK|CANCELLED"}',
        'skein_llm_calls_total{code!="CANCELLED"}',
      ),
      series: 'llm_calls_failed',
      alert: 'SkeinModelCalls',
      pages: true,
      failuresMin: FAILURES_MIN,
      advice: 'skein_llm_calls_total shows the model and the error code.',
    },
    {
      name: 'model-latency',
      percent: targets.modelLatencyObjective,
      statement: `model calls finish within ${duration(targets.modelLatencyThreshold)}`,
      ...slowerThan('skein_llm_call_duration_seconds', targets.modelLatencyThreshold),
      series: 'llm_calls_slow',
      alert: 'SkeinModelLatency',
      pages: false,
      failuresMin: FAILURES_MIN,
      advice: 'skein_llm_call_duration_seconds shows which model is slow.',
    },
    {
      name: 'turns',
      percent: targets.turnObjective,
      statement: 'actor turns succeed',
      ...byOutcome(
        'skein_actor_turns_total{outcome=~"failed|refused"}',
        'skein_actor_turns_total{outcome=~"ok|failed|refused"}',
      ),
      series: 'turns_failed',
      alert: 'SkeinActorTurns',
      pages: true,
      failuresMin: FAILURES_MIN,
      advice:
        'skein failures groups the failed turns by cause, and skein alerts names the hot keys that refuse calls.',
    },
    {
      name: 'starts',
      percent: targets.startObjective,
      statement: 'sandbox hosts and worker threads start',
      ...failedStarts(),
      series: 'starts_failed',
      alert: 'SkeinWorkerStarts',
      pages: false,
      failuresMin: FAILURES_MIN,
      advice: 'skein alerts names the node. Run skein doctor on its machine.',
    },
    {
      name: 'ingestion',
      percent: targets.ingestionObjective,
      statement: 'ingestion calls succeed',
      ...failedOf('skein_tool_attempts_total', `tool=~"${INGESTION_SKILLS.join('|')}",`),
      series: 'ingestion_failed',
      alert: 'SkeinIngestion',
      pages: false,
      failuresMin: FAILURES_MIN,
      advice: 'skein_tool_attempts_total shows the tenant and the skill.',
    },
  ];
}
