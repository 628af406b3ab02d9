import { type Processes, type Result, success } from '../../contracts/index.ts';
import { breakableProcesses, realProcesses } from '../../host/index.ts';
import { type ActorSystem, defineActor } from '../../kernel/index.ts';
import {
  type RunQueue,
  type Sandbox,
  type SandboxSettings,
  startSandbox,
  tierOf,
  type WarmUp,
} from '../../sandbox/index.ts';
import type { ExecutionRequest } from '../execution.ts';
import { resourcesOf } from '../resource-contract.ts';
import { type CallServices, executeCall, type Runner } from './execute-call.ts';

export interface SkillActorArgs extends CallServices {
  readonly isCompact?: boolean;
  readonly warmHosts: number;
  /** What the thread's warm hosts execute from now on. */
  readonly warmUp?: WarmUp;
  readonly sandbox?: SandboxSettings;
}

interface SkillState extends SkillActorArgs {
  readonly calls: Promise<Result<RunQueue>>;
}

/** Runs the calls of one skill for one tenant in a dedicated sandbox host. */
export const skillActor = defineActor({
  kind: 'skill',
  initial: (args: SkillActorArgs, ctx): SkillState => ({
    ...args,
    calls: callsOf(args, ctx.system),
  }),
  receive: {
    /** Replies with the execution, and with the memory of the actor's hosts after it. */
    invoke: (state, request: ExecutionRequest, ctx) =>
      ctx.replyLater(
        executeCall(state, request, runnerOf(state, request), ctx).then(async (execution) => ({
          execution,
          hostBytes: await withCalls(state, (calls) => calls.memoryBytes),
        })),
      ),
    /** Starts the sandbox host ahead of the first call, or after `release`. */
    open: (state, _none: undefined, ctx) =>
      ctx.replyLater(withCalls(state, (calls) => calls.open())),
    /** Replies when another call could start immediately, that is, when no call is computing. */
    room: (state, _none: undefined, ctx) =>
      ctx.replyLater(withCalls(state, (calls) => calls.room())),
    /** Ends the host once no call is computing. Replies whether the waiting calls allowed that. */
    release: (state, _none: undefined, ctx) =>
      ctx.replyLater(withCalls(state, (calls) => calls.release())),
    /** Replies when a call can continue after `release`. */
    needsHost: (state, _none: undefined, ctx) =>
      ctx.replyLater(withCalls(state, (calls) => calls.needsHost())),
  },
  signals: {
    restarting: (state) => close(state),
    stopped: (state) => close(state),
  },
});
export default skillActor;

/** The real process implementation, subject to the faults injected into this process. */
const PROCESSES = breakableProcesses(realProcesses);

/**
 * Returns the interface through which this thread spawns sandbox hosts. The first caller's
 * `processes` wins.
 */
export const processesOf = (system: ActorSystem, processes = PROCESSES): Processes =>
  system.extension('processes', () => ({ value: processes, close: async () => undefined }));

/** Returns this thread's sandbox, and starts it on first use. */
export function sandboxOf(
  system: ActorSystem,
  warmHosts: number,
  settings: SandboxSettings = {},
): Promise<Result<Sandbox>> {
  const processes = processesOf(system);
  return system.extension('sandbox', () => {
    const { level = 'best' } = settings;
    const started = startSandbox({
      ports: system,
      processes,
      warmHosts,
      // The node's scheduler bounds the hosts.
      hosts: Infinity,
      level,
    });
    const close = async () => {
      const sandbox = await started;
      if (sandbox.ok) await sandbox.value.close();
    };
    return { value: started, close };
  });
}

async function callsOf(
  { skill: { manifest }, tenant, warmHosts, warmUp, isCompact, sandbox: settings }: SkillActorArgs,
  system: ActorSystem,
): Promise<Result<RunQueue>> {
  const sandbox = await sandboxOf(system, warmHosts, settings);
  if (!sandbox.ok) return sandbox;
  const tier = tierOf(manifest, settings, isCompact);
  if (warmUp) sandbox.value.warmWith(warmUp, tier);
  return success(sandbox.value.queue(tenant, resourcesOf(manifest), tier));
}

/** Resolves to undefined if the thread has no sandbox. */
async function withCalls<T>(
  state: SkillState,
  use: (calls: RunQueue) => T | Promise<T>,
): Promise<T | undefined> {
  const calls = await state.calls;
  return calls.ok ? use(calls.value) : undefined;
}

const close = (state: SkillState | undefined): void =>
  void (state && withCalls(state, (calls) => calls.close()));

async function runnerOf(
  state: SkillState,
  { isOffered }: ExecutionRequest,
): Promise<Result<Runner>> {
  const calls = await state.calls;
  if (!calls.ok) return calls;
  calls.value.expectCall();
  return success((run) => (isOffered ? calls.value.offer(run) : calls.value.run(run)));
}
