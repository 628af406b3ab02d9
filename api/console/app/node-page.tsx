/** The page of one node: its threads, supervision tree, current calls, links and dead letters. */
import { useRef } from 'preact/hooks';
import type { NodeDetailView, SkeinClient } from 'skein/client';
import { Problem, StaleNotice, TableHead } from './components.tsx';
import { NodeCard } from './node-card.tsx';
import { ago, span, useAction, useQuery } from './session.ts';
import { SupervisionTree } from './supervision-tree.tsx';

type Thread = NodeDetailView['threads'][number];
const shortOf = (address: string): string => address.replace(/^skein:\/\/[^/]*\//, '');

/** `share` is the fraction of one CPU core. It is undefined until there are two samples. */
function ThreadOf({ thread, share }: { thread: Thread; share: number | undefined }) {
  const { name, restarts, sandbox, missing, calls, actors } = thread;
  return (
    <li>
      <div class="row">
        <strong>{name}</strong>
        {share !== undefined && <span>{Math.round(100 * share)} % CPU</span>}
        {sandbox !== 'none' && <span class="dim">sandbox: {sandbox}</span>}
        {restarts > 0 && (
          <span class="error">restarted {restarts === 1 ? 'once' : `${restarts} times`}</span>
        )}
      </div>
      {missing.length > 0 && <p class="waits">Missing sandbox layers: {missing.join(', ')}</p>}
      {calls.map((call) => (
        <p key={`${call.run} ${call.skill} ${call.forMs}`}>
          {call.skill}{' '}
          {call.waitsFor ? `has been waiting for ${call.waitsFor}` : 'has been computing'} for{' '}
          {span(call.forMs)}{' '}
          {call.run.startsWith('run-') && (
            <a class="id" href={`#/runs/${call.run}`}>
              {call.run}
            </a>
          )}
        </p>
      ))}
      {actors.length > 0 && (
        <table class="stacked">
          <TableHead columns={['Actor', 'Queued messages', 'Processing']} />
          <tbody>
            {actors.map(({ address, waiting, doing, forMs, asked }) => (
              <tr key={address}>
                <td>{shortOf(address)}</td>
                <td data-name="Queued messages">{waiting}</td>
                <td data-name="Processing">
                  {doing && `${doing}, for ${span(forMs)}`}
                  {asked.length > 0 && `; waiting for ${asked.map(shortOf).join(', ')}`}
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </li>
  );
}

function DeadLetters({ client, node }: { client: SkeinClient; node: NodeDetailView }) {
  const { isBusy, problem, work } = useAction();
  const send = (letter: number) => () => work(() => client.resend(node.name, letter));
  return (
    <section class="card">
      <h2>Dead letters</h2>
      {node.deadLetters.length === 0 && <p class="dim">None since the node started.</p>}
      <Problem text={problem} />
      <ul class="plain lines">
        {node.deadLetters.map(({ id, at, to, type, why, correlationId }) => (
          <li key={id} class="row">
            <span>
              <strong>{type}</strong> to {shortOf(to)}: {why}
            </span>
            <span class="dim">{ago(at)}</span>
            {correlationId && <a href={`#/traces/${correlationId}`}>View trace</a>}
            <button type="button" class="end" disabled={isBusy} onClick={send(id)}>
              Resend
            </button>
          </li>
        ))}
      </ul>
    </section>
  );
}

export function NodePage({ client, name }: { client: SkeinClient; name: string }) {
  const listed = useQuery(
    async () => (await client.nodes()).find((each) => each.name === name || each.node === name),
    2_000,
    [name],
  );
  const node = listed.value;
  const isLoading = listed.atMs === 0 && listed.problem === undefined;
  if (isLoading) return null;
  return (
    <>
      {node && (
        <ul class="plain">
          <NodeCard client={client} node={node} />
        </ul>
      )}
      {node?.state === 'dead' ? (
        <>
          <StaleNotice seen={listed} />
          <a href="#/nodes">All nodes</a>
        </>
      ) : (
        <Internals client={client} name={name} />
      )}
    </>
  );
}

function Internals({ client, name }: { client: SkeinClient; name: string }) {
  const before = useRef<readonly [NodeDetailView, NodeDetailView] | undefined>(undefined);
  const query = useQuery(
    async () => {
      const now = await client.node(name);
      before.current = [before.current?.[1] ?? now, now];
      return now;
    },
    2_000,
    [name],
  );
  const node = query.value;
  if (!node || query.problem) return <StaleNotice seen={query} />;
  const [last] = before.current ?? [];
  const sinceMs = node.atMs - (last?.atMs ?? node.atMs);
  const shareOf = (thread: Thread): number | undefined => {
    const had = last?.threads.find((each) => each.name === thread.name);
    return had && sinceMs > 0 ? Math.max(0, thread.cpuMs - had.cpuMs) / sinceMs : undefined;
  };
  return (
    <>
      <section class="card">
        <div class="row">
          <h1>Node {node.name}</h1>
          <span class="dim">
            {node.version}, up {span(node.upMs)}
          </span>
          <a class="end" href="#/nodes">
            All nodes
          </a>
        </div>
        <p>
          {node.runs} runs, {node.callsNow} skill calls in progress, {node.waitingCalls} waiting for
          a free slot, {node.actors} actors, {node.skills} skills
        </p>
        {node.quarantined.length > 0 && (
          <p class="error">Quarantined skills: {node.quarantined.join(', ')}</p>
        )}
        <ul class="plain lines">
          {node.threads.map((thread) => (
            <ThreadOf key={thread.name} thread={thread} share={shareOf(thread)} />
          ))}
        </ul>
      </section>
      {node.tree && <SupervisionTree tree={node.tree} />}
      {node.failures.length > 0 && (
        <section class="card">
          <h2>Thread restarts</h2>
          <ul class="plain lines">
            {node.failures.map(({ at, what, why, action }) => (
              <li key={`${at} ${what}`}>
                <strong>{what}</strong> {why}; {action} <span class="dim">{ago(at)}</span>
              </li>
            ))}
          </ul>
        </section>
      )}
      {node.links.length > 0 && (
        <section class="card scrolls">
          <h2>Links to other nodes</h2>
          <table class="stacked">
            <TableHead
              columns={['Node', 'State', 'Transport', 'Response rate', 'Round trip', 'Backlog']}
            />
            <tbody>
              {node.links.map(({ to, state, by, answeredShare, roundTripMs, waitingBytes }) => (
                <tr key={to}>
                  <td>
                    <a href={`#/nodes/${to}`}>{to}</a>
                  </td>
                  <td data-name="State" class={state === 'alive' ? '' : 'error'}>
                    {state}
                  </td>
                  <td data-name="Transport">{by}</td>
                  <td data-name="Response rate">
                    {answeredShare === null ? '–' : `${Math.round(100 * answeredShare)} %`}
                  </td>
                  <td data-name="Round trip">{span(roundTripMs) || '–'}</td>
                  <td data-name="Backlog">{waitingBytes} B</td>
                </tr>
              ))}
            </tbody>
          </table>
          <p class="dim">
            Skill calls: {node.given.done} delegated to other nodes, {node.given.lost} lost, and{' '}
            {node.given.taken} accepted from other nodes
          </p>
          {node.refused.length > 0 && (
            <p class="dim">
              Rejected packets:{' '}
              {node.refused.map(({ what, count }) => `${count} ${what}`).join(', ')}
            </p>
          )}
        </section>
      )}
      <DeadLetters client={client} node={node} />
    </>
  );
}
