/**
 * The secrets that a node has from its cluster. Its threads read them from shared memory, so their
 * values appear in no message between threads, and in no file.
 */
import type { NodeId } from '../../contracts/index.ts';
import { SharedValue } from '../../host/index.ts';
import type { Secret } from './secret.ts';

/** The cluster's secrets by name. */
export type SharedSecrets = SharedValue<readonly (readonly [string, Secret])[]>;

const nameOf = (node: NodeId): string => `skein secrets ${node}`;

/** Must be called before the node starts its threads. */
export const createSharedSecrets = (node: NodeId): SharedSecrets =>
  SharedValue.create(nameOf(node));

/** Returns a node's shared secrets, on any of its threads. */
export const sharedSecretsOf = (node: NodeId): SharedSecrets | undefined =>
  SharedValue.find(nameOf(node));
