/** For operators: how each node is, and what stands still on purpose. */
import { useEffect, useState } from 'preact/hooks';
import type { HaltView, NodeView, SkeinClient } from 'skein/client';
import { Age, Problem, Sure } from './components.tsx';
import { ago, focused, useSeen, useWork } from './session.ts';

/** Stops all that runs, from any page. */
export function HaltAll({ client }: { client: SkeinClient }) {
  const [isOpen, open] = useState(false);
  const [reason, write] = useState('');
  const [missing, tell] = useState<string | undefined>();
  const { isBusy, problem, submit } = useWork();
  if (!isOpen)
    return (
      <button type="button" class="danger" onClick={() => open(true)}>
        halt …
      </button>
    );
  const halt = async (): Promise<void> => {
    const { failed } = await client.haltAll(reason);
    tell(failed.length > 0 ? `${failed.join(', ')} did not say that all stands still` : undefined);
    open(failed.length > 0);
  };
  return (
    <form class="row" onSubmit={submit(halt)}>
      <input
        ref={focused}
        required
        aria-label="why everything is to stop"
        size={26}
        placeholder="why everything is to stop"
        value={reason}
        onInput={(event) => write(event.currentTarget.value)}
      />
      <button type="submit" class="danger" disabled={isBusy}>
        stop everything on all nodes
      </button>
      <button type="button" onClick={() => open(false)}>
        not now
      </button>
      <Problem text={problem ?? missing} />
    </form>
  );
}

/** Where the word of the group says little. */
const STATES: Readonly<Record<string, string>> = {
  waiting: 'begins again soon',
  unresponsive: 'does not answer',
};
const STEERED: Readonly<Record<string, 'drain' | 'resume'>> = {
  ready: 'drain',
  draining: 'resume',
  drained: 'resume',
};

/** How a node stands, and what can be done with it. */
export function Node({ client, node }: { client: SkeinClient; node: NodeView }) {
  const { isBusy, problem, work } = useWork();
  /** What was wanted, until the node says that it is so. */
  const [from, leave] = useState<string | undefined>();
  const isUnderWay = isBusy || from === node.state;
  useEffect(() => leave(undefined), [node.state]);
  const wish = STEERED[node.state];
  const steer = () =>
    work(async () => {
      leave(node.state);
      await client.steerNode(node.name, wish ?? 'drain').catch((thrown: unknown) => {
        leave(undefined);
        throw thrown;
      });
    });
  const isOdd = !node.isReady;
  const isHalted = node.why.some((why) => why.startsWith('it is halted'));
  const stands = isHalted ? 'halted' : node.state === 'ready' && isOdd ? 'in trouble' : undefined;
  return (
    <li class={`card ${isOdd ? 'note' : ''}`}>
      <div class="row">
        <h2>
          <a href={`#/nodes/${node.name}`}>{node.name}</a>
        </h2>
        <span class={`state ${isOdd ? 'waiting' : 'succeeded'}`}>
          {stands ?? STATES[node.state] ?? node.state}
        </span>
        {wish === 'drain' && (
          <Sure
            what="drain"
            sure={`let ${node.name} begin nothing more`}
            isBusy={isUnderWay}
            act={steer}
          />
        )}
        {wish === 'resume' && (
          <button type="button" class="end" disabled={isUnderWay} onClick={steer}>
            {isUnderWay ? 'resume …' : 'resume'}
            <span class="sr"> {node.name}</span>
          </button>
        )}
      </div>
      {node.why.map((why) => (
        <p key={why} class="waits">
          {why}
        </p>
      ))}
      <dl class="facts">
        <dt>runs under way</dt>
        <dd>{node.activeRuns ?? 'unknown'}</dd>
        <dt>calls that wait for a slot</dt>
        <dd>{node.waitingCalls ?? 'unknown'}</dd>
        <dt>memory</dt>
        <dd>{node.memoryMiB === null ? 'unknown' : `${node.memoryMiB} MiB`}</dd>
        <dt>restarts</dt>
        <dd>{node.restarts}</dd>
      </dl>
      <Problem text={problem} />
    </li>
  );
}

function Halt({ client, halt, mayAct }: { client: SkeinClient; halt: HaltView; mayAct: boolean }) {
  const { isBusy, problem, work } = useWork();
  const release = () => work(() => client.release(halt.id, 'released in the console'));
  return (
    <li class="card problem">
      <div class="row">
        <strong>
          {halt.scope === 'all' ? 'everything stands still' : `${halt.scope} stands still`}
        </strong>
        <span class="dim">
          by {halt.by}, {ago(halt.at)}: {halt.reason}
        </span>
        {mayAct && (
          <button type="button" class="end" disabled={isBusy} onClick={release}>
            release
          </button>
        )}
      </div>
      <Problem text={problem} />
    </li>
  );
}

/** On every page: who does not know that everything stands still looks for a fault that is none. */
export function Halts({ client, mayAct }: { client: SkeinClient; mayAct: boolean }) {
  const { halts = [], away = [] } = useSeen(() => client.halts(), 5_000, []).value ?? {};
  if (halts.length === 0 && away.length === 0) return null;
  return (
    <>
      {away.length > 0 && (
        <p class="card note" role="status">
          {away.join(', ')} {away.length === 1 ? 'does' : 'do'} not answer: what only{' '}
          {away.length === 1 ? 'it knows' : 'they know'} is missing here
        </p>
      )}
      <ul class="plain">
        {halts.map((halt) => (
          <Halt key={halt.id} client={client} halt={halt} mayAct={mayAct} />
        ))}
      </ul>
    </>
  );
}

/** Where an operator looks first: what people are woken for. */
export function Alerts({ client }: { client: SkeinClient }) {
  const seen = useSeen(() => client.alerts(), 10_000, []);
  // That nodes are halted stands above, with who has ordered it.
  const alerts = seen.value?.filter(({ summary }) => !summary.includes('halted by order')) ?? [];
  if (alerts.length === 0) return null;
  return (
    <section class="card problem" aria-label="alerts">
      <h2>What is wrong now</h2>
      <ul class="plain lines">
        {alerts.map(({ summary, since, advice }) => (
          <li key={summary}>
            {summary} <span class="dim">begun {ago(since)}</span>
            <div class="dim">{advice}</div>
          </li>
        ))}
      </ul>
    </section>
  );
}

export function NodesPage({ client }: { client: SkeinClient }) {
  const nodes = useSeen(() => client.nodes(), 2_000, []);
  return (
    <>
      <Age seen={nodes} />
      <Alerts client={client} />
      <ul class="plain nodes">
        {nodes.value?.map((node) => (
          <Node key={node.name} client={client} node={node} />
        ))}
      </ul>
    </>
  );
}
