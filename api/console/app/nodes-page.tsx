/** The nodes page, and the halt and alert banners. */
import { useEffect, useState } from 'preact/hooks';
import type { HaltView, NodeView, SkeinClient } from 'skein/client';
import { Age, Problem, Sure } from './components.tsx';
import { ago, focused, useSeen, useWork } from './session.ts';

/** The kill switch, which is available on every page. */
export function HaltAll({ client }: { client: SkeinClient }) {
  const [isOpen, open] = useState(false);
  const [reason, write] = useState('');
  const [missing, tell] = useState<string | undefined>();
  const { isBusy, problem, submit } = useWork();
  if (!isOpen)
    return (
      <button type="button" class="danger" onClick={() => open(true)}>
        Halt …
      </button>
    );
  const halt = async (): Promise<void> => {
    const { failed } = await client.haltAll(reason);
    tell(failed.length > 0 ? `${failed.join(', ')} did not acknowledge the halt` : undefined);
    open(failed.length > 0);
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
        onInput={(event) => write(event.currentTarget.value)}
      />
      <button type="submit" class="danger" disabled={isBusy}>
        Halt all nodes
      </button>
      <button type="button" onClick={() => open(false)}>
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
const STEERED: Readonly<Record<string, 'drain' | 'resume'>> = {
  ready: 'drain',
  draining: 'resume',
  drained: 'resume',
};

/** A node's status, with its drain or resume button. */
export function Node({ client, node }: { client: SkeinClient; node: NodeView }) {
  const { isBusy, problem, work } = useWork();
  /** The state in which an action was requested. The action is pending until the state changes. */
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
  const isHalted = node.why.some((why) => why.includes('halted by order'));
  const stands = isHalted ? 'halted' : node.state === 'ready' && isOdd ? 'unhealthy' : undefined;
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
            what="Drain"
            sure={`Stop ${node.name} from accepting work`}
            isBusy={isUnderWay}
            act={steer}
          />
        )}
        {wish === 'resume' && (
          <button type="button" class="end" disabled={isUnderWay} onClick={steer}>
            {isUnderWay ? 'Resuming …' : 'Resume'}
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
  const { isBusy, problem, work } = useWork();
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
  const { halts = [], away = [] } = useSeen(() => client.halts(), 5_000, []).value ?? {};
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
  const seen = useSeen(() => client.alerts(), 10_000, []);
  // Halts have their own banner, which also names who ordered them.
  const alerts = seen.value?.filter(({ summary }) => !summary.includes('halted by order')) ?? [];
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
