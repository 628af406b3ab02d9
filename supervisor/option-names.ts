/** The names of a supervisor's options, by which an unknown one is refused. */
import { knownOptions, optionsOfEach } from '../contracts/index.ts';
import type { ChildSpec } from './child-spec.ts';
import { STRATEGY_OPTIONS } from './strategy.ts';
import type { SupervisorArgs } from './supervisor.ts';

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

export const SUPERVISOR_OPTIONS = knownOptions<SupervisorArgs>({
  strategy: STRATEGY_OPTIONS,
  children: optionsOfEach(CHILD_OPTIONS),
  remoteModules: true,
});
