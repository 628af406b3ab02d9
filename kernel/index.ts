/** The actor model. Higher layers import the kernel only through this file. */
export {
  type ActorDefinition,
  ActorExit,
  type AnyDefinition,
  type ChildExit,
  DeferredReply,
  defineActor,
  type Handler,
  type Handlers,
  type ProtocolOf,
  type RefOf,
  type RemoteMessage,
} from './actor.ts';
export type { ActorContext, AskOptions, Detached } from './actor-context.ts';
export { ActorRef, type Protocol } from './actor-ref.ts';
export { ActorSystem, type SystemEnd } from './actor-system.ts';
export { type AskResult, answered, notDelivered, unknown } from './ask.ts';
export { type BusyActor, busyActors } from './busy-actors.ts';
export type { ActorModule } from './children.ts';
export { correlated } from './correlated-log.ts';
export type { SystemCounts } from './counters.ts';
export type { DeadLetter } from './dead-letters.ts';
export { describeDeadlock, findDeadlocks } from './deadlocks.ts';
export { displayAs } from './display-address.ts';
export { joinBus } from './join-bus.ts';
export { keptAcrossRestarts } from './kept-across-restarts.ts';
export {
  LIFECYCLE,
  type LifecycleEvent,
  type LifecycleState,
  observeTransitions,
  permits,
  transition,
} from './lifecycle.ts';
export { provideModule } from './load-actor.ts';
export type { SendResult } from './send.ts';
export { parentContext, recordPause, traceOf } from './tracing.ts';
