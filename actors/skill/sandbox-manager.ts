/**
 * The sandbox manager of one thread. It starts the sandbox so that hosts are warm before the first
 * call, reports the isolation level, and enforces the kill switch on its thread. The node sends it
 * halt orders, but it also polls the halt folder, because the thread keeps serving host calls even
 * if the node's main thread hangs.
 */
import { type Result, reasonOf, type StartCounts } from '../../contracts/index.ts';
import { type ProfileKind, threadCpuMs, writeProfile } from '../../host/index.ts';
import {
  type ActorContext,
  type BusyActor,
  busyActors,
  defineActor,
  keptAcrossRestarts,
} from '../../kernel/index.ts';
import {
  activeOrders,
  type HaltCheck,
  HaltFolder,
  type HaltOrder,
  type HaltRecord,
  type HaltRecords,
  type HostAtWork,
  haltedError,
  NOTHING_STOPPED,
  orderCovering,
  type Sandbox,
  type SandboxLevel,
  type SandboxSettings,
  type Stopped,
  withRecord,
} from '../../sandbox/index.ts';
import { sandboxOf } from './skill-actor.ts';

export interface SandboxStatus {
  readonly thread: string;
  readonly level: SandboxLevel;
  readonly living: number;
  readonly warm: number;
  /** The starts and crashes of the thread's hosts. Nodes of earlier releases do not report them. */
  readonly starts?: StartCounts | undefined;
}

/** What a thread is doing now, and the CPU time that it has used since it started. */
export interface ThreadActivity {
  readonly thread: string;
  readonly cpuMs: number;
  readonly calls: readonly HostAtWork[];
  readonly actors: readonly BusyActor[];
}

/** A request to profile a thread and write the result to `file`. */
export type ProfileRequest = ProfileKind & { readonly file: string };

/** The maximum number of busy actors reported for one thread. */
export const BUSY_ACTORS_MAX = 20;

export interface SandboxKeeperArgs {
  readonly warmHosts: number;
  readonly sandbox?: SandboxSettings;
  /**
   * The directory in which the node stores halt orders. Without it, orders arrive by message only.
   */
  readonly dataDir?: string;
}

/**
 * The halt state that the node sends to a thread: all stored records, and transient orders that
 * apply until the next update.
 */
export interface ThreadOrders {
  readonly records: readonly HaltRecord[];
  readonly passing: readonly HaltOrder[];
}

interface ManagerState {
  readonly started: Result<Sandbox>;
  readonly folder: HaltFolder | undefined;
  readonly node: string;
  records: HaltRecords;
  passing: readonly HaltOrder[];
  damage: readonly HaltOrder[];
}

/**
 * The polling interval for the halt folder, and so the longest delay for an order that is not
 * announced by message.
 */
const POLL_MS = 250;

/** Manages the sandbox hosts of one thread. */
export const sandboxKeeper = defineActor({
  kind: 'sandbox-keeper',
  initial: async (
    { warmHosts, sandbox, dataDir }: SandboxKeeperArgs,
    ctx: ActorContext,
  ): Promise<ManagerState> => {
    const folder = dataDir === undefined ? undefined : new HaltFolder(dataDir);
    const started = await sandboxOf(ctx.system, warmHosts, sandbox);
    // Some halt orders arrive by message only. A restart that forgot them would lift them on this thread.
    const state = keptAcrossRestarts<ManagerState>(ctx, () => ({
      started,
      folder,
      node: ctx.system.node,
      records: new Map(),
      passing: [],
      damage: [],
    }));
    look(state);
    if (folder) ctx.every('look', POLL_MS, 'look');
    return state;
  },
  receive: {
    status: ({ started }, _none: void, ctx): Result<SandboxStatus> => {
      if (!started.ok) return started;
      const { level, hostCounts, startCounts } = started.value;
      const starts = startCounts?.();
      return { ok: true, value: { thread: ctx.self.thread, level, ...hostCounts(), starts } };
    },
    /** Replies with the reason why no host can start, if that is so. */
    probe: ({ started }, _none: void, ctx) =>
      started.ok ? ctx.replyLater(started.value.probe()) : started.error,
    /** Replies with null once the profile is written, or with the reason why it could not be. */
    profile: (_state, { file, ...request }: ProfileRequest, ctx) => {
      const written = writeProfile(request, file, ctx.system.timers);
      return ctx.replyLater(written.then(() => null, reasonOf));
    },
    activity: ({ started }, _none: void, ctx): ThreadActivity => ({
      thread: ctx.self.thread,
      cpuMs: threadCpuMs(),
      calls: started.ok ? started.value.atWork() : [],
      actors: busyActors(ctx.system, BUSY_ACTORS_MAX),
    }),
    /**
     * Stops whatever the orders cover. Replies with what was stopped on this thread, after its
     * processes have exited.
     */
    halt: (state, { records, passing }: ThreadOrders, ctx) => {
      for (const record of records) state.records = withRecord(state.records, record);
      state.passing = passing;
      return ctx.replyLater(enforceOrders(state));
    },
    giveUp: ({ started }, run: string) => {
      if (started.ok) started.value.giveUp(run);
    },
    look: (state) => look(state),
    ping: () => null,
  },
});
export default sandboxKeeper;

function look(state: ManagerState): void {
  const content = state.folder?.changed();
  if (!content) return;
  const before = state.records;
  for (const record of content.records) state.records = withRecord(state.records, record);
  const hasChanged = state.records !== before || content.damage.length !== state.damage.length;
  state.damage = content.damage;
  if (hasChanged) void enforceOrders(state);
}

async function enforceOrders(state: ManagerState): Promise<Stopped> {
  const active = [...state.passing, ...state.damage, ...activeOrders(state.records)];
  const judge: HaltCheck = (subject) => {
    const order = orderCovering(active, subject, state.node);
    return order && haltedError(order);
  };
  if (!state.started.ok) return NOTHING_STOPPED;
  return { ...NOTHING_STOPPED, ...(await state.started.value.halt(judge)) };
}
