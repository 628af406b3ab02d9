/**
 * Hosts the actor that a skill package exports as a virtual actor. Its actor type is the skill's
 * name, and its key starts with the tenant. The node stores its state and reminders under a fencing
 * token, and moves it between nodes. Its code runs in the sandbox, once per turn, and only what it
 * returns is stored.
 */

import {
  defineVirtualActor,
  type FiredReminder,
  STATE_BYTES_MAX,
  type VirtualActorDefinition,
  type VirtualContext,
} from '../../cluster/index.ts';
import {
  type Json,
  LIMITS,
  type Result,
  SkeinException,
  success,
  type TenantId,
  type TurnCause,
  type TurnOutput,
} from '../../contracts/index.ts';
import { bounded, bytesOf, type Receipt, receiptFor, replyToRepeat } from './message-receipts.ts';
import { type ModuleState, runTurn, type TurnDependencies } from './module-turn.ts';

/** The envelope of every message to such an actor. The skill's own message type is inside. */
export interface ModuleMessage {
  readonly type: string;
  readonly payload: Json;
  readonly idempotencyKey?: string;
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
/** The only reminder of an erased actor, so the name cannot collide with one of the skill's. */
const EXPIRY = 'receipts-expire';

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
    receipt?: readonly [string, string],
  ): Promise<Result<Json>> => {
    const { address, trace, committed } = ctx;
    const ended = await runTurn(
      { skill, ...partsOf(ctx.key), address, cause, task, trace, committed },
      state,
      deps,
    );
    if (!ended.ok) return ended;
    const { reply, version, stateVersion } = ended.value;
    const receipts: readonly Receipt[] = [
      ...(receipt ? [[...receipt, reply ?? null] as Receipt] : []),
      ...(state.receipts ?? []),
    ];
    if (state.isErased) ctx.cancelReminder(EXPIRY);
    delete state.isErased;
    apply(ended.value, ctx);
    state.data = ended.value.state as Json;
    state.version = version;
    if (stateVersion === undefined) delete state.stateVersion;
    else state.stateVersion = stateVersion;
    if (ended.value.erase && receipts.length === 0) ctx.erase();
    else if (ended.value.erase) eraseAllButReceipts(state, ctx);
    if (receipts.length > 0) {
      const usedBytes = bytesOf([{ ...state, receipts: [] }, ctx.listReminders?.() ?? []]);
      state.receipts = bounded(receipts, STATE_BYTES_MAX - usedBytes);
    }
    return success(reply);
  };
  return defineVirtualActor<ModuleState, ModuleHandlers>({
    kind: skill,
    pipelined: true,
    initial: () => ({ data: null, version: null }),
    receive: {
      message: async (state, { type, payload = null, idempotencyKey: key }, ctx) => {
        const cause = { kind: 'message', type, payload } as const;
        if (key === undefined) return turn(state, cause, `${ctx.address}#${randomName(ctx)}`, ctx);
        const receipt = receiptFor(key, type, payload);
        // A turn that failed has no receipt and runs again, so its side effects keep their keys.
        const task = `${ctx.address}#${receipt.join('')}`;
        return (
          replyToRepeat(state.receipts ?? [], receipt, key) ??
          turn(state, cause, task, ctx, receipt)
        );
      },
    },
    otherReminder: async (state: ModuleState, fired: FiredReminder, ctx: VirtualContext) => {
      if (state.isErased) return ctx.erase();
      const { id, name, sequence, dueAtMs } = fired;
      const payload = (fired.payload ?? null) as Json;
      const cause = { kind: 'reminder', name, sequence, dueAtMs, payload } as const;
      const ended = await turn(state, cause, `${ctx.address}@${id}`, ctx);
      // Throwing makes the reminder fire again.
      if (!ended.ok) throw new SkeinException(ended.error);
    },
    passivateAfterIdleMs,
  });
}

/**
 * Applies a turn's reminders and its request to passivate.
 * @throws A `SkeinException` with ARGUMENT_INVALID or OVERLOADED, which rolls back the turn.
 */
function apply({ reminders, passivate }: TurnOutput, ctx: VirtualContext): void {
  for (const wanted of reminders) {
    if ('cancel' in wanted) ctx.cancelReminder(wanted.name);
    else if ('afterMs' in wanted) {
      ctx.remind(wanted.name, { afterMs: wanted.afterMs }, wanted.payload);
    } else ctx.remind(wanted.name, { everyMs: wanted.everyMs }, wanted.payload);
  }
  if (passivate) ctx.passivate();
}

/** Deleting the record would let a retry of an earlier message be processed a second time. */
function eraseAllButReceipts(state: ModuleState, ctx: VirtualContext): void {
  state.data = null;
  state.version = null;
  delete state.stateVersion;
  state.isErased = true;
  for (const { name } of ctx.listReminders?.() ?? []) ctx.cancelReminder(name);
  ctx.remind(EXPIRY, { afterMs: LIMITS.erasedReceiptsMs });
  ctx.passivate();
}

const randomName = ({ random }: VirtualContext): string =>
  Buffer.from(random.bytes(RANDOM_BYTES)).toString('hex');
