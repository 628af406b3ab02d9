/**
 * The client and server of the control socket, and the graph layout that the CLI shares with the
 * console.
 */
export { layOutGraph } from './console/graph-layout.ts';
export { guardDecisionText } from './console/guard-decisions.ts';
export { shownStateOf, waitOfTimer } from './console/timed-waits.ts';
export { ControlClient, type ControlRun, type RunAnswer } from './control/client.ts';
export { callInProcess } from './control/dispatch.ts';
export { clientWithFallback, type FallbackOptions } from './control/fallback-client.ts';
export type { NodeSnapshot } from './control/group-queries.ts';
export { askAll, stoppedNode } from './control/group-queries.ts';
export {
  clusterNodesOf,
  isNodeId,
  memberState,
  membersSeenBy,
  nodeNames,
  renameNodes,
} from './control/members.ts';
export { ALIVE_PATH, controlSocket, RELEASE_GRACE_MS } from './control/protocol.ts';
export { RemoteApi } from './control/remote-api.ts';
export { startControlServer, startGroupServer, startSingleRunServer } from './control/server.ts';
export { tryControlSocket } from './control/socket.ts';
export { serveEmbedded, serveReplicasOf, tryEndpoints } from './embedded.ts';
export { type AccessSettings, checkAccessSettings } from './http/access-settings.ts';
export type {
  ExperimentCheckView,
  ExperimentSummaryView,
  ExperimentView,
} from './http/experiments.ts';
export { checkListenAddress } from './http/listen-address.ts';
