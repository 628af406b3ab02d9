import { useEffect, useState } from 'preact/hooks';
import type { RunView, SkeinClient } from 'skein/client';
import { describeCallWait } from '../../../contracts/runs/call-limits.ts';
import { describeEventFilter, type EventMatch } from '../../../contracts/runs/event-waits.ts';
import { waitOfTimer } from '../timed-waits.ts';
import { ConfirmButton, Problem, StaleNotice } from './components.tsx';
import { Explanation, TriageLabel } from './diagnosis.tsx';
import { Graph } from './graph.tsx';
import { GuardDecisions } from './guard-decisions.tsx';
import { DRAFT_INPUT, DRAFT_PLAN } from './plans-page.tsx';
import { failedStepOf, Rerun } from './rerun.tsx';
import { RunInput } from './run-input.tsx';
import { RunIdentity } from './run-labels.tsx';
import { RunLogs } from './run-logs.tsx';
import { durationOf, State } from './run-state.tsx';
import { RunStream } from './run-stream.tsx';
import { countOf, FINISHED, focused, json, jsonOf, span, useAction, useQuery } from './session.ts';
import { withNamedWaits } from './signal-waits.tsx';
import { Steps } from './step-list.tsx';
import { Causes } from './trace-page.tsx';
import { QueryForm, Relatives, RunLink } from './workflow-facts.tsx';

const WAITS_SHOWN = 10;

/** These events trigger an immediate refresh. */
const ENDS: ReadonlySet<string> = new Set(['run.completed', 'run.parked', 'run.paused']);

/** Calls `changed` with the type of each new event of the run. */
function useEvents(client: SkeinClient, id: string, changed: (type: string) => void): void {
  useEffect(() => {
    let controller = new AbortController();
    let lastSeen = 0;
    const follow = async (): Promise<void> => {
      const { signal } = controller;
      for await (const event of client.events(id, lastSeen, signal)) {
        if (signal.aborted) return;
        lastSeen = event.number ?? lastSeen;
        if (event.type !== 'model.streamed') changed(event.type);
      }
    };
    // A browser's tabs share a few connections, so a hidden tab gives up its stream.
    const reconnect = (): void => {
      controller.abort();
      controller = new AbortController();
      if (document.visibilityState === 'visible') follow().catch(() => undefined);
    };
    reconnect();
    document.addEventListener('visibilitychange', reconnect);
    return () => {
      document.removeEventListener('visibilitychange', reconnect);
      controller.abort();
    };
  }, [id]);
}

/** Returns the step of the callback whose answer a signal delivers. */
const callbackOf = (signal: string | null): string | undefined =>
  /^skein\/(callback-\d+)@/.exec(signal ?? '')?.[1];

/** Returns the words that precede the name of a wait. */
function subjectOf(kind: string, name: string | null): string {
  return callbackOf(name) ? '' : `${kind} `;
}

/** The form that sends a signal to a waiting step. */
function Send({ name, send }: { name: string; send: (value: unknown) => Promise<unknown> }) {
  const [isOpen, open] = useState(false);
  const [text, setText] = useState('');
  const { isBusy, problem, submit } = useAction();
  if (!isOpen)
    return (
      <button type="button" class="main" onClick={() => open(true)}>
        Send {name} …
      </button>
    );
  return (
    <form class="wide" onSubmit={submit(async () => send(jsonOf('The value', text) ?? null))}>
      <label for="value">Value of {name} (JSON, optional)</label>
      <textarea
        ref={focused}
        id="value"
        value={text}
        onInput={(event) => setText(event.currentTarget.value)}
      />
      <Problem text={problem} />
      <div class="row">
        <button type="submit" class="main" disabled={isBusy}>
          Send {name}
        </button>
        <button type="button" onClick={() => open(false)}>
          Back
        </button>
      </div>
    </form>
  );
}

/** The actions that the run's current state allows. */
function Actions({ client, run }: { client: SkeinClient; run: RunView }) {
  const { isBusy, problem, work } = useAction();
  const act = (action: 'cancel' | 'pause' | 'resume' | 'retry' | 'upgrade') => () =>
    work(() => client[action](run.id));
  /** Opens the run's plan and input in the plan editor. */
  const edit = async (): Promise<void> => {
    sessionStorage.setItem(DRAFT_PLAN, json(await client.plan(run.id)));
    sessionStorage.setItem(DRAFT_INPUT, JSON.stringify(run.input));
    location.hash = '#/plans';
  };
  const signals = run.waitsFor.filter(({ kind }) => kind === 'signal');
  return (
    <div class="row">
      {signals.map(({ name, question }) => (
        <div key={name} class="wide">
          {question && <pre>{question}</pre>}
          <Send
            name={callbackOf(name) ? `the answer to ${callbackOf(name)}` : (name ?? '')}
            send={(value) =>
              client.signal(run.id, name ?? '', callbackOf(name) ? { body: value } : value)
            }
          />
        </div>
      ))}
      {run.state === 'paused' && (
        <button type="button" disabled={isBusy} onClick={act('resume')}>
          Resume
        </button>
      )}
      {run.state === 'failed' && (
        <button type="button" disabled={isBusy} onClick={act('retry')}>
          Retry
        </button>
      )}
      {run.state === 'failed' && (
        <button
          type="button"
          title="Continue from the failure with the current code. Finished steps are not repeated."
          disabled={isBusy}
          onClick={() => work(() => client.retry(run.id, { newCode: true }))}
        >
          Retry with new code
        </button>
      )}
      {['running', 'waiting'].includes(run.state) && (
        <button type="button" disabled={isBusy} onClick={act('pause')}>
          Pause
        </button>
      )}
      {run.workflow && !FINISHED.has(run.state) && (
        <button
          type="button"
          title="Move the run to the current code"
          disabled={isBusy}
          onClick={act('upgrade')}
        >
          Upgrade
        </button>
      )}
      {!FINISHED.has(run.state) && (
        <ConfirmButton
          what="Cancel"
          sure="Cancel the run and its steps"
          isBusy={isBusy}
          act={act('cancel')}
        />
      )}
      {FINISHED.has(run.state) && <Rerun client={client} run={run} />}
      {!run.workflow && (
        <button type="button" disabled={isBusy} onClick={() => work(edit)}>
          Edit plan
        </button>
      )}
      <Problem text={problem} />
    </div>
  );
}

