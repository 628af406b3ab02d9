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
import { inEmptyContext } from '../../host/index.ts';
import { STRATEGY_OPTIONS, type Strategy } from '../strategy.ts';
import { type GivenNode, NODE_OPTIONS, type ShownNode } from './node-settings.ts';
import type { GroupEvent } from './supervised-node.ts';

/** The options of `NodeGroup.start`. */
export interface NodeGroupOptions extends Ports {
  readonly nodes: readonly GivenNode[];
  /**
   * Returns a node's process: a new one, or one that outlived its previous supervisor. Required
   * unless `launch` is given.
   */
  readonly start?: (settings: ShownNode) => ProcessHandle;
  /** The legacy form of `start`, used together with `processes`. */
  readonly launch?: (settings: ShownNode) => ProcessSpec;
  readonly processes?: Processes;
  readonly log: Log;
  /**
   * The restart policy. By default a node is restarted up to 5 times a minute, with a backoff from
   * 100 ms to 5 s.
   */
  readonly strategy?: Strategy;
  readonly onEvent?: (event: GroupEvent) => void;
  /** Receives what a node writes to stderr, which is its log. */
  readonly onStderr?: (name: string, text: string) => void;
  /** How long a process has to become ready. Defaults to 90,000. */
  readonly startMs?: number;
  /** How long a process has to stop before it is killed. Defaults to 10,000. */
  readonly stopMs?: number;
  /** The most processes that start concurrently. Defaults to 4. */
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

/**
 * Returns the function that starts a node's process. Fails with ARGUMENT_INVALID unless the options
 * have either `start`, or `launch` with `processes`.
 */
export function starterOf(options: NodeGroupOptions): Result<StartProcess> {
  const { start, launch, processes, onStderr } = options;
  const launching = launch && processes && ((node: ShownNode) => processes.start(launch(node)));
  const chosen = start ?? launching;
  if (!chosen || (start && (launch || processes)))
    return failure('ARGUMENT_INVALID', {
      argument: 'start',
      found: start ? 'start together with launch or processes' : 'nothing',
      expected: 'either start, or the legacy launch with processes',
    });
  return success((node) => {
    const handle = inEmptyContext(() => chosen(node));
    // The pipe is read even without a listener, because a full pipe would block the node.
    const decoder = new TextDecoder();
    handle.onStderr((bytes) =>
      inEmptyContext(() => onStderr?.(node.name, decoder.decode(bytes, { stream: true }))),
    );
    return handle;
  });
}
