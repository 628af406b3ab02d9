/** The names of the kernel's options, used to reject unknown ones. */
import { knownOptions, type TraceContext } from '../contracts/index.ts';
import type { AnyDefinition, MailboxOptions, Signals } from './actor.ts';
import type { AskOptions, SpawnOnOptions, SpawnOptions } from './actor-context.ts';
import type { SystemOptions } from './actor-system.ts';

export const SYSTEM_OPTIONS = knownOptions<SystemOptions>({
  node: true,
  ports: true,
  log: true,
  thread: true,
  epoch: true,
});

export const DEFINITION_OPTIONS = knownOptions<AnyDefinition>({
  kind: true,
  initial: true,
  receive: true,
  behaviours: true,
  signals: knownOptions<Signals<unknown>>({
    terminated: true,
    childFailed: true,
    childStopped: true,
    restarting: true,
    stopped: true,
    passivated: true,
  }),
  refuseRemote: true,
  errorForAsker: true,
  mailbox: knownOptions<MailboxOptions>({ capacity: true, overflow: true }),
  passivateAfterIdleMs: true,
});

/** Finds an unknown option of an ask from outside an actor. */
export const ASK_OPTIONS = knownOptions<AskOptions & { readonly trace?: TraceContext }>({
  timeoutMs: true,
  trace: true,
});
export const ACTOR_ASK_OPTIONS = knownOptions<AskOptions>({ timeoutMs: true });
export const SPAWN_OPTIONS = knownOptions<SpawnOptions>({ name: true });
export const SPAWN_ON_OPTIONS = knownOptions<SpawnOnOptions>({ name: true, thread: true });
