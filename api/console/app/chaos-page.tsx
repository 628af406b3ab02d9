/**
 * The chaos pages, where operators start experiments, watch their effect on runs, and stop them.
 */
import { useState } from 'preact/hooks';
import type { ExperimentRequest, ExperimentView, SkeinClient } from 'skein/client';
import { Problem, StaleNotice } from './components.tsx';
import { ago, jsonOf, span, useAction, useQuery } from './session.ts';

const RUNNING = 'under way';
const stateOf = (verdict: string): string =>
  ({ passed: 'succeeded', failed: 'failed', [RUNNING]: 'running' })[verdict] ?? 'waiting';

/** A banner that every page shows while faults are being injected. */
export function Faults({ client }: { client: SkeinClient }) {
  const query = useQuery(
    async () => {
      const nodes = await client.nodes();
      const faults = nodes.flatMap(({ name, faults: of }) => of.map((each) => `${name}: ${each}`));
      if (faults.length === 0) return undefined;
      const [last] = (await client.experiments()).experiments;
      return { faults, experiment: last?.verdict === RUNNING ? last : undefined };
    },
    5_000,
    [],
  );
  const { isBusy, problem, work } = useAction();
  const [silent, setSilent] = useState<readonly string[]>([]);
  const stop = () => work(async () => setSilent((await client.switchFaults('stop')).silent));
  const { faults = [], experiment } = query.value ?? {};
  if (faults.length === 0 && !problem && silent.length === 0) return null;
  return (
    <div class="card note">
      <div class="row">
        <strong>{faults.length > 0 ? 'Faults are being injected' : 'Faults have stopped'}</strong>
        {experiment ? (
          <span>
            <a href={`#/chaos/${experiment.id}`}>{experiment.title}</a> by {experiment.by}:{' '}
            {experiment.about.join(', ') || 'starting'}
          </span>
        ) : (
          <span class="dim">{faults.join('; ')}</span>
        )}
        <button type="button" class="end danger" disabled={isBusy} onClick={stop}>
          Stop all faults
        </button>
      </div>
      <Problem text={problem ?? (silent.join('; ') || undefined)} />
    </div>
  );
}

/** Previews the faults and their targets as the form changes. */
function Preview({ client, request }: { client: SkeinClient; request: ExperimentRequest }) {
  const query = useQuery(() => client.checkExperiment(request), 0, [JSON.stringify(request)]);
  if (!query.value || query.problem) return <Problem text={query.problem} />;
  const { title, faults, nodes, notes } = query.value;
  return (
    <>
      <p>{title}.</p>
      <ul class="plain faults">
        {faults.slice(0, 12).map((each) => (
          <li key={`${each.atMs} ${each.fault} ${each.target}`}>
            <span class="right dim">
              {each.atMs === 0 ? 'immediately' : `after ${span(each.atMs)}`}
            </span>
            <strong>{each.fault}</strong>
            <span>
              {each.target === 'cluster' ? nodes.join(', ') : each.target}
              {each.forMs > 0 && `, for ${span(each.forMs)}`}
              {each.with && <span class="dim"> ({each.with})</span>}
            </span>
          </li>
        ))}
        {faults.length > 12 && <li class="dim">and {faults.length - 12} more</li>}
      </ul>
      {notes.map((note) => (
        <p key={note}>{note}</p>
      ))}
    </>
  );
}

/** The form's last values, restored when the user returns to the page. */
let lastForm = {
  plan: 'paused-nodes',
  seconds: '30',
  target: '',
  figures: '',
  rate: '5',
  skill: 'hello',
  input: '{"name": "you"}',
  expected: '',
};

const parseParameter = (text: string): readonly [string, number] => {
  const [name = '', value] = text.split('=', 2);
  return [name, Number(value)];
};

const seedNow = (): number => Math.floor(Math.random() * 1_000_000);

