/**
 * Adds a node's worker threads to its supervision tree, with one monitor per thread under one
 * supervisor.
 */

import type { ThreadName } from '../contracts/index.ts';
import { moduleBeside } from '../host/index.ts';
import type { ActorRef, ActorSystem } from '../kernel/index.ts';
import { treeOf } from './node-tree.ts';
import type { Strategy } from './strategy.ts';
import type { ThreadGroup } from './thread-group.ts';
import { threadMonitor } from './thread-monitor.ts';

/** The main module of a real worker thread. */
export const THREAD_MAIN_URL = moduleBeside(import.meta.url, 'thread-main');

export interface ThreadOptions {
  readonly group: ThreadGroup;
  readonly names: readonly ThreadName[];
  readonly strategy?: Strategy;
  readonly hangMs?: number;
  readonly drainMs: number;
}

/**
 * Starts the threads and returns their supervisor, which answers `report`. If threads keep failing,
 * the node stops.
 */
export function startThreads(system: ActorSystem, options: ThreadOptions): ActorRef {
  const { group, names, strategy, hangMs, drainMs } = options;
  group.attach(system);
  const tree = treeOf(system);
  const branch = tree.branch('threads', strategy);
  for (const thread of names) {
    const args = { group, thread, drainMs, hangMs };
    tree.add('threads', { name: thread, actor: { definition: threadMonitor, args } });
  }
  return branch;
}
