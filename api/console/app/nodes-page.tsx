/** The nodes page, and the halt and alert banners. */
import { useEffect, useState } from 'preact/hooks';
import type { HaltView, NodeView, SkeinClient } from 'skein/client';
import { ConfirmButton, Problem, StaleNotice } from './components.tsx';
import { ago, focused, useAction, useQuery } from './session.ts';

/** The kill switch, which is available on every page. */
export function HaltAll({ client }: { client: SkeinClient }) {
  const [isOpen, setIsOpen] = useState(false);
  const [reason, setReason] = useState('');
  const [missing, setMissing] = useState<string | undefined>();
  const { isBusy, problem, submit } = useAction();
  if (!isOpen)
    return (
      <button type="button" class="danger" onClick={() => setIsOpen(true)}>
        Halt …
      </button>
    );
  const halt = async (): Promise<void> => {
    const { failed } = await client.haltAll(reason);
    setMissing(failed.length > 0 ? `${failed.join(', ')} did not acknowledge the halt` : undefined);
    setIsOpen(failed.length > 0);
  };
  return (
    <form class="row" onSubmit={submit(halt)}>
      <input
        ref={focused}
        required
        aria-label="Reason for the halt"
        size={26}
        placeholder="Reason for the halt"
        value={reason}
        onInput={(event) => setReason(event.currentTarget.value)}
      />
      <button type="submit" class="danger" disabled={isBusy}>
        Halt all nodes
      </button>
      <button type="button" onClick={() => setIsOpen(false)}>
        Back
      </button>
      <Problem text={problem ?? missing} />
    </form>
  );
}

/** Display names for the node states whose own names are unclear. */
const STATES: Readonly<Record<string, string>> = {
  waiting: 'restarting',
};
const NODE_ACTIONS: Readonly<Record<string, 'drain' | 'resume'>> = {
  ready: 'drain',
  draining: 'resume',
  drained: 'resume',
};

/** A node's status, with its drain or resume button. */
export function Node({ client, node }: { client: SkeinClient; node: NodeView }) {
  const { isBusy, problem, work } = useAction();
  /** The state in which an action was requested. The action is pending until the state changes. */
  const [from, setFrom] = useState<string | undefined>();
  const isPending = isBusy || from === node.state;
  useEffect(() => setFrom(undefined), [node.state]);
  const action = NODE_ACTIONS[node.state];
  const act = () =>
    work(async () => {
      setFrom(node.state);
      const requested =
        action === 'resume' ? client.resumeNode(node.name) : client.drainNode(node.name);
      await requested.catch((thrown: unknown) => {
        setFrom(undefined);
        throw thrown;
      });
    });
  const isUnready = !node.isReady;
  const isHalted = node.why.some((why) => why.includes('halted by order'));
  const condition = isHalted
    ? 'halted'
    : node.state === 'ready' && isUnready
      ? 'unhealthy'
      : undefined;
  return (
    <li class={`card ${isUnready ? 'note' : ''}`}>
      <div class="row">
        <h2>
          <a href={`#/nodes/${node.name}`}>{node.name}</a>
        </h2>
        <span class={`state ${isUnready ? 'waiting' : 'succeeded'}`}>
          {condition ?? STATES[node.state] ?? node.state}
        </span>
        {action === 'drain' && (
          <ConfirmButton
            what="Drain"
            sure={`Stop ${node.name} from accepting work`}
            isBusy={isPending}
            act={act}
          />
        )}
        {action === 'resume' && (
          <button type="button" class="end" disabled={isPending} onClick={act}>
            {isPending ? 'Resuming …' : 'Resume'}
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
        <dt>Active runs</dt>
        <dd>{node.activeRuns ?? 'unknown'}</dd>
        <dt>Queued calls</dt>
        <dd>{node.waitingCalls ?? 'unknown'}</dd>
        <dt>Memory</dt>
        <dd>{node.memoryMiB === null ? 'unknown' : `${node.memoryMiB} MiB`}</dd>
        <dt>Restarts</dt>
        <dd>{node.restarts}</dd>
      </dl>
      <Problem text={problem} />
    </li>
  );
}

function Halt({ client, halt, mayAct }: { client: SkeinClient; halt: HaltView; mayAct: boolean }) {
  const { isBusy, problem, work } = useAction();
  const release = () => work(() => client.release(halt.id, 'released in the console'));
  return (
    <li class="card problem">
      <div class="row">
        <strong>{halt.scope === 'all' ? 'All work is halted' : `${halt.scope} is halted`}</strong>
        <span class="dim">
          by {halt.by}, {ago(halt.at)}: {halt.reason}
        </span>
        {mayAct && (
          <button type="button" class="end" disabled={isBusy} onClick={release}>
            Release
          </button>
        )}
      </div>
      <Problem text={problem} />
    </li>
  );
}

/** A banner on every page, so that nobody mistakes a halt for an outage. */
export function Halts({ client, mayAct }: { client: SkeinClient; mayAct: boolean }) {
  const { halts = [], away = [] } = useQuery(() => client.halts(), 5_000, []).value ?? {};
  if (halts.length === 0 && away.length === 0) return null;
  return (
    <>
      {away.length > 0 && (
        <p class="card note" role="status">
          {away.join(', ')} {away.length === 1 ? 'does' : 'do'} not respond. Data that only{' '}
          {away.length === 1 ? 'this node holds' : 'these nodes hold'} is missing here.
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

/** The active alerts, shown where an operator looks first. */
export function Alerts({ client }: { client: SkeinClient }) {
  const query = useQuery(() => client.alerts(), 10_000, []);
  // Halts have their own banner, which also names who ordered them.
  const alerts = query.value?.filter(({ summary }) => !summary.includes('halted by order')) ?? [];
  if (alerts.length === 0) return null;
  return (
    <section class="card problem" aria-label="alerts">
      <h2>Active alerts</h2>
      <ul class="plain lines">
        {alerts.map(({ summary, since, advice }) => (
          <li key={summary}>
            {summary} <span class="dim">started {ago(since)}</span>
            <div class="dim">{advice}</div>
          </li>
        ))}
      </ul>
    </section>
  );
}

export function NodesPage({ client }: { client: SkeinClient }) {
  const nodes = useQuery(() => client.nodes(), 2_000, []);
  return (
    <>
      <StaleNotice seen={nodes} />
      <Alerts client={client} />
      <ul class="plain nodes">
        {nodes.value?.map((node) => (
          <Node key={node.name} client={client} node={node} />
        ))}
      </ul>
    </>
  );
}
