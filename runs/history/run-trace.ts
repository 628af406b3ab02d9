/**
 * Derives the upper spans of a trace (run, steps, attempts and waits) from the event history. They
 * are stored nowhere else, so they survive the loss of any node and exist while the run is still in
 * progress. Their IDs are deterministic, so all work for an attempt has the same parent span in
 * every incarnation of the run.
 */
import { hash } from 'node:crypto';
import {
  afterHop,
  afterTrace,
  causedBy,
  describeCallWait,
  endsTrace,
  hostWaitIn,
  type RecordedEvent,
  type SkeinError,
  type TraceContext,
  type TraceHeaders,
} from '../../contracts/index.ts';
import { CALLER_TRACE, LINK, type SpanRecord } from '../../telemetry/index.ts';
import type { Wait } from '../engine/plans/plan-waits.ts';
import type { RunEvent, RunStarted } from './events.ts';

/** Identifies one call of a step. */
interface Place {
  readonly step: string;
  readonly call: number;
}

const stepKey = (step: string): string => `step/${step}`;
const attemptKey = ({ step, call }: Place, attempt: number): string =>
  `attempt/${step}/${call}/${attempt}`;
const checkKey = ({ step, call }: Place): string => `check/${step}/${call}`;

/** The ID includes the run's span, because several forwarded runs may share one trace. */
const spanId = (run: Pick<TraceContext, 'correlationId'> & { spanId?: string }, key: string) =>
  hash('sha256', `${run.correlationId}/${run.spanId}/${key}`).slice(0, 16);

const under = (run: TraceContext | undefined, key: string): TraceContext | undefined =>
  run && { ...run, spanId: spanId(run, key) };

/** Returns the trace context of a step. `run` is the context of its run. */
export const traceOfStep = (
  run: TraceContext | undefined,
  step: string,
): TraceContext | undefined => under(run, stepKey(step));

/** Returns the trace context for the messages of an attempt. `run` is the context of its run. */
export const traceOfAttempt = (
  run: TraceContext | undefined,
  place: Place,
  attempt: number,
): TraceContext | undefined => under(run, attemptKey(place, attempt));

/** Returns the trace context for the messages of a verification. */
export const traceOfCheck = (
  run: TraceContext | undefined,
  place: Place,
): TraceContext | undefined => under(run, checkKey(place));

/** A continuation stays in its caller's trace, up to a limit. Any other starts a trace, which links to the run before it. */
export function traceOfContinuation(
  { context }: Pick<RunStarted, 'context'>,
  callerTrace: TraceHeaders | undefined,
) {
  const next = callerTrace && afterHop(callerTrace.traceparent, callerTrace);
  if (next && !endsTrace(next)) return { callerTrace: next };
  const last = context && causedBy(context, callerTrace);
  return { callerTrace: afterTrace(last ?? callerTrace), traceLink: last?.traceparent };
}

type Attributes = Record<string, string | number | boolean>;
type Draft = { -readonly [K in keyof SpanRecord]: SpanRecord[K] } & { attributes: Attributes };

/** After these events a run is idle by design, so a gap before `run.resumed` is not a failover. */
const IDLE_AFTER: ReadonlySet<RunEvent['type']> = new Set([
  ...(['run.parked', 'run.paused', 'run.completed', 'run.signalled', 'run.approval'] as const),
  'run.undoing',
  'run.cancelling',
  'run.upgraded',
]);

/** A handler issues these commands while the workflow keeps waiting. */
const BESIDE_WAITS: ReadonlySet<unknown> = new Set(['reply', 'labels']);
const UNTIL_TIME = /^until \d/;

/** Folds the events of a run into spans. */
class RunSpans {
  readonly #spans = new Map<string, Draft>();
  readonly #open = new Set<string>();
  readonly #attempts = new Map<string, number>();
  readonly #run: RunStarted;
  /** The node that is executing the run. */
  #node: string;
  /** The run is paused. In-flight calls can still finish and add events. */
  #isPaused = false;
  /** An operator has resumed the run. Its next incarnation records another `run.resumed`. */
  #isReleased = false;
  #last: { readonly type: RunEvent['type']; readonly atMs: number };
  #waits = 0;
  #signals = 0;
  readonly #isExported: boolean;
  /** The open steps of a workflow that do work, unlike its timers. */
  readonly #working = new Set<string>();
  /** A workflow's open wait for signals. `signalledAtMs` is set while a signal may have ended it. */
  #signalWait: { readonly reason: string; signalledAtMs?: number | undefined } | undefined;

