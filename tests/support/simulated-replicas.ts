/** Real replicas and the real engine on virtual time. A second node, `relay`, only holds connections. */
import { ApplicationFaults } from '../../actors/index.ts';
import { executeTool } from '../../api/app/tools/execute-tool.ts';
import { Replica } from '../../api/app/tools/replica.ts';
import { declarationOf, toolSetOf } from '../../api/app/tools/serve-tools.ts';
import { runStandIn } from '../../api/app/tools/stand-in-loop.ts';
import { SimulatedLife, seededRandom } from '../../chaos/environment/index.ts';
import { failure, sleep, within } from '../../contracts/index.ts';
import { ConnectedTools } from '../../runs/index.ts';
import { TOOL_REQUESTS } from '../../runs/tools/peer-messages.ts';
import { memoryKeyValue } from '../../store/index.ts';
import { simulatedEngine } from './simulated-engine.ts';
import { NODE, recordingLog } from './systems.ts';

export const OWNER = NODE;
export const RELAY = 'n-relay';
const LATENCY_MS = 2;
const GRANT = { key: 'key', tenant: 'default', tools: ['*'], tenants: ['default'] };
/** The relay has no runs. */
const IDLE_LIMITER = { declare: () => undefined, holds: { isLoaded: () => true } };
const NEVER = new Promise(() => undefined);
const copy = (value) => JSON.parse(JSON.stringify(value));
const timersOf = (time, life) => ({
  after: (delayMs, fire) => time.timers.after(delayMs, () => life.act(fire)),
  immediate: (fire) => time.timers.immediate(() => life.act(fire)),
});

/** A thread of a process. While it is blocked, its events wait. */
function threadOf(life) {
  let backlog: (() => void)[] | undefined;
  return {
    act: (action) => (backlog ? backlog.push(action) : life.act(action)),
    block: () => {
      backlog ??= [];
    },
    unblock: () => {
      const waiting = backlog ?? [];
      backlog = undefined;
      for (const action of waiting) life.act(action);
    },
  };
}

