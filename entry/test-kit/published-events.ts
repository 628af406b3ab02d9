/** The type of the events of an actor under test. */

import type { EventOf } from '../../contracts/authoring/actor/index.ts';
import type { ActorEvent } from '../../contracts/index.ts';

/** It must come first in an intersection, because the methods of an array have the signatures of the first. */
export interface PublishedEvents<Actor> {
  /** The events that successful turns have published, in order. Checking `type` narrows `payload`. */
  readonly events: readonly ([EventOf<Actor>] extends [never]
    ? ActorEvent
    : EventOf<Actor> & ActorEvent)[];
}