function StartForm({ client, isFree }: { client: SkeinClient; isFree: boolean }) {
  const plans = useQuery(() => client.faultPlans(), 0, []);
  const [chosen, setChosen] = useState(lastForm);
  const [seed, setSeed] = useState(seedNow());
  const { isBusy, problem, submit } = useAction();
  const { plan, seconds, target, figures, skill, input, expected, rate } = chosen;
  const isSingle = plans.value?.find(({ name }) => name === plan)?.isSingle ?? false;
  const given = figures.split(/[\s,]+/).filter(Boolean);
  const request: ExperimentRequest = {
    plan,
    seed,
    forMs: 1_000 * Number(seconds),
    ...(isSingle && target ? { target } : {}),
    ...(isSingle && given.length > 0
      ? { figures: Object.fromEntries(given.map((each) => parseParameter(each))) }
      : {}),
  };
  const write =
    (name: keyof typeof lastForm) =>
    (event: { readonly currentTarget: { readonly value: string } }): void => {
      // The target and parameters of one fault do not apply to another.
      const own = name === 'plan' ? { target: '', figures: '' } : {};
      lastForm = { ...chosen, ...own, [name]: event.currentTarget.value };
      setChosen(lastForm);
    };
  const field = (name: keyof typeof lastForm, label: string, mode: 'text' | 'decimal' = 'text') => (
    <div>
      <label for={name}>{label}</label>
      <input id={name} inputMode={mode} value={chosen[name]} onInput={write(name)} />
    </div>
  );
  const start = async (): Promise<void> => {
    const right = jsonOf('The expected output', expected);
    const load = { skill, input: jsonOf('The input', input), rate: Number(rate) };
    const { id } = await client.startExperiment({
      ...request,
      ...load,
      ...(right === undefined ? {} : { expected: right }),
    });
    location.hash = `#/chaos/${id}`;
  };
  const choices = (single: boolean) =>
    plans.value
      ?.filter((each) => each.isSingle === single)
      .map(({ name, title, needsScenario }) => (
        <option key={name} value={name} disabled={needsScenario}>
          {name}: {title}
          {needsScenario && ' (needs a scenario)'}
        </option>
      ));
  return (
    <form class="card" onSubmit={submit(start)}>
      <h1>Start a chaos experiment</h1>
      <StaleNotice seen={plans} />
      <label for="plan">Fault plan</label>
      <select id="plan" class="wide" value={plan} onChange={write('plan')}>
        <optgroup label="plans">{choices(false)}</optgroup>
        <optgroup label="single faults">{choices(true)}</optgroup>
      </select>
      <div class="fields">
        {field('seconds', 'Duration in seconds', 'decimal')}
        {isSingle && field('target', 'Target, such as n2, n2/t1 or tool=charge (random if empty)')}
        {isSingle && field('figures', 'Parameters, such as status=429 (random if empty)')}
      </div>
      <div class="fields">
        {field('skill', 'Skill to run as load')}
        {field('input', 'Skill input (JSON)')}
        {field('expected', 'Expected output (JSON, optional)')}
        {field('rate', 'Runs per second (0 for no load)', 'decimal')}
      </div>
      <Preview client={client} request={request} />
      <Problem text={problem} />
      <div class="row">
        <button type="submit" class="main" disabled={isBusy || !isFree}>
          {isBusy ? 'Starting …' : 'Start experiment'}
        </button>
        <button type="button" onClick={() => setSeed(seedNow())}>
          Pick other targets
        </button>
        <span class="dim">
          {isFree
            ? "The experiment checks the cluster's health first, and reverts its faults automatically."
            : 'Unavailable: an experiment is running, or fault injection is disabled.'}
        </span>
      </div>
    </form>
  );
}

export function ChaosPage({ client }: { client: SkeinClient }) {
  const query = useQuery(() => client.experiments(), 3_000, []);
  const { isBusy, problem, work } = useAction();
  const { experiments = [], isBarred = false } = query.value ?? {};
  const allow = () => work(() => client.switchFaults('allow'));
  return (
    <>
      <StaleNotice seen={query} />
      {isBarred && (
        <div class="card note row">
          <span>An operator stopped all faults. Fault injection is disabled.</span>
          <button type="button" class="end" disabled={isBusy} onClick={allow}>
            Enable fault injection
          </button>
          <Problem text={problem} />
        </div>
      )}
      <StartForm client={client} isFree={!isBarred && experiments[0]?.verdict !== RUNNING} />
      <section class="card runs-card" aria-label="experiments">
        <ul class="runs experiments">
          {experiments.map(({ id, title, verdict, startedAt, about, by }) => (
            <li key={id}>
              <a href={`#/chaos/${id}`}>
                <span class={`state ${stateOf(verdict)}`}>{verdict}</span>
                <span class="title">{title}</span>
                <span class="dim">{about.join(', ')}</span>
                <span class="dim">{by}</span>
                <span class="right dim">{ago(startedAt)}</span>
              </a>
            </li>
          ))}
        </ul>
        {query.value && experiments.length === 0 && (
          <p class="none">No experiments have run yet.</p>
        )}
      </section>
    </>
  );
}

