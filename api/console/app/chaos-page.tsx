/** For operators: break the nodes on purpose, see what that does to runs, and end it. */
import { useState } from 'preact/hooks';
import type { ExperimentView, ExperimentWish, SkeinClient } from 'skein/client';
import { Age, Problem } from './components.tsx';
import { ago, jsonOf, span, useSeen, useWork } from './session.ts';

const NOW = 'under way';
const stateOf = (verdict: string): string =>
  ({ passed: 'succeeded', failed: 'failed', [NOW]: 'running' })[verdict] ?? 'waiting';

/** On every page while something is wrong on purpose. */
export function Faults({ client }: { client: SkeinClient }) {
  const seen = useSeen(
    async () => {
      const nodes = await client.nodes();
      const faults = nodes.flatMap(({ name, faults: of }) => of.map((each) => `${name}: ${each}`));
      if (faults.length === 0) return undefined;
      const [last] = (await client.experiments()).experiments;
      return { faults, experiment: last?.verdict === NOW ? last : undefined };
    },
    5_000,
    [],
  );
  const { isBusy, problem, work } = useWork();
  const [silent, tell] = useState<readonly string[]>([]);
  const stop = () => work(async () => tell((await client.switchFaults('stop')).silent));
  const { faults = [], experiment } = seen.value ?? {};
  if (faults.length === 0 && !problem && silent.length === 0) return null;
  return (
    <div class="card note">
      <div class="row">
        <strong>{faults.length > 0 ? 'broken on purpose' : 'faults have ended'}</strong>
        {experiment ? (
          <span>
            <a href={`#/chaos/${experiment.id}`}>{experiment.title}</a> by {experiment.by}:{' '}
            {experiment.about.join(', ') || 'about to begin'}
          </span>
        ) : (
          <span class="dim">{faults.join('; ')}</span>
        )}
        <button type="button" class="end danger" disabled={isBusy} onClick={stop}>
          stop all faults
        </button>
      </div>
      <Problem text={problem ?? (silent.join('; ') || undefined)} />
    </div>
  );
}

