/** Node processes under one supervisor. */

export type { DownNode } from './group-lines.ts';
export {
  type DrainReport,
  type FromNode,
  lineOf,
  type NodeFacts,
  readToNode,
  type ToNode,
} from './group-lines.ts';
export { type GroupEvent, NodeGroup, type NodeGroupOptions } from './node-group.ts';
export type { NodeSettings } from './node-settings.ts';
export { type RolloutReport, type RolloutStep, rollOut } from './rollout.ts';
export { type GroupNode, type NodeState, partsOf } from './supervised-node.ts';
