/**
 * Simulated node processes of a group on virtual time. They use the real pipe protocol and
 * misbehave as the test configures.
 */
import {
  SimulatedLife,
  type SimulatedProcess,
  seededRandom,
  simulatedProcesses,
  simulatedTime,
} from '../../chaos/environment/index.ts';
import type { Processes, SkeinError } from '../../contracts/index.ts';
import {
  type FromNode,
  type GroupEvent,
  lineOf,
  NodeGroup,
  type NodeGroupOptions,
  type NodeSettings,
  readToNode,
} from '../../supervisor/index.ts';
import { recordingLog } from './systems.ts';

/** How a named node behaves in its next incarnations. */
export interface NodeBehaviour {
  /** Exits with this code instead of becoming ready. */
  exitCode?: number;
  /** Reports this error before it exits with `exitCode`. */
  error?: SkeinError;
  /** Never reports that it is ready. */
  isMute?: boolean;
  /** Sees no other member. */
  isAlone?: boolean;
  /** Stops reporting, like a paused process. This also affects a running incarnation. */
  isHanging?: boolean;
  /** The duration of each start-up phase. */
  stepsMs?: readonly number[];
  /** Ignores the order to stop. */
  isDeaf?: boolean;
  /** Active runs that never finish, so that a drain times out. */
  stuckRuns?: number;
  /** The problems that it reports. */
  troubles?: readonly string[];
  /** Writes this text instead of messages. */
  noise?: string;
  /** The nodes that it was last told are down. */
  down?: readonly string[];
  /** Exits if its settings contain this label. */
  refusesLabel?: string;
}

export const READY_MS = 500;
const FACTS_MS = 100;

export function simulatedGroup(
  names: readonly string[],
  {
    manners: given,
    ...options
  }: Partial<NodeGroupOptions> & { readonly manners?: Record<string, NodeBehaviour> } = {},
) {
  const time = simulatedTime();
  const manners: Record<string, NodeBehaviour> = Object.fromEntries(
    names.map((name) => [name, {}]),
  );
  Object.assign(manners, given);
  const members = new Set<string>();
  const started: string[] = [];
  const owner = new SimulatedLife();
  const random = seededRandom('group');
  const processes: Processes & { alive: () => readonly { pid: number; kill: () => void }[] } =
    simulatedProcesses({
      time,
      random,
      owner,
      main: (process) => runFakeNode(process, manners[process.spec.args[0] ?? ''] ?? {}, members),
    });
  const { log } = recordingLog();
  const events: GroupEvent[] = [];
  const group = NodeGroup.start({
    clock: time.clock,
    timers: time.timers,
    random,
    log,
    nodes: names.map(settingsOf),
    start: ({ name, settings }) => {
      started.push(name);
      const args = [name, JSON.stringify(settings.labels ?? {})];
      return processes.start({ file: 'node', args, env: {} });
    },
    onEvent: (event) => events.push(event),
    ...options,
  });
  const kill = (name: string): void => {
    const pid = group.nodes().find((node) => node.name === name)?.pid;
    processes
      .alive()
      .find((each) => each.pid === pid)
      ?.kill();
  };
  const hang = (name: string, isHanging: boolean): void => {
    (manners[name] as NodeBehaviour).isHanging = isHanging;
  };
  const states = (): Record<string, string> =>
    Object.fromEntries(group.nodes().map(({ name, state }) => [name, state]));
  /** Advances time until the promise resolves. */
  const settled = async <T>(promise: Promise<T>, withinMs = 600_000): Promise<T> => {
    let end: { readonly value: T } | undefined;
    void promise.then((value) => {
      end = { value };
    });
    for (let passedMs = 0; passedMs < withinMs && !end; passedMs += 10) await time.advance(10);
    if (!end) throw new Error('the promise did not settle');
    return end.value;
  };
  return { group, time, events, states, started, manners, kill, hang, settled, processes };
}

export const settingsOf = (name: string): NodeSettings => ({
  name,
  group: 'default',
  dataDir: `/data/${name}`,
  settings: {},
});

function runFakeNode(
  process: SimulatedProcess,
  behaviour: NodeBehaviour,
  members: Set<string>,
): void {
  const { ports, spec } = process;
  const [name = '', labels = ''] = spec.args;
  const id = `n-${name}`;
  const send = (message: FromNode): void => process.write(lineOf(message));
  let work: 'ready' | 'draining' | 'drained' = 'ready';
  const reportFacts = (): void => {
    const activeRuns = behaviour.stuckRuns ?? 0;
    const seen = behaviour.isAlone ? [id] : [...members];
    const facts = {
      work,
      troubles: [...(behaviour.troubles ?? [])],
      warnings: [],
      activeRuns,
      load: 0,
      threads: 1,
      members: seen,
    };
    if (!behaviour.isHanging) send({ kind: 'facts', facts });
    ports.timers.after(FACTS_MS, reportFacts);
  };
  const drain = (timeoutMs: number): void => {
    work = 'draining';
    if (behaviour.stuckRuns === undefined) {
      ports.timers.after(20, () => {
        work = 'drained';
        send({ kind: 'drained', report: { elapsedMs: 20, finishedRuns: 1 } });
      });
      return;
    }
    const error = {
      code: 'DRAIN_TIMEOUT' as const,
      message: 'the drain timed out',
      retryable: true,
      details: { node: id, timeoutMs, activeRuns: behaviour.stuckRuns },
    };
    ports.timers.after(timeoutMs, () => send({ kind: 'not-drained', error }));
  };
  const read = readToNode((message) => {
    if (message.kind === 'drain') drain(message.timeoutMs);
    else if (message.kind === 'resume') work = 'ready';
    else if (message.kind === 'down') behaviour.down = message.nodes.map((node) => node.name);
    else if (!behaviour.isDeaf) process.exit({ exitCode: 0, signal: null });
  });
  process.onData((bytes) => void read(bytes));
  let readyMs = READY_MS;
  for (const stepMs of behaviour.stepsMs ?? []) {
    readyMs += stepMs;
    ports.timers.after(readyMs - READY_MS, () =>
      send({ kind: 'phase', name: 'a step', elapsedMs: 0 }),
    );
  }
  ports.timers.after(readyMs, () => {
    if (behaviour.noise !== undefined) return process.write(Buffer.from(behaviour.noise));
    if (behaviour.refusesLabel !== undefined && labels.includes(behaviour.refusesLabel))
      return process.exit({ exitCode: 2, signal: null });
    if (behaviour.exitCode !== undefined) {
      if (behaviour.error) send({ kind: 'failed', error: behaviour.error });
      return process.exit({ exitCode: behaviour.exitCode, signal: null });
    }
    if (behaviour.isMute) return;
    members.add(id);
    send({ kind: 'phase', name: 'threads t1', elapsedMs: READY_MS });
    send({ kind: 'ready', node: id, upMs: readyMs });
    reportFacts();
  });
}
