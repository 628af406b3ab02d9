/** The public interface of a node's configuration. */
import type { Result } from '../../contracts/index.ts';
import type { ApplyReport, ApplyRequest } from './apply.ts';
import type { ConfigFiles } from './config-files.ts';
import type { NodeReach } from './config-peers.ts';
import type { ConfigRole } from './conflict-rules.ts';
import type { Drift } from './reconciler.ts';

/** The configuration of a cluster, as one node knows it. */
export interface ConfigView {
  readonly role: ConfigRole;
  /** False while the node works from its saved copy. */
  readonly isConnected: boolean;
  /** The files that this node reads as input. */
  readonly files: ConfigFiles;
  readonly items: readonly {
    readonly name: string;
    readonly hash: string;
    readonly by: string;
    readonly atMs: number;
    /** Null for skills and promotions. */
    readonly text: string | null;
  }[];
  /** The items in which this node or its files differ from the cluster. */
  readonly drift: readonly Drift[];
}

/** Reads and changes the configuration of a cluster, or of a standalone node. */
export interface ConfigControl {
  readonly view: () => ConfigView;
  /**
   * Validates all items, writes those that differ, and waits up to 10 s for every node. Fails with
   * ARGUMENT_INVALID, CONFIG_INVALID, POLICY_INVALID, CONFIG_CONFLICT or STATE_UNAVAILABLE.
   * @example
   * await node.config.apply({ by: 'ada', items: { tenants: 'tenants: { acme: { runsAtOnce: 5 } }' } });
   */
  readonly apply: (request: ApplyRequest) => Promise<Result<ApplyReport>>;
  /**
   * Publishes the edits of the node's files now, and reports where the named items are in effect.
   * The list is empty if the cluster has none of them. Fails with STATE_UNAVAILABLE or FILE_UNWRITABLE.
   */
  readonly sync: (names: readonly string[], by: string) => Promise<Result<readonly NodeReach[]>>;
  /** Counts one request against a tenant's cluster-wide rate limit, and returns whether it is allowed. */
  readonly acquire: (tenant: string) => Promise<boolean>;
}
