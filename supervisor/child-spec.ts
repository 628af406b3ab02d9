/** The specification from which a supervisor starts and restarts a child. */
import { knownOptions, type ThreadName } from '../contracts/index.ts';
import type { ActorModule, AnyDefinition } from '../kernel/index.ts';

/**
 * When a child is restarted: `permanent` always, `transient` only after a failure, and `temporary`
 * never.
 */
export type RestartType = 'permanent' | 'transient' | 'temporary';

/** Describes a child of a supervisor, like an OTP child specification. */
export interface ChildSpec {
  /** The child's name, which is unique under its supervisor and part of its address. */
  readonly name: string;
  /**
   * The actor to start: a definition on the supervisor's thread, or a module on a given thread.
   * Every start receives `args`.
   */
  readonly actor:
    | { readonly definition: AnyDefinition; readonly args?: unknown }
    | {
        readonly module: ActorModule;
        readonly thread: ThreadName | 'anywhere';
        readonly args?: unknown;
      };
  /**
   * When to restart the child: always (`permanent`, the default), only after a failure
   * (`transient`) or never (`temporary`).
   */
  readonly restart?: RestartType;
}

/** Finds an unknown option in a `ChildSpec`. */
export const CHILD_OPTIONS = knownOptions<ChildSpec>({
  name: true,
  actor: knownOptions<Record<'definition' | 'module' | 'thread' | 'args', unknown>>({
    definition: true,
    module: true,
    thread: true,
    args: true,
  }),
  restart: true,
});
