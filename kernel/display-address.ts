/** The addresses by which errors, traces and `skein top` name actors whose own address means nothing to a user. */
import type { ActorRef } from './actor-ref.ts';

const addresses = new WeakMap<ActorRef, string>();

/** Sets the address that is shown for a ref that `spawn` has returned. It cannot be used to send messages. */
export const displayAs = (ref: ActorRef, address: string): void => void addresses.set(ref, address);

/** Returns the address to show for an actor. */
export const displayAddress = (ref: ActorRef): string => addresses.get(ref) ?? ref.address;
