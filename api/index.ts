/** The control endpoint of a node, both sides. */
export { layOutGraph } from './console/graph-layout.ts';
export { ControlClient, type ControlRun, type RunAnswer } from './control-client.ts';
export { ALIVE_PATH, controlSocket, RELEASE_GRACE_MS } from './control-protocol.ts';
export { startControlServer, startGroupServer } from './control-server.ts';
export type { NodeLook } from './group-answers.ts';
export { askAll, stoppedNode } from './group-answers.ts';
export { permit, refuseMany } from './http/entrance.ts';
export type { Asked } from './http/operation.ts';
export { beginRun, nameOf, ownRun, runIdFor, runToEnd, skillsOf } from './http/own-runs.ts';
export { detailOf, eventOf, viewOf } from './http/run-views.ts';
export { askHere } from './routes.ts';
