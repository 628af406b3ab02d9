/** Shows the waits of a workflow for signals. Such a wait is no step, but its timeout is a timer. */
import type { RunView, SpanView, TraceView } from 'skein/client';
import { waitOfTimer } from '../timed-waits.ts';
import { span } from './session.ts';
import { type Axis, Lane } from './timelines.tsx';

const SIGNAL_WAIT = 'waited for the signal ';
const WAITS_MAX = 200;

/** Returns a trace whose critical path names the waits in place of their timeouts. */
export function withNamedWaits(trace: TraceView, { steps }: RunView): TraceView {
  const waits = new Map(steps.map((step) => [step.step, waitOfTimer(step)]));
  const path = trace.path.map((stretch) => {
    const wait = waits.get(/^waiting until .*, in step (.+)$/.exec(stretch.what)?.[1] ?? '');
    return wait ? { ...stretch, what: `waiting for the ${wait}` } : stretch;
  });
  return { ...trace, path };
}

/** Groups the waits that no step covers by the step that follows them. Those at the end have no step. */
export function waitsBeforeSteps(
  run: RunView,
  spans: readonly SpanView[],
): ReadonlyMap<string | undefined, readonly SpanView[]> {
  const named = new Map(spans.map((each) => [each.name, each]));
  const steps = run.steps.flatMap(({ step }) => named.get(`step ${step}`) ?? []);
  const isDuringStep = ({ atMs }: SpanView): boolean =>
    steps.some((step) => step.atMs <= atMs && atMs < step.atMs + step.elapsedMs);
  const waits = spans.filter((each) => each.label?.startsWith(SIGNAL_WAIT) && !isDuringStep(each));
  return Map.groupBy(run.workflow ? waits.slice(-WAITS_MAX) : [], (wait) =>
    steps.find(({ atMs }) => atMs > wait.atMs)?.name.slice('step '.length),
  );
}

/** The rows of waits, for the list of steps. */
export function SignalWaits({
  waits = [],
  axis,
}: {
  waits: readonly SpanView[] | undefined;
  axis: Axis;
}) {
  return waits.map((wait) => {
    const name = wait.label?.replace(SIGNAL_WAIT, 'signal ');
    const state = wait.isOpen ? 'waiting' : 'succeeded';
    return (
      <li key={wait.id}>
        <div class="step-row">
          <span class={`state ${state}`}>
            <span class="sr">{state}</span>
          </span>
          <span class="name" title={name}>
            {name}
          </span>
          <Lane axis={axis} parts={[{ ...wait, kind: 'waiting' }]} />
          <span class="dim">{wait.isOpen ? '' : span(wait.elapsedMs)}</span>
        </div>
      </li>
    );
  });
}
