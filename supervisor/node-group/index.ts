/** Supervision of node processes. */

export type { NodeGroupOptions } from './group-options.ts';
export { NodeGroup } from './node-group.ts';
export type { DownNode } from './node-protocol.ts';
export {
  type DrainReport,
  type FromNode,
  lineOf,
  type NodeFacts,
  readToNode,
  type ToNode,
} from './node-protocol.ts';
export type { GivenNode, NodeSettings, ShownNode } from './node-settings.ts';
export { type RolloutReport, type RolloutStep, rollOut } from './rollout.ts';
export { type GroupEvent, type GroupNode, type NodeState, partsOf } from './supervised-node.ts';
