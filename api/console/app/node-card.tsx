/** The card of one node: its state, its load, and its drain or resume button. */
import { useEffect, useRef, useState } from 'preact/hooks';
import type { NodeView, SkeinClient } from 'skein/client';
import { ConfirmButton, Problem } from './components.tsx';
import { DeadNode } from './dead-node.tsx';
import { span, useAction } from './session.ts';

/** Display names for the node states whose own names are unclear. */
const STATES: Readonly<Record<string, string>> = {
  waiting: 'restarting',
};
/** The states in which a node serves nothing and may not recover by itself. */
const DOWN: ReadonlySet<string> = new Set(['dead', 'failed']);
const NODE_ACTIONS: Readonly<Record<string, 'drain' | 'resume'>> = {
  ready: 'drain',
  draining: 'resume',
  drained: 'resume',
};

/** Returns the fraction of one core that was used between the last two samples. */
function useCpuShare({ cpu }: NodeView): number | undefined {
  const samples = useRef<readonly NodeView['cpu'][]>([]);
  if (samples.current[0] !== cpu) samples.current = [cpu, samples.current[0]];
  const before = samples.current[1];
  // Both figures start again from zero when the process restarts.
  if (!cpu || !before || cpu.atMs <= before.atMs) return undefined;
  return Math.max(0, cpu.totalMs - before.totalMs) / (cpu.atMs - before.atMs);
}

function Facts({ node }: { node: NodeView }) {
  const share = useCpuShare(node);
  const unmeasured = node.cpu ? 'measuring …' : 'unknown';
  return (
    <dl class="facts">
      <dt>Active runs</dt>
      <dd>{node.activeRuns ?? 'unknown'}</dd>
      <dt>Queued calls</dt>
      <dd>{node.waitingCalls ?? 'unknown'}</dd>
      {node.partitions !== undefined && (
        <>
          <dt>Partitions</dt>
          <dd>{node.partitions}</dd>
        </>
      )}
      <dt>CPU</dt>
      <dd>{share === undefined ? unmeasured : `${Math.round(100 * share)} % of a core`}</dd>
      <dt>Memory</dt>
      <dd>{node.memoryMiB === null ? 'unknown' : `${node.memoryMiB} MiB`}</dd>
      <dt>Uptime</dt>
      <dd>{node.upMs === undefined ? 'unknown' : span(node.upMs)}</dd>
      <dt>{node.restartsOf === 'process' ? 'Process restarts' : 'Thread restarts'}</dt>
      <dd>{node.restartsOf ? node.restarts : 'unknown'}</dd>
    </dl>
  );
}

export function NodeCard({ client, node }: { client: SkeinClient; node: NodeView }) {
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
  const [cardClass, stateClass] = DOWN.has(node.state)
    ? ['problem', 'failed']
    : isUnready
      ? ['note', 'waiting']
      : ['', 'succeeded'];
  const isHalted = node.why.some((why) => why.includes('halted by order'));
  const condition = isHalted
    ? 'halted'
    : node.state === 'ready' && isUnready
      ? 'unhealthy'
      : undefined;
  return (
    <li class={`card ${cardClass}`}>
      <div class="row">
        <h2>
          <a href={`#/nodes/${node.name}`}>{node.name}</a>
        </h2>
        <span class={`state ${stateClass}`}>{condition ?? STATES[node.state] ?? node.state}</span>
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
      {node.state === 'dead' ? (
        <DeadNode client={client} name={node.name} />
      ) : (
        <>
          {node.why.map((why) => (
            <p key={why} class={DOWN.has(node.state) ? 'error' : 'waits'}>
              {why}
            </p>
          ))}
          <Facts node={node} />
        </>
      )}
      <Problem text={problem} />
    </li>
  );
}
