/** The list of skills, each with a form that is generated from its input schema. */
import { useState } from 'preact/hooks';
import type { RunRequest, SkeinClient, SkillView } from 'skein/client';
import { LazyDetails, Problem, StaleNotice, TableHead } from './components.tsx';
import { ago, countOf, json, jsonOf, span, useAction, useQuery } from './session.ts';

interface Field {
  readonly type?: string | readonly string[];
  readonly enum?: readonly unknown[];
  readonly description?: string;
  readonly default?: unknown;
  readonly examples?: readonly unknown[];
}
interface Schema {
  readonly properties?: Readonly<Record<string, Field>>;
  readonly required?: readonly string[];
}

function Entry({
  name,
  field,
  isNeeded,
  text,
  write,
}: {
  name: string;
  field: Field;
  isNeeded: boolean;
  text: string;
  write: (text: string) => void;
}) {
  const id = `field-${name}`;
  const common = { id, value: text, required: isNeeded };
  const onInput = (event: { readonly currentTarget: { readonly value: string } }): void =>
    write(event.currentTarget.value);
  const choices = field.enum ?? (field.type === 'boolean' ? [true, false] : undefined);
  const isLine = field.type === 'string' || field.type === 'number' || field.type === 'integer';
  return (
    <>
      <label for={id}>
        {name}
        {isNeeded ? '' : ' (optional)'}
        {field.description && `: ${field.description}`}
      </label>
      {choices ? (
        <select {...common} onChange={onInput}>
          <option value="" />
          {choices.map((each) => (
            <option
              key={String(each)}
              value={field.type === 'string' ? String(each) : JSON.stringify(each)}
            >
              {String(each)}
            </option>
          ))}
        </select>
      ) : isLine ? (
        <input
          {...common}
          inputMode={field.type === 'string' ? 'text' : 'decimal'}
          onInput={onInput}
        />
      ) : (
        <textarea {...common} placeholder="JSON" onInput={onInput} />
      )}
    </>
  );
}

/**
 * The capabilities that a submitted plan may grant. Only the operator's policy can grant the
 * others.
 */
const GRANTABLE: ReadonlySet<string> = new Set(['http', 'fs', 'kv', 'random', 'clock', 'log']);
/**
 * Returns the skill's requests as a plan's `grants`, or an empty string if a plan can grant none of
 * them.
 */
function grantsFor({ asks }: SkillView): string {
  const own = Object.entries(asks).filter(([name]) => GRANTABLE.has(name));
  // A grant must name each host, so the wildcard is replaced with a placeholder.
  return own.length === 0
    ? ''
    : JSON.stringify(Object.fromEntries(own)).replace('"*"', '"example.com"');
}

function RunForm({ client, skill }: { client: SkeinClient; skill: SkillView }) {
  const { properties = {}, required = [] } = Object(skill.input) as Schema;
  const [texts, write] = useState<Readonly<Record<string, string>>>(() =>
    Object.fromEntries(
      Object.entries(properties).flatMap(([name, { type, default: first, examples = [] }]) => {
        const value = first ?? examples[0];
        if (value === undefined) return [];
        return [[name, type === 'string' ? String(value) : JSON.stringify(value)]];
      }),
    ),
  );
  const [grantsText, setGrantsText] = useState(grantsFor(skill));
  const { isBusy, problem, submit } = useAction();
  const start = async (): Promise<void> => {
    const given = Object.entries(properties).map(([name, { type }]) => {
      const text = texts[name] ?? '';
      if (type === 'string') return [name, text || undefined] as const;
      const isNumber = type === 'number' || type === 'integer';
      if (isNumber && text !== '' && Number.isNaN(Number(text)))
        throw new SyntaxError(`${name}: found "${text}", expected a number, such as 12.5`);
      return [name, jsonOf(name, text)] as const;
    });
    const input = Object.fromEntries(given.filter(([, value]) => value !== undefined));
    const id = `${skill.name}@${skill.version}`;
    const grants = jsonOf('The grants field', grantsText);
    const plan = { plan: skill.name, steps: [{ id: 'call', skill: id, input }], grants };
    const request = grants === undefined ? { skill: id, input } : { plan };
    // The node validates the user's input.
    const run = await client.run(request as RunRequest);
    location.hash = `#/runs/${run.id}`;
  };
  return (
    <form onSubmit={submit(start)}>
      {Object.entries(properties).map(([name, field]) => (
        <Entry
          key={name}
          name={name}
          field={field}
          isNeeded={required.includes(name)}
          text={texts[name] ?? ''}
          write={(text) => write({ ...texts, [name]: text })}
        />
      ))}
      {grantsFor(skill) !== '' && (
        <>
          <label for="grants">Grants, as in a plan (if empty, only the policy applies)</label>
          <textarea
            id="grants"
            value={grantsText}
            onInput={(event) => setGrantsText(event.currentTarget.value)}
          />
        </>
      )}
      <Problem text={problem} />
      <p>
        <button type="submit" class="main" disabled={isBusy}>
          Run
        </button>
      </p>
    </form>
  );
}

const RECENT_RUNS = 100;

