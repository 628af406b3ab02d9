/** The real run engine on virtual time, with skills and tools that the test implements. */
import { ApplicationFaults, LocalCalls, ToolRegistry, verifierActor } from '../../actors/index.ts';
import {
  SimulatedLife,
  seededRandom,
  simulatedState,
  simulatedTime,
} from '../../chaos/environment/index.ts';
import { VirtualActors } from '../../cluster/index.ts';
import { MAIN_THREAD, NO_USAGE, RateWindows, success, valueIn } from '../../contracts/index.ts';
import { VM_SANDBOX } from '../../entry/test-kit/workflows/vm-sandbox.ts';
import { ActorSystem, defineActor } from '../../kernel/index.ts';
import {
  CallLimiter,
  deliverFromActor,
  FlowControl,
  NodeRuns,
  PermitCounters,
  RunController,
  RunGate,
  RunIndex,
} from '../../runs/index.ts';
import { NodeActors } from '../../runtime/services/durable-actors.ts';
import { Contents, memoryJournal, memoryKeyValue } from '../../store/index.ts';
import { NODE, recordingLog } from './systems.ts';
import { runOn } from './virtual-run.ts';

const TAPE = { seed: '', startWallMs: 0, effects: [] };
const EXECUTION = { usage: NO_USAGE, tape: TAPE, limitTouched: false, thread: 't1' };

const poolActor = defineActor({
  kind: 'skills',
  initial: (skills) => skills,
  receive: {
    invoke: (skills, { skill, input, attempt, outputTo: { run, ...place } = {} }, ctx) => {
      const tell = (type, message) => ctx.system.tell(run, type, { ...place, ...message });
      const answer = Promise.resolve(skills[skill.manifest.name](input, attempt, tell));
      return ctx.replyLater(answer.then((result) => ({ ...EXECUTION, result })));
    },
    giveUp: () => undefined,
  },
});

const approvalsActor = defineActor({
  kind: 'approvals',
  initial: (show) => ({ show }),
  receive: { show: ({ show }) => show(), take: () => undefined },
});

/** Virtual time that lets long chains of promises settle before it advances, so that timings are exact. */
function patientTime() {
  const time = simulatedTime();
  let rounds = 0;
  const spin = () => --rounds > 0 && time.timers.immediate(spin);
  const patiently = (act) => (argument) => {
    if (rounds === 0) time.timers.immediate(spin);
    rounds = 40;
    return act(argument);
  };
  const timers = {
    after: (delayMs, fire) => time.timers.after(delayMs, patiently(fire)),
    immediate: (fire) => time.timers.immediate(patiently(fire)),
  };
  return { ...time, timers, advance: patiently(time.advance), settle: patiently(time.settle) };
}

/**
 * `skills` return a `Result`. `packages` are workflows by name. `tenants` has the form of tenants.yaml.
 * `beforeActivation` can delay workflow code. `actors` are durable actors. `onWrite` is called after each
 * write to the journal and each turn of an actor, and may restart the engine. `connect` returns the
 * `ConnectedTools` of each incarnation.
 */
