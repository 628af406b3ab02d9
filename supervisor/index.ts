/** Supervision trees for actors, worker threads and node processes. */
export type { ChildSpec } from './child-spec.ts';
export { followChild } from './follow-child.ts';
export { type ClusterOptions, type Joined, joinCluster, natsAccessOf } from './join-cluster.ts';
export {
  type DownNode,
  type DrainReport,
  type FromNode,
  type GivenNode,
  type GroupEvent,
  type GroupNode,
  lineOf,
  type NodeFacts,
  NodeGroup,
  type NodeGroupOptions,
  type NodeSettings,
  type NodeState,
  partsOf,
  type RolloutReport,
  type RolloutStep,
  readToNode,
  rollOut,
  type ShownNode,
  type ToNode,
} from './node-group/index.ts';
export { type NodeTree, type TreeReport, treeOf } from './node-tree.ts';
export { judgeRestart, type RestartIntensity } from './restart-intensity.ts';
export { runWorkerThread } from './run-worker-thread.ts';
export { affectedBy, type RestartScope, STRATEGY_OPTIONS, type Strategy } from './strategy.ts';
export { type SupervisorReport, supervisor } from './supervisor.ts';
export { KILLED_ON_PURPOSE } from './system-actor.ts';
export { onControl, postControl } from './thread-control.ts';
export { ThreadGroup } from './thread-group.ts';
export { type MonitoredThreads, threadMonitor } from './thread-monitor.ts';
export { startThreads, THREAD_MAIN_URL } from './threads.ts';
export { PRIVATE_PATHS, RESTART_LIMIT } from './tree-branches.ts';