  constructor(run: RunStarted, atMs: number, isExported: boolean) {
    this.#isExported = isExported;
    this.#run = run;
    this.#node = run.node;
    this.#last = { type: 'run.started', atMs };
    const { runId, plan, node, tenant, traceparent, traceLink } = run;
    const caller = traceparent === undefined ? undefined : { [CALLER_TRACE]: traceparent };
    const attributes = {
      'skein.run': runId,
      'skein.plan': plan,
      'skein.node': node,
      'skein.tenant': tenant,
      ...caller,
      ...(traceLink && { [LINK]: traceLink }),
    };
    this.#begin('run', 'run', atMs, { name: 'run', attributes });
  }

  take(event: RunEvent, atMs: number): void {
    switch (event.type) {
      case 'step.started': {
        const { command } = event;
        const via = command && { 'skein.via': command.via, 'skein.target': command.target };
        const attributes = { 'skein.step': event.step, 'skein.calls': event.calls, ...via };
        this.#begin(stepKey(event.step), 'run', atMs, { name: `step ${event.step}`, attributes });
        if (!command || BESIDE_WAITS.has(command.via)) break;
        if (command.via !== 'timer') this.#working.add(event.step);
        this.#endSignalWait(atMs);
        break;
      }
      case 'attempt.started':
        this.#isReleased = false;
        this.#endWait(event, atMs);
        this.#attempt(event, event.attempt, atMs);
        this.#atPeer(event, event.peer);
        break;
      case 'peer.event':
        this.#atPeer(event, `${event.peer}, in ${event.run}`);
        break;
      case 'attempt.failed':
        this.#endWait(event, atMs);
        this.#attempted(event, atMs, event.error);
        if (event.retryInMs) this.#wait(event, atMs, waitOf(event));
        break;
      case 'attempt.succeeded':
        this.#endWait(event, atMs);
        this.#attempted(event, atMs);
        if (event.facts)
          this.#begin(checkKey(event), stepKey(event.step), atMs, { name: 'verification' });
        break;
      case 'step.verified': {
        const { agreeing, replicas, output } = event;
        const message = `${agreeing} of ${replicas} agree`;
        this.#end(checkKey(event), atMs, output ? undefined : { message });
        break;
      }
      case 'step.waiting':
        this.#wait(event, atMs, `for approval ${event.approval}`);
        break;
      case 'step.paused':
        // Every poll of a peer cluster records the same wait again.
        if (this.#spans.get(waitKey(event))?.attributes['skein.wait'] !== reasonOf(event.wait))
          this.#wait(event, atMs, reasonOf(event.wait));
        break;
      case 'attempt.delayed':
        this.#wait(event, atMs, reasonOfDelay(event.error));
        break;
      case 'attempt.reached':
        if (event.delivery) this.#endWait(event, atMs);
        break;
      case 'attempt.recovered':
      case 'step.resumed':
      case 'peer.reached':
        this.#endWait(event, atMs);
        break;
      case 'step.succeeded':
        this.#end(stepKey(event.step), atMs);
        this.#working.delete(event.step);
        if (this.#spans.get(stepKey(event.step))?.attributes['skein.via'] === 'timer')
          this.#endSignalWait(atMs);
        break;
      case 'step.failed':
        this.#working.delete(event.step);
        this.#failStep(event, atMs);
        break;
      case 'workflow.routed': {
        const step = this.#spans.get(stepKey(event.step));
        if (step) step.attributes['skein.via'] = event.via;
        break;
      }
      case 'run.signalled':
        if (this.#signalWait) this.#signalWait.signalledAtMs ??= atMs;
        this.#signal(event, atMs);
        break;
      case 'workflow.waiting':
        this.#awaitSignals(event.signals, atMs);
        break;
      default:
        this.#ofRun(event, atMs);
    }
    this.#last = { type: event.type, atMs };
  }

  /** Returns all spans. Those that are still open end at `nowMs`. */
  all(nowMs: number): readonly SpanRecord[] {
    const run = this.#spans.get('run');
    const isOver = !this.#open.has('run');
    for (const key of this.#open) {
      const span = this.#spans.get(key);
      if (!span) continue;
      span.endMs = Math.max(span.startMs, isOver && run ? run.endMs : nowMs);
      if (!isOver) span.attributes['skein.open'] = true;
      else if ('skein.via' in span.attributes) span.attributes['skein.abandoned'] = true;
    }
    const spans = [...this.#spans.values()];
    nameUnreachedTimeouts(spans);
    return spans;
  }

  /**
   * A workflow lists its handlers' signals after every activation. It waits for them only while no step is working, and
   * the same list continues the same wait.
   */
  #awaitSignals(signals: readonly string[], atMs: number): void {
    const reason = `for the signal ${signals.join(' or ')}`;
    if (this.#signalWait?.reason !== reason) {
      this.#endSignalWait(atMs);
      if (signals.length === 0 || this.#working.size > 0) return;
      this.#wait(undefined, atMs, reason);
    }
    this.#signalWait = { reason };
  }

  #endSignalWait(atMs: number): void {
    if (this.#signalWait) this.#endWait(undefined, this.#signalWait.signalledAtMs ?? atMs);
  }

  /** A signal has a span only to link the run to the trace of its sender. */
  #signal(event: Extract<RunEvent, { type: 'run.signalled' }>, atMs: number): void {
    const { name, isUpdate, traceparent } = event;
    if (traceparent === undefined) return;
    const [key, trigger] = [`signal/${++this.#signals}`, isUpdate ? 'update' : 'signal'];
    const attributes = { [LINK]: traceparent, 'skein.trigger': trigger };
    this.#begin(key, 'run', atMs, { name: `${trigger} ${name}`, attributes });
    this.#end(key, atMs);
  }

  #failStep({ step, error }: Extract<RunEvent, { type: 'step.failed' }>, atMs: number): void {
    const { isWorkflow } = this.#run;
    if (isWorkflow) this.#endWait({ step, call: 0 }, atMs);
    // A workflow cancels the steps that it no longer needs, such as the timer of a race.
    const isUnneeded = isWorkflow && error.code === 'RUN_CANCELLED';
    this.#end(stepKey(step), atMs, isUnneeded ? undefined : error);
    const span = this.#spans.get(stepKey(step));
    if (span && isUnneeded) span.attributes['skein.abandoned'] = true;
  }

  #ofRun(event: RunEvent, atMs: number): void {
    const { type, atMs: lastMs } = this.#last;
    if (
      type === 'run.completed' &&
      (event.type === 'run.completed' || event.type === 'run.undoing')
    ) {
      this.#wait(undefined, lastMs, 'until a spot check found a wrong result');
      this.#endWait(undefined, atMs);
      this.#reopen('run', atMs);
    }
    switch (event.type) {
      case 'run.paused':
        this.#isPaused = true;
        this.#wait(
          undefined,
          atMs,
          event.by === 'its budget'
            ? 'for more budget'
            : `for a resume after ${event.by} paused it`,
        );
        return;
      case 'run.resumed': {
        if (event.isPaused) return;
        // A suspended workflow is also resumed for an update, after which it keeps waiting.
        if (!this.#signalWait || !IDLE_AFTER.has(type)) this.#endWait(undefined, atMs);
        const isFork = this.#run.forkOf !== undefined && this.#attempts.size === 0;
        // A child, a continuation or a queued run is recorded first, and then resumed.
        const isCreated = type === 'run.started';
        if (event.queuedMs) {
          this.#wait(undefined, Math.max(lastMs, atMs - event.queuedMs), 'in the queue of runs');
          this.#endWait(undefined, atMs);
        }
        const wasOnlyQueued = event.queuedMs !== undefined && event.node === this.#node;
        if (
          !wasOnlyQueued &&
          !this.#isPaused &&
          !this.#isReleased &&
          !IDLE_AFTER.has(type) &&
          type !== 'run.retried' &&
          type !== 'run.undoing' &&
          !isFork &&
          !isCreated
        ) {
          this.#wait(undefined, lastMs, `for failover: ${this.#node} was unavailable`);
          this.#endWait(undefined, atMs);
        }
        this.#isReleased = this.#isPaused;
        this.#isPaused = false;
        this.#node = event.node;
        return;
      }
      case 'run.retried':
        this.#wait(undefined, lastMs, `for a retry by ${event.by}`);
        this.#endWait(undefined, atMs);
        this.#reopen('run', atMs);
        return;
      case 'run.completed': {
        const { outcome } = event;
        this.#endWait(undefined, atMs);
        this.#end('run', atMs, outcome.ok ? undefined : outcome.error);
        return;
      }
      default:
    }
  }

  #attempt(place: Place, attempt: number, atMs: number): void {
    const { step, call } = place;
    this.#reopen(stepKey(step), atMs);
    this.#attempts.set(`${step}/${call}`, attempt);
    const via = this.#spans.get(stepKey(step))?.attributes['skein.via'];
    const attributes = {
      'skein.step': step,
      'skein.call': call,
      'skein.attempt': attempt,
      ...(via && { 'skein.via': via }),
    };
    const name = `attempt ${attempt}`;
    this.#begin(attemptKey(place, attempt), stepKey(step), atMs, { name, attributes });
  }

