import {
  invariant,
  LIMITS,
  type Processes,
  type Result,
  type SkillPackage,
  success,
} from '../../contracts/index.ts';
import { DEFAULT_RESOURCES } from '../../contracts/schemas.ts';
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
  /** The host also executes other packages of the deployment of `skill`. */
  readonly isShared?: boolean;
  readonly warmHosts: number;
  /** What the thread's warm hosts execute from now on. */
  readonly warmUp?: WarmUp;
  readonly sandbox?: SandboxSettings;
}

interface SkillState extends SkillActorArgs {
  readonly calls: Promise<Result<RunQueue>>;
  /** The package of each compartment of a shared host. */
  readonly packages: Map<number, SkillPackage>;
}

/** A package is large, so only the first calls of a compartment have it. */
type SlotRequest = ExecutionRequest & { readonly skill?: SkillPackage };

const SHARED_RESOURCES = { ...DEFAULT_RESOURCES, memoryMiB: LIMITS.workflowMemoryMiB };

/** Runs the calls of one skill or deployment for one tenant in a dedicated sandbox host. */
export const skillActor = defineActor({
  kind: 'skill',
  initial: (args: SkillActorArgs, ctx): SkillState => ({
    ...args,
    calls: callsOf(args, ctx.system),
    packages: new Map(),
  }),
  receive: {
    /** Replies with the execution, and with the memory of the actor's hosts after it. */
    invoke: (state, { skill, ...request }: SlotRequest, ctx) => {
      const services = servicesOf(state, request, skill);
      const executed = executeCall(services, request, runnerOf(state, request), ctx);
      return ctx.replyLater(
        executed.then(async (execution) => {
          const calls = await withCalls(state, (queue) => queue);
          return {
            execution,
            hostBytes: calls?.memoryBytes,
            hasOutgrownHost: calls?.hasOutgrownHost,
          };
        }),
      );
    },
    /** Starts the sandbox host ahead of the first call, or after `release`. */
    open: (state, _none: undefined, ctx) =>
      ctx.replyLater(withCalls(state, (calls) => calls.open())),
    /** Replies with the memory that the actor's hosts use now. */
    memory: (state, _none: undefined, ctx) =>
      ctx.replyLater(withCalls(state, (calls) => calls.measureMemory())),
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

async function callsOf(args: SkillActorArgs, system: ActorSystem): Promise<Result<RunQueue>> {
  const {
    skill: { manifest },
    tenant,
    warmHosts,
    warmUp,
    isCompact,
    isShared,
    sandbox: settings,
  } = args;
  const sandbox = await sandboxOf(system, warmHosts, settings);
  if (!sandbox.ok) return sandbox;
  if (isShared) return success(sandbox.value.queue(tenant, SHARED_RESOURCES, 'shared'));
  const tier = tierOf(manifest, settings, isCompact);
  if (warmUp) sandbox.value.warmWith(warmUp, tier);
  return success(sandbox.value.queue(tenant, resourcesOf(manifest), tier));
}

/** Returns the services of a call, with the package of its compartment. */
function servicesOf(
  state: SkillState,
  { compartments }: ExecutionRequest,
  sent: SkillPackage | undefined,
): CallServices {
  if (!compartments) return state;
  const { packages } = state;
  const [own = 0] = compartments;
  for (const id of packages.keys()) if (!compartments.includes(id)) packages.delete(id);
  const skill = packages.get(own) ?? sent;
  invariant(skill !== undefined, 'the first call of a compartment has its package');
  packages.set(own, skill);
  return { ...state, skill };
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
