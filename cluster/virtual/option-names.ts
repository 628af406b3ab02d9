/** The names of the options of virtual actors, by which an unknown one is refused. */
import { knownOptions } from '../../contracts/index.ts';
import type {
  VirtualActorDefinition,
  VirtualAskOptions,
  VirtualHandlers,
} from './virtual-actor.ts';
import type { RegisterOptions, VirtualActorsOptions } from './virtual-actors.ts';

export const DEFINITION_OPTIONS = knownOptions<
  VirtualActorDefinition<object, VirtualHandlers<object>>
>({
  kind: true,
  initial: true,
  receive: true,
  reminders: true,
  otherReminder: true,
  passivateAfterIdleMs: true,
  requiredLabels: true,
  mailboxCapacity: true,
});

/** Finds an unknown option in the terms of a lease. */
export const LEASE_TERM_OPTIONS = knownOptions<NonNullable<VirtualActorsOptions['terms']>>({
  ttlMs: true,
  driftRatio: true,
  stopMs: true,
  isStateForgetful: true,
});

export const OPEN_OPTIONS = knownOptions<VirtualActorsOptions>({
  system: true,
  openState: true,
  ports: true,
  log: true,
  candidates: true,
  terms: LEASE_TERM_OPTIONS,
  halted: true,
  patienceMs: true,
  handOverAfterMs: true,
});

export const REGISTER_OPTIONS = knownOptions<RegisterOptions>({ host: true });
export const ASK_OPTIONS = knownOptions<VirtualAskOptions>({ timeoutMs: true, trace: true });
