/** The control endpoint of a node, both sides. */
export { ControlClient, type ControlRun, type RunAnswer } from './control-client.ts';

export { ALIVE_PATH, controlSocket, RELEASE_GRACE_MS } from './control-protocol.ts';
export { startControlServer, startGroupServer } from './control-server.ts';
export { askAll, stoppedNode } from './group-answers.ts';
export { askHere } from './routes.ts';