  #atPeer(place: Place, peer: string | undefined): void {
    const attempt = this.#attempts.get(`${place.step}/${place.call}`) ?? 0;
    const span = this.#spans.get(attemptKey(place, attempt));
    if (span && peer !== undefined) span.attributes['skein.peer'] = peer;
  }

  /**
   * Ends an attempt's span. A step that only waits records an attempt that never started, and so
   * has no such span.
   */
  #attempted(
    event: Extract<RunEvent, { readonly type: 'attempt.failed' | 'attempt.succeeded' }>,
    atMs: number,
    error?: SkeinError,
  ): void {
    const key = attemptKey(event, event.attempt);
    const step = this.#spans.get(stepKey(event.step));
    const { skill, version } = event;
    const name = version === undefined ? skill : `${skill}@${version}`;
    const span = this.#spans.get(key);
    // A step without items that has more than one call is using tools.
    const hasTools = event.call > 0 && step?.attributes['skein.calls'] === 1;
    const named = hasTools ? span : step;
    if (named) named.attributes['skein.skill'] = name;
    if (!span) return;
    // The attempt's span stays failed, even if a rule supplies an output or the run continues
    // without the call.
    if (!error && 'hasFailed' in event) return;
    if (event.rule !== undefined && !error) {
      span.attributes['skein.rule'] = event.rule;
      return;
    }
    const { thread } = event;
    if ('peer' in event && event.peer) span.thread = `${event.peer.name}/${event.peer.run}`;
    if (thread !== '') span.thread = thread.includes('/') ? thread : `${this.#node}/${thread}`;
    span.attributes['skein.cpu_ms'] = event.usage.cpuMs;
    this.#end(key, atMs, error);
  }

  /** Starts the wait span of a call, or of the whole run if `place` is undefined. */
  #wait(place: Place | undefined, atMs: number, reason: string): void {
    const key = waitKey(place);
    this.#endWait(place, atMs);
    const attributes = { 'skein.wait': reason };
    const attempt = place && this.#attempts.get(`${place.step}/${place.call}`);
    const inAttempt = place && attempt !== undefined ? attemptKey(place, attempt) : '';
    const parent = this.#open.has(inAttempt) ? inAttempt : place ? stepKey(place.step) : 'run';
    this.#begin(key, parent, atMs, { name: 'wait', attributes });
  }

  #endWait(place: Place | undefined, atMs: number): void {
    const key = waitKey(place);
    const span = this.#spans.get(key);
    if (!place) this.#signalWait = undefined;
    if (!span) return;
    this.#end(key, atMs);
    // Frees the key, so that the call's next wait gets a span of its own.
    this.#spans.delete(key);
    this.#spans.set(`${key}/${++this.#waits}`, span);
  }

  #begin(
    key: string,
    parent: string,
    startMs: number,
    { name, attributes = {} }: { readonly name: string; readonly attributes?: Attributes },
  ): void {
    const { correlationId: traceId, parentSpanId = null } = this.#run;
    this.#open.add(key);
    this.#spans.set(key, {
      traceId,
      spanId: this.#idOf(key),
      name,
      startMs,
      endMs: startMs,
      thread: `${this.#node}/main`,
      parentSpanId: key === 'run' ? parentSpanId : this.#currentIdOf(parent),
      attributes,
      error: null,
    });
  }

  #currentIdOf(key: string): string {
    return this.#spans.get(key)?.spanId ?? this.#idOf(key);
  }

  #idOf(key: string): string {
    const { context, correlationId } = this.#run;
    if (key === 'run' && context) return context.spanId;
    return spanId(
      context ?? { correlationId },
      key.startsWith('wait/') ? `${key}/${this.#waits}` : key,
    );
  }

  #end(key: string, atMs: number, error?: { readonly message: string; readonly code?: string }) {
    const span = this.#spans.get(key);
    this.#open.delete(key);
    if (!span) return;
    span.endMs = atMs;
    span.error = error?.message ?? null;
    if (error?.code) span.attributes['skein.error'] = error.code;
  }

  /** Reopens a span that has ended, because the run continues. */
  #reopen(key: string, atMs: number): void {
    const span = this.#spans.get(key);
    if (!span) return;
    if (this.#isExported && !this.#open.has(key)) this.#split(key, span, atMs);
    this.#open.add(key);
    span.error = null;
    delete span.attributes['skein.error'];
    delete span.attributes['skein.abandoned'];
  }

  /** A backend keeps the first span with an ID, so the span that has ended stays as it is, and a new one follows. */
  #split(key: string, span: Draft, atMs: number): void {
    const endedKey = `${key}/ended/${this.#spans.size}`;
    this.#spans.set(endedKey, { ...span, attributes: { ...span.attributes } });
    span.parentSpanId = key === 'run' ? span.spanId : this.#currentIdOf('run');
    span.spanId = this.#idOf(endedKey);
    span.startMs = atMs;
    span.attributes['skein.retried'] = true;
  }
}

