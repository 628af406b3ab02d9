/** The versions of one deployment with their failure rates, and the controls that ramp, promote or withdraw one. */

import { useState } from 'preact/hooks';
import type { DeploymentView, SkeinClient } from 'skein/client';
import {
  type DeploymentImpact,
  formatFailureRate,
  formatShare,
  type Outcomes,
  type VersionOutcomes,
} from '../../../contracts/tenants/deployment.ts';
import { Problem, TableHead } from './components.tsx';
import { useIsCustomer } from './customer.ts';
import { dayAndTime } from './format.ts';
import { linkTo } from './parameters.ts';
import { ago, useAction } from './session.ts';

type Version = DeploymentView['versions'][number];
type Action = 'Ramp' | 'Promote' | 'Withdraw';

interface Choice {
  readonly action: Action;
  readonly version: string;
  readonly impact: readonly DeploymentImpact[];
  /** The version that would be current afterwards, unless the check has failed. */
  readonly current?: string;
}

const FIRST_PERCENT = 10;
const CONSEQUENCES: Readonly<Record<Action, string>> = {
  Ramp: 'gets a share of the new runs, events and actor keys.',
  Promote: 'becomes the current version.',
  Withdraw: 'gets no new work, and finishes what it has accepted.',
};

export const runsOf = (deployment: string, workflow = '', state = ''): string =>
  linkTo('runs', { label: `skein/deployment=${deployment}`, workflow, state });

function actionsFor({ current, ramp, versions }: DeploymentView, at: Version): readonly Action[] {
  const others = versions.filter(
    (each) => each !== at && !each.isWithdrawn && each.version !== ramp?.version,
  );
  if (at.version === current) return others.length > 0 ? ['Withdraw'] : [];
  return at.isWithdrawn ? ['Ramp', 'Promote'] : ['Ramp', 'Promote', 'Withdraw'];
}

function VersionState({ of, at }: { of: DeploymentView; at: Version }) {
  if (at.version === of.current)
    return <span class="state succeeded">{of.isPinned ? 'pinned' : 'current'}</span>;
  if (at.version === of.ramp?.version)
    return <span class="waits">ramp {formatShare(of.ramp.share)}</span>;
  return at.isWithdrawn ? <span class="error">withdrawn</span> : null;
}

function FailureRate({ outcomes, link }: { outcomes: Outcomes | undefined; link?: string }) {
  if (!outcomes) return null;
  const text = formatFailureRate(outcomes);
  if (outcomes.failed === 0) return <span>{text}</span>;
  return link ? (
    <a class="error" href={link} title="List its failed runs">
      {text}
    </a>
  ) : (
    <span class="error">{text}</span>
  );
}

interface RowProps {
  readonly of: DeploymentView;
  readonly at: Version;
  readonly outcomes: VersionOutcomes | undefined;
  readonly choose: ((action: Action) => void) | undefined;
}

/** A customer sees the columns about replicas and actors only if the deployment has any. */
function useOptionalColumns({ versions }: DeploymentView) {
  const isCustomer = useIsCustomer();
  return {
    hasReplicas: !isCustomer || versions.some(({ replicas }) => replicas > 0),
    hasActors: !isCustomer || versions.some(({ actors }) => actors.length > 0),
  };
}

function VersionRow({ of, at, outcomes, choose }: RowProps) {
  const { hasReplicas, hasActors } = useOptionalColumns(of);
  const id = `${of.name}@${at.version}`;
  return (
    <tr>
      <td>
        <a href={runsOf(id)} title="List its runs">
          <code>{at.version}</code>
        </a>{' '}
        <VersionState of={of} at={at} />
      </td>
      <td data-name="Deployed" title={dayAndTime(at.deployedAt)}>
        {ago(at.deployedAt)}
      </td>
      {hasReplicas && <td data-name="Replicas">{at.replicas}</td>}
      <td data-name="Failed runs (1 h)">
        <FailureRate outcomes={outcomes?.runs} link={runsOf(id, '', 'failed')} />
      </td>
      {hasActors && (
        <td data-name="Failed turns (1 h)">
          <FailureRate outcomes={outcomes?.turns} />
        </td>
      )}
      <td data-name="Workflows and actors" class="names">
        {at.workflows.map((name) => (
          <a key={name} href={runsOf(id, name)}>
            {name}
          </a>
        ))}
        {at.actors.map((kind) => (
          <span key={kind}>
            <a href={`#/actors/${kind}`}>{kind}</a> <span class="dim">actor</span>
          </span>
        ))}
      </td>
      {choose && (
        <td class="actions">
          <div class="row">
            {actionsFor(of, at).map((action) => (
              <button key={action} type="button" onClick={() => choose(action)}>
                {action}
                <span class="sr"> {at.version}</span> …
              </button>
            ))}
          </div>
        </td>
      )}
    </tr>
  );
}

