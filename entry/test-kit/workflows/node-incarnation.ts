/** Assembles the real run engine with only the parts of a node that workflows need. */

import {
  announce,
  type Execution,
  type Invocation,
  type LocalCallsParts,
  ToolRegistry,
  type ToolSet,
  type WorkflowSandbox,
} from '../../../actors/index.ts';
import {
  type Journal,
  type KeyValue,
  type Log,
  MAIN_THREAD,
  type NodeId,
  type Ports,
  success,
} from '../../../contracts/index.ts';
import { ActorSystem, defineActor } from '../../../kernel/index.ts';
import {
  CallLimiter,
  type CallLimiterParts,
  NodeRuns,
  RunController,
  type RunEvents,
  type RunIndex,
} from '../../../runs/index.ts';
import type { SkillRegistry } from '../../../skills/index.ts';
import { Contents } from '../../../store/index.ts';
import { ExplainedCalls } from './explained-calls.ts';

/** Everything outside the engine that a workflow's calls reach. */
export interface Surroundings {
  readonly tools: ToolSet;
  readonly registry: Pick<SkillRegistry, 'find' | 'read'>;
  /** Executes a call of a skill, or a host call of the workflow. */
  readonly invoke: (invocation: Invocation) => Promise<Execution>;
  readonly askActor: LocalCallsParts['askActor'];
}

export interface IncarnationParts {
  readonly surroundings: Surroundings;
  readonly sandbox: WorkflowSandbox;
  readonly journal: Journal;
  readonly values: KeyValue;
  readonly counters: CallLimiterParts['report'];
  readonly events: RunEvents;
  readonly index: RunIndex;
  readonly ports: Ports;
  readonly log: Log;
}

export interface Engine {
  readonly runs: NodeRuns;
  readonly control: RunController;
}

const UNLIMITED = {
  admit: () => undefined,
  enter: () => undefined,
  releaseRequest: () => undefined,
  leave: () => undefined,
};

const poolActor = defineActor({
  kind: 'skills',
  initial: (invoke: Surroundings['invoke']) => ({ invoke }),
  receive: {
    invoke: ({ invoke }, invocation: Invocation, ctx) => {
      const announced = announce(invocation.reach, ctx.system);
      // An announcement fails only if its run has ended, and then nothing waits for the reply.
      const execution = announced.then(({ ok }) => (ok ? invoke(invocation) : undefined));
      return ctx.replyLater(execution);
    },
    giveUp: () => undefined,
  },
});

export function startEngine(parts: IncarnationParts): Engine {
  const { surroundings, sandbox, journal, index, ports, log } = parts;
  const system = new ActorSystem({ node: 'n-test' as NodeId, thread: MAIN_THREAD, ports, log });
  const pool = system.spawn(poolActor, surroundings.invoke);
  const limiter: CallLimiter = new CallLimiter({
    system,
    values: parts.values,
    report: parts.counters,
    wake: async (runId) => {
      runs.resume([runId]);
      const found = await index.find(runId);
      return found.ok && (found.value?.state === 'waiting' || found.value?.state === 'running');
    },
    announce: () => undefined,
    stopping: new AbortController().signal,
  });
  const workflows = {
    limiter,
    values: parts.values,
    sandbox,
    tools: new ToolRegistry(surroundings.tools),
    calls: new ExplainedCalls({ system, policy: 'grants', askActor: surroundings.askActor }),
    deliveries: (): RunController => control,
    events: parts.events,
    publicUrl: () => 'https://skein.test',
    // Hourly checks would make a child that waits for months slow to test.
    childCheckMsMax: Number.POSITIVE_INFINITY,
  };
  const shared = {
    system,
    journal,
    index,
    workflows,
    contents: new Contents(journal, system.clock),
    registry: surroundings.registry as SkillRegistry,
    policy: undefined,
  };
  const runs = new NodeRuns({ ...shared, gate: UNLIMITED, pool, verifier: pool });
  const accounts = { wrongStepsOf: async () => success([]) };
  const control = new RunController({ ...shared, runs, accounts, durability: 'memory' });
  return { runs, control };
}
