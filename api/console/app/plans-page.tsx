/** The plan editor, which shows a plan's graph, permissions, duration and cost before it runs. */
import { useEffect, useState } from 'preact/hooks';
import { type ForecastView, type SkeinClient, SkeinHttpError } from 'skein/client';
import { Problem } from './components.tsx';
import { Graph } from './graph.tsx';
import { countOf, jsonOf, messageOf, span, useAction, useQuery } from './session.ts';

/** The session storage keys of the draft. */
export const DRAFT_PLAN = 'skein-plan';
export const DRAFT_INPUT = 'skein-plan-input';
const DEBOUNCE_MS = 400;
const EXAMPLE_PLAN = `plan: greetings
steps:
  - { id: greet, skill: hello, input: { name: "\${input.name}" } }
  - id: sum
    skill: summarize
    input: { text: "\${steps.greet.greeting} It was good to see you." }
`;
const EXAMPLE_SKILLS: readonly string[] = ['hello', 'summarize'];
const OUTLINE = `plan: NAME
steps:
  - { id: first, skill: SKILL, input: {} }
`;

/** Builds a placeholder input from the fields that the plan reads. */
const inputFor = (text: string): string => {
  const names = [...text.matchAll(/\$\{\s*input\.([A-Za-z_]\w*)/g)].map(([, name]) => name);
  return JSON.stringify(Object.fromEntries(names.map((name) => [name, 'Ada'])));
};

const between = (given: readonly number[] | null): string => {
  const [least = 0, most = 0] = given ?? [];
  if (!given) return 'unknown until the plan has run';
  return least === most ? span(most) : `${span(least)} to ${span(most)}`;
};

function Permissions({ steps }: { steps: ForecastView['steps'] }) {
  // Permission to run a skill is shown only when it is not simply allowed.
  const requested = steps
    .flatMap(({ step, asks }) => asks.map((refresh) => ({ step, ...refresh })))
    .filter(({ call, verdict }) => call !== 'run' || verdict !== 'allowed');
  if (requested.length === 0) return <p class="dim">Its skills need no capabilities.</p>;
  return (
    <ul class="plain">
      {requested.map(({ step, call, verdict, why }) => (
        <li key={`${step} ${call}`}>
          <span class={verdict === 'denied' ? 'error' : verdict === 'allowed' ? '' : 'waits'}>
            {verdict === 'asks' ? 'needs approval' : verdict}
          </span>{' '}
          {step}: <code>{call}</code>
          {verdict !== 'allowed' && why.length > 0 && <div class="dim">{why.join('; ')}</div>}
        </li>
      ))}
    </ul>
  );
}

function Forecast({ forecast }: { forecast: ForecastView }) {
  const time = forecast.percentiles?.elapsedMs;
  const steps = forecast.steps.map((step) => ({ ...step, state: 'not begun' }));
  return (
    <>
      <Graph steps={steps} />
      <section class="card" aria-label="forecast">
        <h2>Permissions</h2>
        <Permissions steps={forecast.steps} />
        {forecast.problems.map((problem) => (
          <p key={problem} class="waits">
            {problem}
          </p>
        ))}
        <dl class="facts">
          <dt>Duration</dt>
          <dd>{between(forecast.elapsedMs)}</dd>
          {time && (
            <>
              <dt>Median</dt>
              <dd>
                {span(time.p50)}
                {time.p95 !== null && `; 95% finish within ${span(time.p95)}`}
              </dd>
            </>
          )}
          {forecast.stated?.amount !== undefined && (
            <>
              <dt>Stated cost</dt>
              <dd>{Number(forecast.stated.amount.toPrecision(4))}</dd>
            </>
          )}
          <dt>Cost</dt>
          <dd>
            {forecast.cost ? `${forecast.cost[0]} to ${forecast.cost[1]}` : 'no metered cost'}
          </dd>
          {forecast.runs > 0 && (
            <>
              <dt>Based on</dt>
              <dd>{countOf(forecast.runs, 'earlier run')}</dd>
            </>
          )}
        </dl>
      </section>
    </>
  );
}

interface PlansProps {
  readonly client: SkeinClient;
  readonly mayAct: boolean;
}

/** Opens the example only for a tenant that can run it. */
export function PlansPage({ client, mayAct }: PlansProps) {
  const { value: skills, problem } = useQuery(() => client.skills(), 0, []);
  if (!skills && !problem) return null;
  const canRun = EXAMPLE_SKILLS.every((wanted) => skills?.some(({ name }) => name === wanted));
  return <PlanEditor client={client} mayAct={mayAct} example={canRun ? EXAMPLE_PLAN : ''} />;
}

function PlanEditor({ client, mayAct, example }: PlansProps & { readonly example: string }) {
  const [text, setText] = useState(sessionStorage.getItem(DRAFT_PLAN) ?? example);
  const [given, setGiven] = useState(sessionStorage.getItem(DRAFT_INPUT) ?? inputFor(example));
  const [forecast, setForecast] = useState<ForecastView | undefined>();
  const [problem, setProblem] = useState<string | undefined>();
  const { isBusy, problem: refused, work } = useAction();
  const refresh = async (): Promise<void> => {
    if (text.trim() === '') {
      setForecast(undefined);
      return setProblem(undefined);
    }
    const isOfInput = (thrown: unknown): boolean =>
      thrown instanceof SkeinHttpError && thrown.code === 'INPUT_INVALID';
    try {
      const found = await client
        .forecast(text, jsonOf('The input', given))
        .catch(async (thrown: unknown) => {
          if (!isOfInput(thrown)) throw thrown;
          // A placeholder input reveals errors in the plan itself, which come first, and still
          // yields the graph.
          setForecast(await client.forecast(text, JSON.parse(inputFor(text))));
          throw thrown;
        });
      setForecast(found);
      setProblem(undefined);
    } catch (thrown) {
      if (!isOfInput(thrown)) setForecast(undefined);
      setProblem(messageOf(thrown));
    }
  };
  useEffect(() => {
    // An untouched example is no draft, or it would follow an admin to another tenant.
    if (text === example && given === inputFor(example))
      for (const key of [DRAFT_PLAN, DRAFT_INPUT]) sessionStorage.removeItem(key);
    else {
      sessionStorage.setItem(DRAFT_PLAN, text);
      sessionStorage.setItem(DRAFT_INPUT, given);
    }
    const soon = setTimeout(refresh, DEBOUNCE_MS);
    return () => clearTimeout(soon);
  }, [text, given]);
  const run = async (): Promise<void> => {
    const input = jsonOf('The input', given);
    const { id } = await client.run({
      plan: forecast?.plan as never,
      ...(input === undefined ? {} : { input }),
    });
    location.hash = `#/runs/${id}`;
  };
  return (
    <>
      <section class="card">
        <label for="plan">Plan (YAML or JSON)</label>
        <textarea
          id="plan"
          rows={12}
          placeholder={OUTLINE}
          spellcheck={false}
          value={text}
          onInput={(event) => {
            const other = inputFor(event.currentTarget.value);
            // The placeholder input follows the plan until the user edits it.
            if (given === inputFor(text)) setGiven(other);
            setText(event.currentTarget.value);
          }}
        />
        <label for="given">Input (JSON)</label>
        <input
          id="given"
          class="wide"
          value={given}
          onInput={(event) => setGiven(event.currentTarget.value)}
        />
        <Problem text={problem ?? refused} />
        {mayAct && (
          <p>
            <button
              type="button"
              class="main"
              disabled={!forecast || isBusy}
              onClick={() => work(run)}
            >
              Run
            </button>
          </p>
        )}
      </section>
      {forecast && <Forecast forecast={forecast} />}
    </>
  );
}