const Findings = ({ impact }: { impact: readonly DeploymentImpact[] }) => (
  <ul>
    {impact.map(({ severity, message }) => (
      <li key={message} class={severity === 'error' ? 'error' : 'waits'}>
        {message}
      </li>
    ))}
  </ul>
);

interface CardProps {
  readonly client: SkeinClient;
  readonly deployment: DeploymentView;
  /** The same deployment with its outcomes, which are fetched less often. */
  readonly compared: DeploymentView | undefined;
  readonly mayAct: boolean;
}

export function DeploymentCard({ client, deployment, compared, mayAct }: CardProps) {
  const { name, versions, ramp } = deployment;
  const { isBusy, problem, work, submit } = useAction();
  const [choice, setChoice] = useState<Choice>();
  const [percent, setPercent] = useState(String(FIRST_PERCENT));
  const requestOf = ({ action, version }: Omit<Choice, 'impact'>, share: number) => ({
    name,
    version,
    ...(action === 'Ramp' && { share }),
    ...(action === 'Withdraw' && { withdraws: true }),
  });
  const choose = (version: string) => (action: Action) =>
    void work(async () => {
      const share = ramp?.version === version ? ramp.share : FIRST_PERCENT / 100;
      const dryRun = { ...requestOf({ action, version }, share), dryRun: true };
      // A check that cannot finish must not keep an operator from withdrawing a version.
      const checked = await client
        .rollOut(dryRun)
        .catch((thrown) => ({ impact: unchecked(thrown) }));
      setPercent(formatShare(share).slice(0, -1));
      setChoice({ ...checked, action, version });
    });
  const confirm = (chosen: Choice) => async () => {
    await client.rollOut(requestOf(chosen, Number(`${Number(percent)}e-2`)));
    setChoice(undefined);
  };
  const { hasReplicas, hasActors } = useOptionalColumns(deployment);
  const lockNote = useIsCustomer() ? 'managed for you' : 'locked';
  const columns = [
    'Version',
    'Deployed',
    ...(hasReplicas ? ['Replicas'] : []),
    'Failed runs (1 h)',
    ...(hasActors ? ['Failed turns (1 h)'] : []),
    'Workflows and actors',
  ];
  return (
    <section class="card">
      <h2>
        {name} {deployment.isLocked && <span class="dim">({lockNote})</span>}
      </h2>
      <table class="stacked deployed versions" aria-label={`versions of ${name}`}>
        <TableHead columns={mayAct ? [...columns, 'Actions'] : columns} />
        <tbody>
          {versions.map((each) => (
            <VersionRow
              key={each.version}
              of={deployment}
              at={each}
              outcomes={
                compared?.versions.find(({ version }) => version === each.version)?.outcomes
              }
              choose={mayAct ? choose(each.version) : undefined}
            />
          ))}
        </tbody>
      </table>
      {isBusy && !choice && (
        <p class="dim" role="status">
          Checking the existing work …
        </p>
      )}
      {choice && (
        <form aria-label={`${choice.action} ${choice.version}`} onSubmit={submit(confirm(choice))}>
          <p role="status">
            <code>{choice.version}</code> {CONSEQUENCES[choice.action]}{' '}
            {choice.action === 'Withdraw' &&
              choice.current &&
              `${choice.current} will be current. `}
            {choice.impact.length === 0 && 'No existing work is affected.'}
          </p>
          {choice.impact.length > 0 && <Findings impact={choice.impact} />}
          <div class="row">
            {choice.action === 'Ramp' && (
              <label class="share">
                Share in percent{' '}
                <input
                  type="number"
                  min="0"
                  max="100"
                  step="any"
                  required
                  value={percent}
                  onInput={(event) => setPercent(event.currentTarget.value)}
                />
              </label>
            )}
            <button type="submit" class="danger" disabled={isBusy}>
              {choice.action} this version
            </button>
            <button type="button" onClick={() => setChoice(undefined)}>
              Back
            </button>
          </div>
        </form>
      )}
      <Problem text={problem} />
    </section>
  );
}

const unchecked = (thrown: Error): readonly DeploymentImpact[] => [
  {
    kind: 'unchecked',
    name: '',
    severity: 'warning',
    count: 0,
    message: `The check has failed: ${thrown.message}`,
  },
];
