/** The type of the events of an actor under test. */
import type { ActorEvent } from '../../contracts/index.ts';
import type { EventOf } from '../actor.ts';

/** It must come first in an intersection, because the methods of an array have the signatures of the first. */
export interface PublishedEvents<Actor> {
  /** The events that successful turns have published, in order. Checking `type` narrows `payload`. */
  readonly events: readonly ([EventOf<Actor>] extends [never]
    ? ActorEvent
    : EventOf<Actor> & ActorEvent)[];
}