/** Statistics of the skill's recent runs. */
function RecentRuns({ client, skill }: { client: SkeinClient; skill: SkillView }) {
  const query = useQuery(() => client.list({ skill: skill.name, limit: RECENT_RUNS }), 0, []);
  const finished = query.value?.runs.filter(({ elapsedMs }) => elapsedMs !== null) ?? [];
  const failed = finished.filter(({ state }) => state === 'failed');
  const times = finished.map(({ elapsedMs }) => elapsedMs ?? 0).sort((a, b) => a - b);
  const codes = new Map<string, number>();
  for (const { code } of failed) codes.set(code ?? '', (codes.get(code ?? '') ?? 0) + 1);
  if (!query.value) return <Problem text={query.problem} />;
  if (finished.length === 0) return <p class="dim">No run with this skill has finished yet.</p>;
  return (
    <p>
      {countOf(finished.length, 'run')} with a median duration of{' '}
      {span(times[Math.floor(times.length / 2)] ?? null)};{' '}
      <span class={failed.length > 0 ? 'error' : ''}>{failed.length} failed</span>
      {[...codes].map(([code, count]) => ` ${code} ${count}`).join(',')}
    </p>
  );
}

function Promotions({ skill }: { skill: SkillView }) {
  return (
    <table class="stacked">
      <TableHead columns={['Version', 'Promoted', 'Correct', 'Reason']} />
      <tbody>
        {skill.promotions?.map(({ version, at, why, score }) => (
          <tr key={`${at} ${version}`}>
            <td>{version}</td>
            <td data-name="Promoted" title={at}>
              {ago(at)}
            </td>
            <td data-name="Correct">
              {score && `${score.correct} of ${score.examples}, up from ${score.correctBefore}`}
              {score?.operators && `, confirmed by ${Object.keys(score.operators).join(', ')}`}
            </td>
            <td data-name="Reason">{why}</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

/** The form that sends a message to one of the skill's actors. */
function AskActor({ client, skill }: { client: SkeinClient; skill: SkillView }) {
  const active = useQuery(() => client.actors(), 5_000, []).value ?? [];
  const keys = active.filter((actor) => actor.skill === skill.name).map(({ key }) => key);
  const [key, name] = useState('');
  const [type, setType] = useState(skill.messages[0]?.type ?? '');
  const [payload, write] = useState('');
  const [reply, setReply] = useState<string | undefined>();
  const { isBusy, problem, submit } = useAction();
  const ask = async (): Promise<void> => {
    setReply(undefined);
    setReply(json(await client.ask(skill.name, key, type, jsonOf('The payload', payload) ?? null)));
  };
  const chosen = skill.messages.find((message) => message.type === type);
  return (
    <form onSubmit={submit(ask)}>
      <label for="key">
        Actor key{keys.length > 0 && ` (active: ${keys.slice(0, 10).join(', ')})`}
      </label>
      <input
        id="key"
        required
        value={key}
        onInput={(event) => name(event.currentTarget.value.trim())}
      />
      <label for="type">Message{chosen?.description && `: ${chosen.description}`}</label>
      <select id="type" value={type} onChange={(event) => setType(event.currentTarget.value)}>
        {skill.messages.map((message) => (
          <option key={message.type}>{message.type}</option>
        ))}
      </select>
      <label for="payload">Payload (JSON) with the schema {JSON.stringify(chosen?.input)}</label>
      <input
        id="payload"
        class="wide"
        value={payload}
        onInput={(event) => write(event.currentTarget.value)}
      />
      <Problem text={problem} />
      <p>
        <button type="submit" class="main" disabled={isBusy}>
          Send
        </button>
      </p>
      {reply !== undefined && (
        <output>
          <pre>{reply}</pre>
        </output>
      )}
    </form>
  );
}

export function SkillsPage({ client, mayAct }: { client: SkeinClient; mayAct: boolean }) {
  const query = useQuery(() => client.skills(), 10_000, []);
  const [open, toggle] = useState<string | undefined>();
  return (
    <>
      <StaleNotice seen={query} />
      {query.value?.length === 0 && (
        <p class="card empty">
          No skills are available to this tenant. Its own code is under{' '}
          <a href="#/workflows">Workflows</a>.
        </p>
      )}
      <ul class="plain">
        {query.value?.map((skill) => {
          const id = `${skill.name}@${skill.version}`;
          const canRun = skill.input !== false && mayAct;
          const isPromoted = skill.promotions?.[0]?.version === skill.version;
          const canAsk = skill.messages.length > 0 && mayAct;
          return (
            <li key={id} class="card">
              <div class="row">
                <h2>{id}</h2>
                <span class="dim">
                  {skill.capabilities.length > 0
                    ? `requests ${skill.capabilities.join(', ')}`
                    : 'requests no capabilities'}
                  {skill.signer && `, signed by ${skill.signer}`}
                  {isPromoted && ', the default version'}
                </span>
                {canRun && (
                  <button
                    type="button"
                    class="end"
                    aria-expanded={open === id}
                    onClick={() => toggle(open === id ? undefined : id)}
                  >
                    Try<span class="sr"> {id}</span>
                  </button>
                )}
              </div>
              <div>{skill.description}</div>
              <LazyDetails title="Input and output schemas">
                {() => <pre>{json({ input: skill.input, output: skill.output })}</pre>}
              </LazyDetails>
              <LazyDetails title="Recent runs">
                {() => <RecentRuns client={client} skill={skill} />}
              </LazyDetails>
              {isPromoted && (
                <LazyDetails title="Promotions">{() => <Promotions skill={skill} />}</LazyDetails>
              )}
              {open === id && canRun && <RunForm client={client} skill={skill} />}
              {canAsk && (
                <LazyDetails title="Message an actor">
                  {() => <AskActor client={client} skill={skill} />}
                </LazyDetails>
              )}
            </li>
          );
        })}
      </ul>
    </>
  );
}