export function simulatedReplicas(options) {
  const nodes = new Map();
  const links = new Set();
  const values = memoryKeyValue({ wallMs: () => 0 });
  let replicas = 0;

  function startNode(node, { time, life, index, runs, limiter = IDLE_LIMITER, faults: own }) {
    const timers = timersOf(time, life);
    const faults =
      own ?? new ApplicationFaults({ clock: time.clock, timers, random: seededRandom(node) });
    const ask = async (other, method, request) => {
      const target = nodes.get(other);
      if (!TOOL_REQUESTS[method](copy(request)).ok) throw new Error(`invalid request ${method}`);
      await sleep(time.timers, LATENCY_MS);
      const reply = await (target.life.isAlive
        ? target.tools.methods[method](copy(request), node)
        : NEVER);
      await sleep(timers, LATENCY_MS);
      return target.life.isAlive ? copy(reply) : NEVER;
    };
    const tools = new ConnectedTools({
      system: { node, clock: time.clock, timers, log: recordingLog().log },
      values,
      limiter,
      faults,
      others: () => [...nodes.keys()].filter((each) => each !== node),
      callOther: async (other, method, request, timeoutMs) => {
        const reply = await within(
          timers,
          timeoutMs,
          life.isAlive ? ask(other, method, request) : NEVER,
        );
        return reply === 'late' ? failure('NODE_AWAY', { reason: 'no reply' }) : reply;
      },
      isCutOff: () => false,
      onConnected: () => undefined,
      stopping: new AbortController().signal,
      wake: async (runId) => {
        runs().resume([runId]);
        return ['waiting', 'running'].includes((await index.find(runId)).value.state);
      },
    });
    nodes.get(node)?.life.die();
    for (const link of links) if (link.node === node) link.cut();
    nodes.set(node, { tools, life });
    return tools;
  }

  const engine = simulatedEngine({ ...options, connect: (parts) => startNode(OWNER, parts) });
  const { time } = engine;
  const restartRelay = () => startNode(RELAY, { time, life: new SimulatedLife() });
  restartRelay();

  /** Opens a connection. `cut` loses what is in transit, and `isBlackHole` everything, without a notice. */
  function open(node, events, grant = {}, life = new SimulatedLife()) {
    const target = nodes.get(node);
    const hub = {};
    const deliver = (to, act) =>
      time.timers.after(LATENCY_MS, () => links.has(link) && !link.isBlackHole && to.act(act));
    const link = {
      node,
      isBlackHole: false,
      send: (text) => deliver(target.life, () => hub.receive(Buffer.from(`${text}\n`))),
      close: () => time.timers.after(LATENCY_MS, () => link.isBlackHole || link.cut()),
      cut: () => {
        if (!links.delete(link)) return;
        target.life.act(hub.closed);
        life.act(events.onClose);
      },
    };
    links.add(link);
    const stream = {
      write: (bytes) => deliver(life, () => events.onMessage(String(bytes))),
      onData: (receive) => Object.assign(hub, { receive }),
      onClose: (closed) => Object.assign(hub, { closed }),
      close: link.close,
    };
    target.tools.accept(stream, { ...GRANT, ...grant });
    deliver(life, events.onOpen);
    return link;
  }

  /** Starts a replica, which connects to the nodes of `via` in turn. */
  async function connect(given, { via = [RELAY, OWNER], grant, ...identity } = {}) {
    const life = new SimulatedLife();
    const tools = toolSetOf(given);
    const [main, second] = [threadOf(life), threadOf(life)];
    const handle = { refusals: [], connections: 0, standInConnections: 0, main, second };
    const startStandIn = (data, { onTick, onMessage }) => {
      const loop = runStandIn(data, {
        forward: (message) => main.act(() => onMessage(message)),
        open: (events) => {
          const node = via[handle.standInConnections++ % via.length];
          handle.standInLink = open(node, events, grant, second);
          handle.standInLink.isBlackHole = handle.isUnreachable;
          return handle.standInLink;
        },
      });
      let isStopped = false;
      const repeat = (thread, tick) =>
        timersOf(time, thread).after(1_000, () => {
          if (isStopped) return;
          tick();
          repeat(thread, tick);
        });
      repeat(main, onTick);
      repeat(second, loop.tick);
      const stop = () => {
        isStopped = true;
      };
      return { relay: (message) => second.act(() => loop.relay(message)), stop };
    };
    const declared = Object.fromEntries(
      [...tools].map(([name, tool]) => [name, declarationOf(name, tool)]),
    );
    const replica = new Replica({
      identity: {
        instance: `replica-${++replicas}`,
        name: 'shop',
        startedAtMs: time.clock.wallMs(),
        concurrency: 10,
        tools: declared,
        ...identity,
      },
      startStandIn,
      timers: timersOf(time, main),
      soon: (act) => time.timers.immediate(() => life.act(act)),
      nowMs: time.clock.monotonicMs,
      backoffMs: () => 50,
      open: (events) => {
        handle.link = open(via[handle.connections++ % via.length], events, grant, main);
        handle.link.isBlackHole = handle.isUnreachable;
        return handle.link;
      },
      execute: (request, controls) =>
        executeTool(tools.get(request.tool), request, controls, () => undefined),
      onWelcome: () => undefined,
      onFailure: (_, refusal) => refusal && handle.refusals.push(refusal),
    });
    await time.advance(20);
    const kill = () => {
      life.die();
      handle.link.cut();
      handle.standInLink?.cut();
    };
    return Object.assign(handle, { close: () => replica.close(), kill });
  }

  const faultsOf = (node) => nodes.get(node).tools.faults;
  return {
    engine,
    time,
    connect,
    open,
    restartRelay,
    faultsOf,
    tools: () => nodes.get(OWNER).tools,
  };
}
