/** The steps of a run, each with its state, timeline and line of code. */
import { Fragment } from 'preact';
import { useMemo } from 'preact/hooks';
import type { RunView, SkeinClient, SpanView, TraceView } from 'skein/client';
import { shownStateOf, waitOfTimer } from '../timed-waits.ts';
import { CallProgress } from './call-progress.tsx';
import { span } from './session.ts';
import { SignalWaits, waitsBeforeSteps } from './signal-waits.tsx';
import { Detail } from './step-calls.tsx';
import { axisOf, isWork, kindOf, Lane, Legend, Ruler, toolCallsIn } from './timelines.tsx';

/** Groups spans by their step. */
function partsOfSteps(spans: readonly SpanView[]): ReadonlyMap<string, readonly SpanView[]> {
  const known = new Map(spans.map((span) => [span.id, span]));
  const steps = new Map<string, string | undefined>();
  const stepOf = (span: SpanView): string | undefined => {
    const passed: string[] = [];
    let at: SpanView | undefined = span;
    while (at && !steps.has(at.id) && !at.name.startsWith('step ')) {
      passed.push(at.id);
      at = known.get(at.parentId ?? '');
    }
    const step = at?.name.startsWith('step ') ? at.name.slice(5) : steps.get(at?.id ?? '');
    for (const id of passed) steps.set(id, step);
    return step;
  };
  const shown = spans.filter((span) => isWork(span) || /^(step |attempt |wait$)/.test(span.name));
  return Map.groupBy(shown, (span) => stepOf(span) ?? '');
}

export function Steps({
  client,
  run,
  trace,
  open,
  toggle,
}: {
  client: SkeinClient;
  run: RunView;
  trace: TraceView | undefined;
  open: string | undefined;
  toggle: (step: string | undefined) => void;
}) {
  const axis = useMemo(() => trace && axisOf(trace), [trace]);
  const parts = useMemo(() => partsOfSteps(trace?.spans ?? []), [trace]);
  const waits = useMemo(() => waitsBeforeSteps(run, trace?.spans ?? []), [run, trace]);
  return (
    <section class="card" aria-label="steps">
      <div class="row">
        <h2>Steps</h2>
        <Legend />
      </div>
      {run.workflow?.commands === 0 && <p class="dim">The workflow has made no calls.</p>}
      {run.workflow && run.workflow.commands > run.steps.length && (
        <p class="dim">
          Showing {run.steps.length} of {run.workflow.commands} steps: the first, the latest, and
          open or failed ones.
        </p>
      )}
      {axis && run.steps.length + waits.size > 0 && <Ruler axis={axis} />}
      <ol class="steps">
        {run.steps.map((each) => {
          const { step, skill, elapsedMs, via, source } = each;
          const state = shownStateOf(each, run);
          const spans = parts.get(step) ?? [];
          const drawn = spans.map((part) => ({ ...part, kind: kindOf(part) }));
          return (
            <Fragment key={step}>
              {axis && <SignalWaits waits={waits.get(step)} axis={axis} />}
              <li id={`step-${step}`}>
                <button
                  type="button"
                  class="step-row"
                  aria-expanded={open === step}
                  onClick={() => toggle(open === step ? undefined : step)}
                >
                  <span class={`state ${state}`}>
                    <span class="sr">{state}</span>
                  </span>
                  <span class="name" title={waitOfTimer(each) ? step : skill}>
                    {waitOfTimer(each) ?? step}
                  </span>
                  {axis ? (
                    <Lane
                      axis={axis}
                      parts={via === 'tool' ? [...drawn, ...toolCallsIn(spans)] : drawn}
                    />
                  ) : (
                    <span />
                  )}
                  <span class="dim">{span(elapsedMs)}</span>
                </button>
                {source && (
                  <p class="source" title={`${source.at}\n${source.line}`}>
                    <span class="dim">{source.at.replace(/:\d+$/, '')}</span>{' '}
                    <code>{source.line}</code>
                  </p>
                )}
                <CallProgress step={each} />
                {open === step && <Detail client={client} run={run} step={each} />}
              </li>
            </Fragment>
          );
        })}
        {axis && <SignalWaits waits={waits.get(undefined)} axis={axis} />}
      </ol>
    </section>
  );
}