const share = (part: number, of: number): string =>
  of === 0 ? '' : `${((100 * part) / of).toFixed(part === of ? 0 : 1)} %`;

function Statistics({ figures }: Pick<ExperimentView, 'figures'>) {
  return (
    <section class="card scrolls" aria-label="statistics">
      <table class="stacked">
        <thead>
          <tr>
            {['', 'Count', 'Succeeded', 'Failed', 'Unknown', 'p50', 'p99'].map((title) => (
              <th key={title}>{title || <span class="sr">Operation and phase</span>}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {figures
            .filter(({ count }) => count > 0)
            .map(({ what, when, count, answered, failed, unknown, p50Ms, p99Ms }) => (
              <tr key={`${what} ${when}`}>
                <td>
                  {what === 'questions' ? 'node-to-node requests' : what} {when}
                </td>
                <td data-name="Count">{count}</td>
                <td data-name="Succeeded">{share(answered, count)}</td>
                <td data-name="Failed" class={failed > 0 ? 'error' : 'dim'}>
                  {failed}
                </td>
                <td data-name="Unknown" class={unknown > 0 ? 'waits' : 'dim'}>
                  {unknown}
                </td>
                <td data-name="p50">{span(p50Ms)}</td>
                <td data-name="p99">{span(p99Ms)}</td>
              </tr>
            ))}
        </tbody>
      </table>
    </section>
  );
}

export function ExperimentPage({ client, id }: { client: SkeinClient; id: string }) {
  const [isOver, setIsOver] = useState(false);
  const query = useQuery(
    async () => {
      const found = await client.experiment(id);
      setIsOver(found.verdict !== RUNNING);
      return found;
    },
    isOver ? 0 : 1_000,
    [id],
  );
  const { isBusy, problem, work } = useAction();
  const found = query.value;
  if (!found) return <StaleNotice seen={query} />;
  const stop = () => work(() => client.endExperiment(id));
  const { verdict, reasons, recoveredAfterMs, undoneBy, alerts, hits, worst, said } = found;
  return (
    <>
      <StaleNotice seen={query} />
      <section class="card">
        <div class="row">
          <h1>{found.title}</h1>
          <span class={`state ${stateOf(verdict)}`}>{verdict}</span>
          <span class="dim">
            by {found.by}, {ago(found.startedAt)}, for {span(found.forMs)}, seed {found.seed}
          </span>
          {verdict === RUNNING && found.isOwn && (
            <button type="button" class="danger end" disabled={isBusy} onClick={stop}>
              End now
            </button>
          )}
        </div>
        <Problem text={problem} />
        {reasons.map((reason) => (
          <p key={reason} class={verdict === 'failed' ? 'error' : 'waits'}>
            {reason}
          </p>
        ))}
        {recoveredAfterMs !== null && (
          <p>
            The cluster recovered {recoveredAfterMs < 50 ? 'immediately' : span(recoveredAfterMs)}{' '}
            after the last fault.{' '}
            {undoneBy.length > 0 && `Faults are confirmed reverted on ${undoneBy.join(', ')}.`}
          </p>
        )}
        {alerts.map((alert) => (
          <p key={alert} class="waits">
            Alert raised: {alert}
          </p>
        ))}
        <div class="scrolls">
          <img
            alt="Latency over time, with faults shown as bands"
            src={`data:image/svg+xml,${encodeURIComponent(found.picture)}`}
          />
        </div>
      </section>
      <Statistics figures={found.figures} />
      {hits.length > 0 && (
        <section class="card">
          <h2>Effects of the faults</h2>
          <dl class="facts">
            {hits.flatMap(({ node, what, count }) => [
              <dt key={`${node} ${what}`}>{node}</dt>,
              <dd key={`${node} ${what} ${count}`}>
                {count} {what}
              </dd>,
            ])}
          </dl>
        </section>
      )}
      {worst.length > 0 && (
        <section class="card">
          <h2>Worst runs</h2>
          <ul class="plain">
            {worst.map((run) => (
              <li key={run.id}>
                <a class="id" href={`#/runs/${run.id}`}>
                  {run.id}
                </a>{' '}
                {run.answer} after {span(run.elapsedMs)} {run.code}
              </li>
            ))}
          </ul>
        </section>
      )}
      {said.length > 0 && (
        <section class="card">
          <h2>Progress</h2>
          <pre>{said.join('\n')}</pre>
        </section>
      )}
    </>
  );
}
