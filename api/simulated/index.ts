/** The client and the replicas of `skein/app`, connected to simulated nodes. */
export { viewOf } from '../http/run-views.ts';
export { type SimulatedApp, simulatedApp } from './app.ts';
export { Balancer } from './balancer.ts';
export { SimulatedGateway } from './gateway.ts';
export { startReplica } from './replica.ts';