export function RunPage({
  client,
  id,
  mayAct,
}: {
  client: SkeinClient;
  id: string;
  mayAct: boolean;
}) {
  const query = useQuery(() => client.get(id), 5_000, [id]);
  const traced = useQuery(() => client.trace(id), 0, [id]);
  const trace = traced.value;
  const { changedAt, state } = query.value ?? {};
  useEvents(client, id, (type) => query.refresh(!ENDS.has(type)));
  useEffect(() => {
    if (state) traced.refresh(!FINISHED.has(state));
  }, [changedAt, state]);
  const [chosen, setChosen] = useState<{ readonly step: string | undefined } | undefined>();
  const run = query.value;
  if (!run) return <StaleNotice seen={query} />;
  const failed = failedStepOf(run);
  const moreWaits = run.waitsFor.length - WAITS_SHOWN + (run.workflow?.omittedWaits ?? 0);
  const openTimers = run.steps.filter(
    ({ via, elapsedMs }) => via === 'timer' && elapsedMs === null,
  );
  const timer = openTimers.length > 0 && openTimers.every(waitOfTimer) ? 'the timeout' : 'a timer';
  const show = (step: string): void => {
    setChosen({ step });
    document.getElementById(`step-${step}`)?.scrollIntoView({ block: 'center' });
  };
  return (
    <>
      <StaleNotice seen={query} />
      <section class="card">
        <div class="row">
          <h1>{run.plan}</h1>
          <State run={run} />
          <span class="dim">{durationOf(run)}</span>
          <span class="end dim id">{run.id}</span>
        </div>
        <RunIdentity run={run} />
        {run.forkOf && (
          <p>
            Forked from <a href={`#/runs/${run.forkOf.run}`}>another run</a> at step{' '}
            {run.forkOf.from}
          </p>
        )}
        <Relatives run={run} />
        <GuardDecisions run={run} />
        {run.error && (
          <p class="error">
            <strong>{run.error.code}</strong> <TriageLabel of={run.error} /> {run.error.detail}{' '}
            {failed && run.steps.length > 10 && (
              <button type="button" onClick={() => show(failed)}>
                Show {failed}
              </button>
            )}
          </p>
        )}
        {run.error && <Explanation of={run.error} />}
        {run.error?.stack && (
          <details open class="stack">
            <summary>Stack</summary>
            <pre>{run.error.stack}</pre>
          </details>
        )}
        {run.waitsFor.slice(0, WAITS_SHOWN).map(({ kind, name, match, reason, until }) => (
          <p class="waits">
            {kind === 'tool' || kind === 'host' ? (
              `Waiting ${describeCallWait(name ?? '', reason)}`
            ) : kind === 'event' ? (
              `Waiting for event ${describeEventFilter({ name: name ?? '', match: match as EventMatch })}`
            ) : (
              <>
                Waiting for {kind === 'time' ? timer : subjectOf(kind, name)}
                {kind === 'child' && name ? <RunLink id={name} /> : (callbackOf(name) ?? name)}
              </>
            )}
            {until && `, until ${new Date(until).toLocaleString()}`}
            {kind === 'approval' && (
              <>
                {' '}
                <a href="#/waiting">Review</a>
              </>
            )}
          </p>
        ))}
        {moreWaits > 0 && <p class="dim">Waiting for {moreWaits} more</p>}
        {mayAct && <Actions key={run.state} client={client} run={run} />}
      </section>
      <RunStream key={`stream of ${run.id}`} client={client} run={run} />
      {!run.workflow && <Graph steps={run.steps} show={show} />}
      <Steps
        client={client}
        run={run}
        trace={trace}
        open={chosen ? chosen.step : failed}
        toggle={(step) => setChosen({ step })}
      />
      <RunLogs client={client} run={run} />
      {run.workflow && <QueryForm key={run.id} client={client} id={run.id} />}
      {run.output !== undefined && (
        <section class="card">
          <h2>Output</h2>
          <pre>{json(run.output)}</pre>
        </section>
      )}
      <RunInput run={run} />
      {trace && trace.path.length > 0 && (
        <section class="card">
          <div class="row">
            <h2>Time breakdown</h2>
            <a class="end" href={`#/runs/${run.id}/trace`}>
              View trace
            </a>
          </div>
          <Causes trace={withNamedWaits(trace, run)} />
        </section>
      )}
      <section class="card">
        <h2>Details</h2>
        <dl class="facts">
          <dt>Correlation ID</dt>
          <dd class="id">
            <a href={`#/traces/${run.correlationId}`}>{run.correlationId}</a>
          </dd>
          <dt>Started</dt>
          <dd>{new Date(run.startedAt).toLocaleString()}</dd>
          <dt>Usage</dt>
          <dd>
            {span(run.elapsedMs) && `${span(run.elapsedMs)} active, `}
            {span(run.used.cpuMs)} of CPU time, {countOf(run.used.attempts, 'attempt')},{' '}
            {countOf(run.used.tokens, 'token')}
          </dd>
        </dl>
      </section>
    </>
  );
}