/** What a plan would do to whom, as it changes. */
function Check({ client, wish }: { client: SkeinClient; wish: ExperimentWish }) {
  const seen = useSeen(() => client.checkExperiment(wish), 0, [JSON.stringify(wish)]);
  if (!seen.value || seen.problem) return <Problem text={seen.problem} />;
  const { title, faults, nodes } = seen.value;
  return (
    <>
      <p>{title}.</p>
      <ul class="plain faults">
        {faults.slice(0, 12).map((each) => (
          <li key={`${each.atMs} ${each.fault} ${each.target}`}>
            <span class="right dim">
              {each.atMs === 0 ? 'at once' : `after ${span(each.atMs)}`}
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
    </>
  );
}

/** What was chosen last, for who comes back to it. */
let kept = {
  plan: 'paused-nodes',
  seconds: '30',
  target: '',
  figures: '',
  rate: '5',
  skill: 'hello',
  input: '{"name": "you"}',
  expected: '',
};

const figureIn = (text: string): readonly [string, number] => {
  const [name = '', value] = text.split('=', 2);
  return [name, Number(value)];
};

const seedNow = (): number => Math.floor(Math.random() * 1_000_000);

function Begin({ client, isFree }: { client: SkeinClient; isFree: boolean }) {
  const plans = useSeen(() => client.faultPlans(), 0, []);
  const [chosen, choose] = useState(kept);
  const [seed, draw] = useState(seedNow());
  const { isBusy, problem, submit } = useWork();
  const { plan, seconds, target, figures, skill, input, expected, rate } = chosen;
  const isSingle = plans.value?.find(({ name }) => name === plan)?.isSingle ?? false;
  const given = figures.split(/[\s,]+/).filter(Boolean);
  const wish: ExperimentWish = {
    plan,
    seed,
    forMs: 1_000 * Number(seconds),
    ...(isSingle && target ? { target } : {}),
    ...(isSingle && given.length > 0
      ? { figures: Object.fromEntries(given.map((each) => figureIn(each))) }
      : {}),
  };
  const write =
    (name: keyof typeof kept) =>
    (event: { readonly currentTarget: { readonly value: string } }): void => {
      // What one fault takes says nothing to another.
      const own = name === 'plan' ? { target: '', figures: '' } : {};
      kept = { ...chosen, ...own, [name]: event.currentTarget.value };
      choose(kept);
    };
  const field = (name: keyof typeof kept, label: string, mode: 'text' | 'decimal' = 'text') => (
    <div>
      <label for={name}>{label}</label>
      <input id={name} inputMode={mode} value={chosen[name]} onInput={write(name)} />
    </div>
  );
  const begin = async (): Promise<void> => {
    const right = jsonOf('its right value', expected);
    const load = { skill, input: jsonOf('its input', input), rate: Number(rate) };
    const { id } = await client.beginExperiment({
      ...wish,
      ...load,
      ...(right === undefined ? {} : { expected: right }),
    });
    location.hash = `#/chaos/${id}`;
  };
  const choices = (single: boolean) =>
    plans.value
      ?.filter((each) => each.isSingle === single)
      .map(({ name, title }) => (
        <option key={name} value={name}>
          {name}: {title}
        </option>
      ));
  return (
    <form class="card" onSubmit={submit(begin)}>
      <h1>Break it on purpose</h1>
      <Age seen={plans} />
      <label for="plan">what is to go wrong</label>
      <select id="plan" class="wide" value={plan} onChange={write('plan')}>
        <optgroup label="plans">{choices(false)}</optgroup>
        <optgroup label="single faults">{choices(true)}</optgroup>
      </select>
      <div class="fields">
        {field('seconds', 'for so many seconds', 'decimal')}
        {isSingle && field('target', 'on, as n2 or n2/t1; empty: by chance')}
        {isSingle && field('figures', 'with, as status=429; empty: by chance')}
      </div>
      <div class="fields">
        {field('skill', 'skill that runs meanwhile')}
        {field('input', 'its input, JSON')}
        {field('expected', 'its right value, JSON; empty: any')}
        {field('rate', 'runs a second; 0: none of its own', 'decimal')}
      </div>
      <Check client={client} wish={wish} />
      <Problem text={problem} />
      <div class="row">
        <button type="submit" class="main" disabled={isBusy || !isFree}>
          {isBusy ? 'beginning …' : 'break them'}
        </button>
        <button type="button" onClick={() => draw(seedNow())}>
          draw other targets
        </button>
        <span class="dim">
          {isFree
            ? 'it looks first whether all is well, and undoes everything by itself'
            : 'not now: an experiment is under way, or the nodes take no faults'}
        </span>
      </div>
    </form>
  );
}

export function ChaosPage({ client }: { client: SkeinClient }) {
  const seen = useSeen(() => client.experiments(), 3_000, []);
  const { isBusy, problem, work } = useWork();
  const { experiments = [], isBarred = false } = seen.value ?? {};
  const allow = () => work(() => client.switchFaults('allow'));
  return (
    <>
      <Age seen={seen} />
      {isBarred && (
        <div class="card note row">
          <span>somebody has stopped all faults: the nodes take no new ones</span>
          <button type="button" class="end" disabled={isBusy} onClick={allow}>
            allow them again
          </button>
          <Problem text={problem} />
        </div>
      )}
      <Begin client={client} isFree={!isBarred && experiments[0]?.verdict !== NOW} />
      <section class="card runs-card" aria-label="experiments">
        <ul class="runs experiments">
          {experiments.map(({ id, title, verdict, startedAt, about, by }) => (
            <li key={id}>
              <a href={`#/chaos/${id}`}>
                <span class={`state ${stateOf(verdict)}`}>{verdict}</span>
                <span class="plan">{title}</span>
                <span class="dim">{about.join(', ')}</span>
                <span class="dim">{by}</span>
                <span class="right dim">{ago(startedAt)}</span>
              </a>
            </li>
          ))}
        </ul>
        {seen.value && experiments.length === 0 && (
          <p class="none">nothing was broken on purpose yet</p>
        )}
      </section>
    </>
  );
}

const share = (part: number, of: number): string =>
  of === 0 ? '' : `${((100 * part) / of).toFixed(part === of ? 0 : 1)} %`;

function Figures({ figures }: Pick<ExperimentView, 'figures'>) {
  return (
    <section class="card scrolls" aria-label="figures">
      <table>
        <thead>
          <tr>
            {['', 'count', 'answered', 'failed', 'unknown', 'p50', 'p99'].map((title) => (
              <th key={title}>{title || <span class="sr">what, and when</span>}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {figures
            .filter(({ count }) => count > 0)
            .map(({ what, when, count, answered, failed, unknown, p50Ms, p99Ms }) => (
              <tr key={`${what} ${when}`}>
                <td>
                  {what} {when}
                </td>
                <td>{count}</td>
                <td>{share(answered, count)}</td>
                <td class={failed > 0 ? 'error' : 'dim'}>{failed}</td>
                <td class={unknown > 0 ? 'waits' : 'dim'}>{unknown}</td>
                <td>{span(p50Ms)}</td>
                <td>{span(p99Ms)}</td>
              </tr>
            ))}
        </tbody>
      </table>
    </section>
  );
}

export function ExperimentPage({ client, id }: { client: SkeinClient; id: string }) {
  const [isOver, end] = useState(false);
  const seen = useSeen(
    async () => {
      const found = await client.experiment(id);
      end(found.verdict !== NOW);
      return found;
    },
    isOver ? 0 : 1_000,
    [id],
  );
  const { isBusy, problem, work } = useWork();
  const found = seen.value;
  if (!found) return <Age seen={seen} />;
  const stop = () => work(() => client.endExperiment(id));
  const { verdict, reasons, recoveredAfterMs, undoneBy, alerts, hits, worst, said } = found;
  return (
    <>
      <Age seen={seen} />
      <section class="card">
        <div class="row">
          <h1>{found.title}</h1>
          <span class={`state ${stateOf(verdict)}`}>{verdict}</span>
          <span class="dim">
            by {found.by}, {ago(found.startedAt)}, for {span(found.forMs)}, seed {found.seed}
          </span>
          {verdict === NOW && found.isOwn && (
            <button type="button" class="danger end" disabled={isBusy} onClick={stop}>
              end it now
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
            All worked again {recoveredAfterMs < 50 ? 'at once' : span(recoveredAfterMs)} after the
            last fault.{' '}
            {undoneBy.length > 0 && `Undone, as they say themselves, on ${undoneBy.join(', ')}.`}
          </p>
        )}
        {alerts.map((alert) => (
          <p key={alert} class="waits">
            it raised the alert: {alert}
          </p>
        ))}
        <div class="scrolls">
          <img
            alt="how long answers took, with the faults as bands"
            src={`data:image/svg+xml,${encodeURIComponent(found.picture)}`}
          />
        </div>
      </section>
      <Figures figures={found.figures} />
      {hits.length > 0 && (
        <section class="card">
          <h2>What the faults did</h2>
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
          <h2>The runs that went worst</h2>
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
          <h2>What has happened</h2>
          <pre>{said.join('\n')}</pre>
        </section>
      )}
    </>
  );
}
