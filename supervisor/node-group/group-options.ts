/** The options of `NodeGroup.start`, and how they start a node's process. */
import {
  failure,
  knownOptions,
  type Log,
  optionsOfEach,
  type Ports,
  type Processes,
  type ProcessHandle,
  type ProcessSpec,
  type Result,
  success,
} from '../../contracts/index.ts';
import { STRATEGY_OPTIONS, type Strategy } from '../strategy.ts';
import type { GroupEvent } from './node-group.ts';
import { type GivenNode, NODE_OPTIONS, type ShownNode } from './node-settings.ts';

/** What a group supervisor is started with. */
export interface NodeGroupOptions extends Ports {
  readonly nodes: readonly GivenNode[];
  /** Returns the process of a node: a new one, or one that outlived its previous supervisor. Required unless `launch` is given. */
  readonly start?: (settings: ShownNode) => ProcessHandle;
  /** With `processes`, the earlier form of `start`. */
  readonly launch?: (settings: ShownNode) => ProcessSpec;
  readonly processes?: Processes;
  readonly log: Log;
  /** Default: NODE_STRATEGY. */
  readonly strategy?: Strategy;
  readonly onEvent?: (event: GroupEvent) => void;
  /** Receives what a node writes to stderr, which is its log. */
  readonly onStderr?: (name: string, text: string) => void;
  /** From the start of a process until it has to be ready; default 90,000. */
  readonly startMs?: number;
  /** From the order to stop until a process is killed; default 10,000. */
  readonly stopMs?: number;
  /** Processes that start at the same time; default 4. */
  readonly startsAtOnce?: number;
}

export const GROUP_OPTIONS = knownOptions<NodeGroupOptions>({
  clock: true,
  timers: true,
  random: true,
  nodes: optionsOfEach(NODE_OPTIONS),
  start: true,
  launch: true,
  processes: true,
  log: true,
  strategy: STRATEGY_OPTIONS,
  onEvent: true,
  onStderr: true,
  startMs: true,
  stopMs: true,
  startsAtOnce: true,
});

export type StartProcess = (settings: ShownNode) => ProcessHandle;

/** Failure: ARGUMENT_INVALID unless there is either `start`, or `launch` with `processes`. */
export function starterOf(options: NodeGroupOptions): Result<StartProcess> {
  const { start, launch, processes, onStderr } = options;
  const launching = launch && processes && ((node: ShownNode) => processes.start(launch(node)));
  const chosen = start ?? launching;
  if (!chosen || (start && (launch || processes)))
    return failure('ARGUMENT_INVALID', {
      argument: 'start',
      found: start ? 'it together with launch or processes' : 'nothing',
      expected: 'either start, or its earlier form: launch with processes',
    });
  return success((node) => {
    const handle = chosen(node);
    // The pipe is read even without a listener, because a full pipe would block the node.
    const decoder = new TextDecoder();
    handle.onStderr((bytes) => onStderr?.(node.name, decoder.decode(bytes, { stream: true })));
    return handle;
  });
}
