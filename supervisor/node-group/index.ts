/** Supervision of node processes. */

export type { DownNode } from './group-lines.ts';
export {
  type DrainReport,
  type FromNode,
  lineOf,
  type NodeFacts,
  readToNode,
  type ToNode,
} from './group-lines.ts';
export type { NodeGroupOptions } from './group-options.ts';
export { NodeGroup } from './node-group.ts';
export type { GivenNode, NodeSettings, ShownNode } from './node-settings.ts';
export { type RolloutReport, type RolloutStep, rollOut } from './rollout.ts';
export { type GroupEvent, type GroupNode, type NodeState, partsOf } from './supervised-node.ts';
