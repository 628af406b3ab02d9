/** One node from within: its threads and why some began again, what they are at, whom it talks to, and messages that nobody received. */
import { useRef } from 'preact/hooks';
import type { NodeDetailView, SkeinClient } from 'skein/client';
import { Age, Problem } from './components.tsx';
import { Node } from './nodes-page.tsx';
import { ago, span, useSeen, useWork } from './session.ts';

type Thread = NodeDetailView['threads'][number];
const shortOf = (address: string): string => address.replace(/^skein:\/\/[^/]*\//, '');

/** `share`: of a processor; undefined until there is a look before this one. */
function ThreadOf({ thread, share }: { thread: Thread; share: number | undefined }) {
  const { name, restarts, sandbox, missing, calls, actors } = thread;
  return (
    <li>
      <div class="row">
        <strong>{name}</strong>
        {share !== undefined && <span>{Math.round(100 * share)} % of a processor</span>}
        {sandbox !== 'none' && <span class="dim">sandbox: {sandbox}</span>}
        {restarts > 0 && (
          <span class="error">began again {restarts === 1 ? 'once' : `${restarts} times`}</span>
        )}
      </div>
      {missing.length > 0 && <p class="waits">its wall lacks {missing.join(', ')}</p>}
      {calls.map((call) => (
        <p key={`${call.run} ${call.skill} ${call.forMs}`}>
          {call.skill} {call.waitsFor ? `waits for ${call.waitsFor}` : 'computes'} since{' '}
          {span(call.forMs)}{' '}
          {call.run.startsWith('run-') && (
            <a class="id" href={`#/runs/${call.run}`}>
              {call.run}
            </a>
          )}
        </p>
      ))}
      {actors.length > 0 && (
        <table>
          <thead>
            <tr>
              <th>actor</th>
              <th>messages waiting</th>
              <th>is at</th>
            </tr>
          </thead>
          <tbody>
            {actors.map(({ address, waiting, doing, forMs, asked }) => (
              <tr key={address}>
                <td>{shortOf(address)}</td>
                <td>{waiting}</td>
                <td>
                  {doing && `${doing}, for ${span(forMs)}`}
                  {asked.length > 0 && `; asks ${asked.map(shortOf).join(', ')}`}
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </li>
  );
}

function Letters({ client, node }: { client: SkeinClient; node: NodeDetailView }) {
  const { isBusy, problem, work } = useWork();
  const send = (letter: number) => () => work(() => client.resend(node.name, letter));
  return (
    <section class="card">
      <h2>Messages that nobody received</h2>
      {node.deadLetters.length === 0 && <p class="dim">none since it began</p>}
      <Problem text={problem} />
      <ul class="plain lines">
        {node.deadLetters.map(({ id, at, to, type, why, correlationId }) => (
          <li key={id} class="row">
            <span>
              <strong>{type}</strong> to {shortOf(to)}: {why}
            </span>
            <span class="dim">{ago(at)}</span>
            {correlationId && <a href={`#/runs/${correlationId}`}>its run</a>}
            <button type="button" class="end" disabled={isBusy} onClick={send(id)}>
              send again
            </button>
          </li>
        ))}
      </ul>
    </section>
  );
}

export function NodePage({ client, name }: { client: SkeinClient; name: string }) {
  const before = useRef<readonly [NodeDetailView, NodeDetailView] | undefined>(undefined);
  const seen = useSeen(
    async () => {
      const now = await client.node(name);
      before.current = [before.current?.[1] ?? now, now];
      return now;
    },
    2_000,
    [name],
  );
  const state = useSeen(
    async () => (await client.nodes()).find((each) => each.name === name || each.node === name),
    5_000,
    [name],
  ).value;
  const node = seen.value;
  const card = state && (
    <ul class="plain">
      <Node client={client} node={state} />
    </ul>
  );
  if (!node || seen.problem)
    return (
      <>
        {card}
        <Age seen={seen} />
      </>
    );
  const [last] = before.current ?? [];
  const sinceMs = node.atMs - (last?.atMs ?? node.atMs);
  const shareOf = (thread: Thread): number | undefined => {
    const had = last?.threads.find((each) => each.name === thread.name);
    return had && sinceMs > 0 ? Math.max(0, thread.cpuMs - had.cpuMs) / sinceMs : undefined;
  };
  return (
    <>
      {card}
      <section class="card">
        <div class="row">
          <h1>Within {node.name}</h1>
          <span class="dim">
            {node.version}, up {span(node.upMs)}
          </span>
          <a class="end" href="#/nodes">
            all nodes
          </a>
        </div>
        <p>
          {node.runs} runs, {node.callsNow} calls of skills under way, {node.waitingCalls} waiting
          for a free slot, {node.actors} actors, {node.skills} skills
        </p>
        {node.quarantined.length > 0 && (
          <p class="error">do not run for a while: {node.quarantined.join(', ')}</p>
        )}
        <ul class="plain lines">
          {node.threads.map((thread) => (
            <ThreadOf key={thread.name} thread={thread} share={shareOf(thread)} />
          ))}
        </ul>
      </section>
      {node.failures.length > 0 && (
        <section class="card">
          <h2>Why threads began again</h2>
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
          <h2>The others, as it sees them</h2>
          <table>
            <thead>
              <tr>
                {['node', 'state', 'by', 'answers', 'round trip', 'waiting'].map((title) => (
                  <th key={title}>{title}</th>
                ))}
              </tr>
            </thead>
            <tbody>
              {node.links.map(({ to, state, by, answeredShare, roundTripMs, waitingBytes }) => (
                <tr key={to}>
                  <td>{to}</td>
                  <td class={state === 'alive' ? '' : 'error'}>{state}</td>
                  <td>{by}</td>
                  <td>{answeredShare === null ? '' : `${Math.round(100 * answeredShare)} %`}</td>
                  <td>{span(roundTripMs)}</td>
                  <td>{waitingBytes} B</td>
                </tr>
              ))}
            </tbody>
          </table>
          <p class="dim">
            calls of skills: gave {node.given.done} to others, of which {node.given.lost} were lost,
            and took {node.given.taken} from them
          </p>
          {node.refused.length > 0 && (
            <p class="dim">
              refused packets:{' '}
              {node.refused.map(({ what, count }) => `${count} ${what}`).join(', ')}
            </p>
          )}
        </section>
      )}
      <Letters client={client} node={node} />
    </>
  );
}