export function simulatedEngine({
  skills = {},
  tools = {},
  toolConcurrency = undefined,
  packages = {},
  tenants = {},
  actors = [],
  onWrite = undefined,
  beforeActivation = () => undefined,
  showApproval = undefined,
  heapBytes = 2 ** 32,
  waitingCalls = undefined,
  connect = undefined,
} = {}) {
  const time = patientTime();
  const journal = memoryJournal(time);
  const index = new RunIndex(journal, time.timers);
  const values = memoryKeyValue(time.clock);
  const windows = new RateWindows(time.clock);
  const queuedMs: number[] = [];
  const find = (name: string) => {
    const manifest = { name, version: '1.0.0', input: true, effects: 'none' };
    return success(packages[name] ?? { manifest, source: name, contentHash: name });
  };
  const open = (program) => {
    const { activate, close } = VM_SANDBOX.open(program);
    const delayed = async (activation) => {
      await beforeActivation(activation);
      return activate(activation);
    };
    return { activate: delayed, close };
  };
  const server = simulatedState(time, seededRandom('gates'));
  let incarnations = 0;

  function boot() {
    const life = new SimulatedLife();
    const { clock } = time;
    const timers = {
      after: (delayMs, fire) => time.timers.after(delayMs, () => life.act(fire)),
      immediate: (fire) => time.timers.immediate(() => life.act(fire)),
    };
    const ports = { clock, timers, random: seededRandom(`engine ${++incarnations}`) };
    const system = new ActorSystem({
      node: NODE,
      thread: MAIN_THREAD,
      epoch: incarnations,
      ports,
      log: recordingLog().log,
    });
    const faults = new ApplicationFaults(system);
    const pool = system.spawn(poolActor, skills);
    const gate = new RunGate({ node: NODE, clock, timers, onWork: () => undefined });
    const toolSet = Object.entries(tools).map(([name, run]) => [
      name,
      typeof run === 'function' ? { run, effects: 'idempotent' } : run,
    ]);
    const virtual = VirtualActors.open({
      system,
      ports,
      log: system.log,
      candidates: () => [{ node: NODE, labels: {}, weight: 1 }],
      openState: async () => success(server.join(NODE, life)),
      openLogs: async () => success(server.joinLogs(NODE, life)),
      partitions: 1,
      onTurn: () => life.isAlive && onWrite?.(),
      sendToRuns: (message) =>
        deliverFromActor(message, {
          system,
          workflows,
          registry: { find },
          terms,
          stopping: new AbortController().signal,
          onRefused: ({ error }) => system.log.error(error.message),
        }),
      terms: { isStateForgetful: false },
    });
    const terms = () => ({ grants: {}, ceilings: [] });
    const durable = new NodeActors({
      system,
      pool,
      terms,
      registry: { find },
      virtual: valueIn(virtual),
      log: system.log,
      faults,
    });
    for (const actor of actors) void durable.register(actor).then(valueIn);
    const flow = new FlowControl({
      acceptance: () => runs.acceptance,
      ports,
      virtual: () => valueIn(virtual),
      control: () => engine.control,
      search: (filter) => index.search(filter),
      index,
    });
    const limiter = new CallLimiter({
      system,
      values,
      report: new PermitCounters(() => valueIn(virtual)).report,
      wake: async (runId) => {
        runs.resume([runId]);
        return ['waiting', 'running'].includes((await index.find(runId)).value.state);
      },
      announce: () => undefined,
      stopping: new AbortController().signal,
    });
    const workflows = {
      limiter,
      flow,
      values,
      connected: connect?.({ time, system, life, index, limiter, faults, runs: () => runs }),
      sandbox: { open },
      deliveries: () => control,
      tools: new ToolRegistry(new Map(toolSet)),
      toolConcurrency,
      calls: new LocalCalls({
        system,
        policy: 'grants',
        faults,
        askActor: (message, _trace, _version, run) => durable.askAs({ isStep: true, run }, message),
      }),
    };
    const contents = new Contents(journal, clock);
    const append = async (...args) => {
      const appended = life.isAlive && (await journal.append(...args));
      if (life.isAlive) onWrite();
      return life.isAlive ? appended : new Promise(() => undefined);
    };
    const shared = {
      system,
      journal: onWrite ? { ...journal, append } : journal,
      index,
      workflows,
      contents,
      registry: { find },
    };
    const runs = new NodeRuns({
      ...shared,
      gate,
      pool,
      verifier: system.spawn(verifierActor, { pool }),
      approvals: showApproval && system.spawn(approvalsActor, showApproval),
      heapBytes,
      waitingCalls,
      counter: {
        event: () => undefined,
        outcome: () => undefined,
        queued: (ms) => queuedMs.push(ms),
      },
      quotas: {
        of: (tenant) => tenants[tenant] ?? {},
        acquire: async (tenant) => windows.tryAcquire(tenant, tenants[tenant].runsPerSecond),
        search: (filter) => index.search(filter),
      },
    });
    const control = new RunController({
      ...shared,
      runs,
      durability: 'memory',
      accounts: { wrongStepsOf: async () => success([]) },
    });
    return { life, system, flow, limiter, contents, gate, runs, control, actors: durable, faults };
  }

  const engine = {
    ...boot(),
    time,
    journal,
    index,
    values,
    queuedMs,
    server,
    /** Returns the value of a `Result`, and lets the time pass that it needs. */
    must: async (result) => valueIn(await runOn(time, result)),
    list: (filter = {}) => engine.must(index.search({ limit: 1_000, ...filter })),
    outcomeOf: ({ runId }) => engine.must(engine.runs.related.outcomeOf(runId)),
    /** Starts a workflow or skill by name, or a plan. */
    start(what: string | object, more: object = {}) {
      const target =
        typeof what === 'string' ? { kind: 'skill', skill: what } : { kind: 'plan', plan: what };
      const runId = engine.runs.newRunId();
      const events = [];
      const outcome = engine.runs.execute({ target, runId, ...more }, (event) =>
        events.push(event),
      );
      return { runId, events, outcome };
    },
    /** Loses everything but the journal, and resumes as a starting node does. */
    async restart() {
      engine.life.die();
      Object.assign(engine, boot());
      engine.runs.resume(await engine.must(index.unfinished()));
      await runOn(time, engine.runs.wakeDue());
      void engine.flow.hostIfNeeded();
    },
  };
  return engine;
}
