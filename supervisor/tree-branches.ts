/** The branches of a node's supervision tree, and what each one does when a child fails. */
import { SERVICE_ACTORS } from '../contracts/index.ts';
import type { RestartIntensity } from './restart-intensity.ts';
import type { Strategy } from './strategy.ts';

/** The name of the tree's root, which is the only top-level actor that a node spawns. */
export const TREE_ROOT = 'skein-node';

/** The limit of each branch that restarts without a delay. Beyond it the node ends. */
export const RESTART_LIMIT: RestartIntensity = { maxRestarts: 20, windowMs: 60_000 };

/** A branch whose children live as long as the node and are restarted when they fail. */
export type PermanentBranch =
  'threads' | 'services' | 'peers' | 'sandboxes' | 'verifiers' | 'membership';

/**
 * Every branch is one-for-one, because a restart keeps the actor's ref and mailbox and so leaves its siblings intact. Only
 * threads back off. The other actors fail on a message, not on a resource, and a delay would only hold up the next message.
 */
export const strategiesOf = (limit: RestartIntensity): Record<PermanentBranch, Strategy> => ({
  threads: {
    scope: 'one-for-one',
    intensity: { maxRestarts: 5, windowMs: 60_000 },
    backoff: { minMs: 50, maxMs: 5_000, jitterRatio: 0.2 },
  },
  services: { scope: 'one-for-one', intensity: limit },
  // Another node can make these fail with a malformed message. With a limit, any member could end this node.
  peers: {
    scope: 'one-for-one',
    intensity: { maxRestarts: Number.POSITIVE_INFINITY, windowMs: 0 },
  },
  sandboxes: { scope: 'one-for-one', intensity: limit },
  verifiers: { scope: 'one-for-one', intensity: limit },
  // Other nodes suspect this one while the gossip thread is down, so its first restart is quick.
  membership: {
    scope: 'one-for-one',
    intensity: limit,
    backoff: { minMs: 50, maxMs: 2_000, jitterRatio: 0 },
  },
});

/** What happens to a short-lived child that fails. None of them counts towards a restart limit. */
export const TEMPORARY_BRANCHES = {
  /** A run resumes from its event history in a new actor. */
  runs: 'stop',
  /** The next message activates the virtual actor again from its stored state. */
  activations: 'stop',
  /** Another node holds the ref of a gate, and a gate's state records what that node has spent. */
  gates: 'resume',
} as const;

/** A branch whose children come and go with the work. */
export type TemporaryBranch = keyof typeof TEMPORARY_BRANCHES;

/**
 * The paths that refuse messages from other nodes. That leaves the registered names of the peer actors, and the gates, whose
 * refs a delegated call carries. The root and the supervisor of the gates handle no messages.
 */
export const PRIVATE_PATHS: readonly string[] = [
  ...[...Object.keys(strategiesOf(RESTART_LIMIT)), ...Object.keys(TEMPORARY_BRANCHES)]
    .filter((branch) => branch !== 'gates')
    .map((branch) => `root/${TREE_ROOT}/${branch}`),
  ...SERVICE_ACTORS.map((name) => `root/${name}`),
];
