/** Passes what a successful turn has asked for to the context of its virtual actor. */
import type { VirtualContext } from '../../cluster/index.ts';
import { type CallerContext, formatDeployment, type TenantId } from '../../contracts/index.ts';
import { type IsSharedKind, moduleKey, storedName } from './stored-address.ts';
import type { EndedTurn } from './turn-request.ts';

/** Returns whether a kind is a plain virtual actor type, which has neither tenants nor an envelope. */
export type IsPlainKind = (kind: string) => boolean;

/**
 * Applies a turn's output, apart from its state and its erasure.
 * @throws A `SkeinException` with ARGUMENT_INVALID or ACTOR_STORAGE_FULL, which rolls back the turn.
 */
export function applyOutput(
  output: EndedTurn,
  { tenant, context }: { readonly tenant: TenantId; readonly context: CallerContext | undefined },
  ctx: VirtualContext,
  isPlainKind: IsPlainKind,
  isSharedKind?: IsSharedKind,
): void {
  const { reminders, writes = [], events = [], messages = [], passivate } = output;
  const { deployment } = output.code;
  const sender = {
    ...(deployment && { caller: { kind: 'code', version: formatDeployment(deployment) } }),
    ...(context && { context }),
  };
  // Deletions come first, so that a turn can replace entries in a storage that is full.
  for (const { key, value } of writes) if (value === undefined) ctx.storage?.delete(key);
  for (const { key, value } of writes) if (value !== undefined) ctx.storage?.put(key, value);
  for (const { type, payload } of events) ctx.publish?.(type, payload);
  for (const { type, payload, ...receiver } of messages) {
    const { kind, key } = storedName({ ...receiver, tenant }, isSharedKind);
    if (isPlainKind(kind)) ctx.send?.({ kind, key }, type, payload ?? null);
    else ctx.send?.({ kind, key: moduleKey(tenant, key) }, 'message', { type, payload, ...sender });
  }
  for (const wanted of reminders) {
    if ('cancel' in wanted) ctx.cancelReminder(wanted.name);
    else {
      const time = 'afterMs' in wanted ? { afterMs: wanted.afterMs } : { everyMs: wanted.everyMs };
      ctx.remind(wanted.name, time, wanted.payload, wanted.isOptional === true);
    }
  }
  sendToConnections(output, ctx);
  if (passivate) ctx.passivate();
}

export function sendToConnections(
  { transient, closes }: EndedTurn,
  { connections }: VirtualContext,
): void {
  for (const event of transient ?? []) connections?.send(event);
  for (const close of closes ?? []) connections?.send(close);
}