/** A timer that the workflow has abandoned, such as the timeout of a wait that a signal has ended, did not last until its time. */
function nameUnreachedTimeouts(spans: readonly Draft[]): void {
  const abandoned = spans.filter(({ attributes }) => attributes['skein.abandoned']);
  const steps = new Set<string | null>(abandoned.map(({ spanId: id }) => id));
  for (const { parentSpanId, attributes } of spans)
    if (steps.has(parentSpanId) && UNTIL_TIME.test(String(attributes['skein.wait'])))
      attributes['skein.wait'] = 'for a timeout that was not reached';
}

const waitKey = (place: Place | undefined): string =>
  place ? `wait/${place.step}/${place.call}` : 'wait/run';

function reasonOfDelay(error: SkeinError): string {
  const wait = hostWaitIn(error);
  return wait ? describeCallWait(wait.host, wait.reason) : `for an outage to end (${error.code})`;
}

const reasonOf = (wait: Wait): string => {
  if (wait.kind === 'signal') return `for the signal ${wait.name}`;
  if (wait.kind === 'event') return `for the event ${wait.name}`;
  if (wait.kind === 'approval') return `for approval ${wait.approval}`;
  if (wait.kind === 'peer') return `for peer ${wait.peer}: ${wait.reason}`;
  if (wait.kind === 'tool') return describeCallWait(wait.name, wait.reason);
  if (wait.kind === 'child') return `for child run ${wait.run}`;
  return `until ${new Date(wait.untilMs).toISOString()}`;
};

/**
 * Returns the spans of a run, or none if there is no `run.started` event. Those that are still open
 * end at `nowMs`. With `isExported`, a retry adds spans instead of extending those that have ended.
 */
export function spansOfRun(
  events: readonly Pick<RecordedEvent, 'type' | 'body' | 'atMs'>[],
  nowMs: number,
  isExported = false,
): readonly SpanRecord[] {
  let spans: RunSpans | undefined;
  for (const { type, body, atMs: writtenAtMs } of events) {
    const event = { type, ...(body as object) } as RunEvent;
    const { atMs = writtenAtMs } = body as { readonly atMs?: number };
    // After a failover, the history is written again from `run.started`.
    if (event.type === 'run.started') spans = new RunSpans(event, atMs, isExported);
    else spans?.take(event, atMs);
  }
  return spans?.all(nowMs) ?? [];
}

const waitOf = ({ attempt, rule }: { readonly attempt: number; readonly rule?: string }): string =>
  `before attempt ${attempt + 1}${rule === undefined ? '' : `, by rule ${rule}`}`;
