/**
 * Hosts the actor that a skill package exports as a virtual actor. Its actor type is the skill's
 * name, and its key starts with the tenant. The node stores its state and reminders under a fencing
 * token, and moves it between nodes. Its code runs in the sandbox, once per turn, and only what it
 * returns outlives the turn.
 */

import {
  defineVirtualActor,
  type FiredReminder,
  type VirtualActorDefinition,
  type VirtualContext,
} from '../../cluster/index.ts';
import {
  type Json,
  type Result,
  SkeinException,
  success,
  type TenantId,
  type TurnCause,
  type TurnOutput,
} from '../../contracts/index.ts';
import { type ModuleState, runTurn, type TurnDependencies } from './module-turn.ts';

/** The envelope of every message to such an actor. The skill's own message type is inside. */
export interface ModuleMessage {
  readonly type: string;
  readonly payload: Json;
}

type ModuleHandlers = {
  readonly message: (
    state: ModuleState,
    message: ModuleMessage,
    ctx: VirtualContext,
  ) => Promise<Result<Json>>;
};
/** The virtual actor type for a package's actor. */
export type ModuleKind = VirtualActorDefinition<ModuleState, ModuleHandlers>;

/**
 * Prefixes a key with its tenant. Tenant names contain no `/`, so one tenant's keys cannot collide
 * with another's.
 */
export const moduleKey = (tenant: TenantId, key: string): string => `${tenant}/${key}`;

const partsOf = (moduleKey: string): { readonly tenant: TenantId; readonly key: string } => {
  const at = moduleKey.indexOf('/');
  return { tenant: moduleKey.slice(0, at) as TenantId, key: moduleKey.slice(at + 1) };
};

const RANDOM_BYTES = 16;

/** Defines the virtual actor type for a package that exports an actor. */
export function moduleKind(
  skill: string,
  passivateAfterIdleMs: number | undefined,
  deps: TurnDependencies,
): ModuleKind {
  const turn = async (
    state: ModuleState,
    cause: TurnCause,
    task: string,
    ctx: VirtualContext,
  ): Promise<Result<Json>> => {
    const { address, trace } = ctx;
    const ended = await runTurn(
      { skill, ...partsOf(ctx.key), address, cause, task, trace },
      state,
      deps,
    );
    if (!ended.ok) return ended;
    apply(ended.value, ctx);
    state.data = ended.value.state as Json;
    state.version = ended.value.version;
    return success(ended.value.reply);
  };
  return defineVirtualActor<ModuleState, ModuleHandlers>({
    kind: skill,
    initial: () => ({ data: null, version: null }),
    receive: {
      message: (state, { type, payload }, ctx) => {
        const cause = { kind: 'message', type, payload: payload ?? null } as const;
        return turn(state, cause, `${ctx.address}#${randomName(ctx)}`, ctx);
      },
    },
    otherReminder: async (state: ModuleState, fired: FiredReminder, ctx: VirtualContext) => {
      const { name, sequence, dueAtMs } = fired;
      const payload = (fired.payload ?? null) as Json;
      const cause = { kind: 'reminder', name, sequence, dueAtMs, payload } as const;
      const ended = await turn(state, cause, `${ctx.address}@${name}/${sequence}`, ctx);
      // Throwing makes the reminder fire again.
      if (!ended.ok) throw new SkeinException(ended.error);
    },
    passivateAfterIdleMs,
  });
}

/**
 * Applies a turn's reminders and lifecycle requests.
 * @throws A `SkeinException` with ARGUMENT_INVALID or OVERLOADED, which rolls back the turn.
 */
function apply({ reminders, passivate, erase }: TurnOutput, ctx: VirtualContext): void {
  for (const wanted of reminders) {
    if ('cancel' in wanted) ctx.cancelReminder(wanted.name);
    else if ('afterMs' in wanted) {
      ctx.remind(wanted.name, { afterMs: wanted.afterMs }, wanted.payload);
    } else ctx.remind(wanted.name, { everyMs: wanted.everyMs }, wanted.payload);
  }
  if (passivate) ctx.passivate();
  if (erase) ctx.erase();
}

const randomName = ({ random }: VirtualContext): string =>
  Buffer.from(random.bytes(RANDOM_BYTES)).toString('hex');
