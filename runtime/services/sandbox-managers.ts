/** Starts and calls the sandbox managers, one per worker thread. */

import {
  type ProfileRequest,
  SANDBOX_KEEPER,
  type SandboxKeeperArgs,
  type SandboxStatus,
  type ThreadActivity,
  type ThreadOrders,
} from '../../actors/index.ts';
import { LIMITS, type Result, type SkeinError, type ThreadName } from '../../contracts/index.ts';
import type { ActorRef, ActorSystem, AskResult } from '../../kernel/index.ts';
import type { Stopped } from '../../sandbox/index.ts';
import type { NodeTree } from '../../supervisor/index.ts';

/** `skein top` samples once a second. */
const ACTIVITY_MS = 1_000;
/** This is longer than a host may take to start. */
const PROBE_MS = 90_000;
/** The time allowed for writing a profile. */
const PROFILE_MS = 120_000;

/**
 * Starts a manager on each thread and returns their supervisor, by which the other functions find
 * them.
 */
export function startSandboxManagers(
  tree: NodeTree,
  threads: readonly ThreadName[],
  args: SandboxKeeperArgs,
): ActorRef {
  for (const thread of threads)
    tree.startOn('sandboxes', 'sandbox', { module: SANDBOX_KEEPER, thread, args });
  return tree.branch('sandboxes');
}

export async function sandboxStatusOf(
  system: ActorSystem,
  managers: ActorRef,
  thread: string,
  timeoutMs: number = LIMITS.threadStartMs,
): Promise<Result<SandboxStatus>> {
  const ref = managerRef(system, managers, thread);
  if (!ref.ok) return ref;
  const answer = await system.ask(ref.value, 'status', undefined, { timeoutMs });
  return answer.kind === 'answered'
    ? (answer.value as Result<SandboxStatus>)
    : { ok: false, error: answer.error };
}

/** Returns why a thread cannot start a sandbox host, if one cannot. A thread that is down has its own supervisor. */
export async function probeSandboxes(
  system: ActorSystem,
  managers: ActorRef,
  threads: readonly string[],
): Promise<SkeinError | undefined> {
  for (const thread of threads) {
    const ref = managerRef(system, managers, thread);
    const answer =
      ref.ok && (await system.ask(ref.value, 'probe', undefined, { timeoutMs: PROBE_MS }));
    if (answer && answer.kind === 'answered' && answer.value) return answer.value as SkeinError;
  }
  return undefined;
}

/** Returns undefined when the thread does not answer. */
export async function threadActivityOf(
  system: ActorSystem,
  managers: ActorRef,
  thread: string,
): Promise<ThreadActivity | undefined> {
  const ref = managerRef(system, managers, thread);
  const answer =
    ref.ok && (await system.ask(ref.value, 'activity', undefined, { timeoutMs: ACTIVITY_MS }));
  return answer && answer.kind === 'answered' ? (answer.value as ThreadActivity) : undefined;
}

/** Returns null when the profile was written, and otherwise the reason. */
export async function writeThreadProfile(
  system: ActorSystem,
  managers: ActorRef,
  { thread, request }: { readonly thread: string; readonly request: ProfileRequest },
): Promise<string | null> {
  const ref = managerRef(system, managers, thread);
  if (!ref.ok) return ref.error.message;
  const timeoutMs = PROFILE_MS + (request.kind === 'cpu' ? request.forMs : 0);
  const answer = await system.ask(ref.value, 'profile', request, { timeoutMs });
  return answer.kind === 'answered' ? (answer.value as string | null) : answer.error.message;
}

/** Sends the active halt orders to a thread and returns what it has stopped. */
export async function haltThread(
  system: ActorSystem,
  managers: ActorRef,
  thread: string,
  orders: ThreadOrders,
): Promise<AskResult<Stopped>> {
  const ref = managerRef(system, managers, thread);
  if (!ref.ok) return { kind: 'not-delivered', error: ref.error };
  return (await system.ask(ref.value, 'halt', orders, {
    timeoutMs: LIMITS.threadStartMs,
  })) as AskResult<Stopped>;
}

/** Tells every thread to abandon the calls of a finished run. */
export function abandonCalls(
  system: ActorSystem,
  managers: ActorRef,
  threads: readonly string[],
  run: string,
): void {
  for (const thread of threads) {
    const ref = managerRef(system, managers, thread);
    if (ref.ok) system.tell(ref.value, 'giveUp', run);
  }
}

const managerRef = (system: ActorSystem, managers: ActorRef, thread: string): Result<ActorRef> =>
  system.refAt(`${managers.address.replace(/\/main\//, `/${thread}/`)}/sandbox-${thread}`);
