/** The types that the kernel and supervisors share: exit reasons and supervision directives. */
import type { SkeinError } from '../errors/outcome.ts';
import type { ThreadExit } from '../interfaces/ports.ts';

/**
 * Why a sandbox host, or a call in it, ended. A strategy can use it to tell a skill over its limits
 * from a broken machine.
 */
export type SandboxExit =
  | { readonly kind: 'cpu' | 'wall' | 'heap' | 'output' | 'host-calls' }
  | {
      readonly kind: 'native-abort';
      readonly signal: string | null;
      readonly exitCode: number | null;
      readonly note: string;
    }
  | { readonly kind: 'killed'; readonly signal: string }
  | { readonly kind: 'protocol'; readonly reason: string }
  | { readonly kind: 'start-failed'; readonly reason: string };

/** How often sandbox hosts or worker threads became ready, failed to, and ended later without being told to. */
export interface StartCounts {
  readonly started: number;
  readonly failed: number;
  readonly crashed: number;
}

/** Why an actor ended or failed. */
export type ExitReason =
  | { readonly kind: 'normal' }
  | { readonly kind: 'failed'; readonly error: SkeinError; readonly stack?: string }
  | { readonly kind: 'thread'; readonly thread: string; readonly exit: ThreadExit }
  /**
   * Only user actors end for this reason. Skein restarts its own sandbox hosts without ending an
   * actor.
   */
  | { readonly kind: 'sandbox'; readonly exit: SandboxExit }
  | { readonly kind: 'shutdown' };

/**
 * A parent's decision about a failed child. `resume` keeps its state and `restart` resets it. Both
 * keep the mailbox.
 */
export type Directive = 'resume' | 'restart' | 'stop' | 'escalate';

/** Describes why an actor ended. */
export const describeExit = (reason: ExitReason): string => {
  switch (reason.kind) {
    case 'normal':
    case 'shutdown':
      return reason.kind;
    case 'failed':
      return reason.error.message;
    case 'thread':
      return `thread ${reason.thread} ${describeThreadExit(reason.exit)}`;
    case 'sandbox':
      return `sandbox host: ${describeSandboxExit(reason.exit)}`;
  }
};

/** Describes why a thread ended. */
export const describeThreadExit = (exit: ThreadExit): string => {
  switch (exit.kind) {
    case 'stopped':
      return 'stopped';
    case 'threw':
      return `threw: ${exit.message}`;
    case 'exited':
      return `exited with code ${exit.exitCode}`;
    case 'heap-exhausted':
      return `ran out of heap: ${exit.message}`;
    case 'hung':
      return `hung for ${Math.round(exit.silentMs)} ms`;
  }
};

/** Describes why a sandbox host ended. */
export const describeSandboxExit = (exit: SandboxExit): string => {
  switch (exit.kind) {
    case 'native-abort':
      return `native abort (${exit.signal ?? `exit code ${exit.exitCode}`}) ${exit.note}`.trim();
    case 'killed':
      return `killed by ${exit.signal}`;
    case 'protocol':
    case 'start-failed':
      return `${exit.kind}: ${exit.reason}`;
    default:
      return `${exit.kind} limit`;
  }
};
