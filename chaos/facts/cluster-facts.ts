/**
 * Facts about membership and key ownership. A `node` or `by` that contains `#` names one
 * incarnation of a node.
 */

export type ClusterFact =
  /**
   * The phase of the simulation:
   * - `troubled`: faults are being injected.
   * - `healing`: all faults have ended.
   * - `calm`: the cluster has had time to recover, so liveness is checked.
   * - `failing`: one node was killed to test failure detection.
   * - `ending`: the nodes are shutting down.
   */
  | {
      readonly kind: 'phase';
      readonly phase: 'troubled' | 'healing' | 'calm' | 'failing' | 'ending';
    }
  /**
   * `by` learned this status of `node`. If they are the same node, it announces that status from
   * now on.
   */
  | {
      readonly kind: 'member seen';
      readonly by: string;
      readonly node: string;
      readonly status: string;
      readonly incarnation: number;
    }
  /**
   * The membership view of `by`, such as `n-1 alive, n-2 suspect`, at a time when all views must be
   * correct.
   */
  | { readonly kind: 'view'; readonly by: string; readonly members: string }
  /** `copy` is one activation, such as `n-1#2/3`. It may act until its lease expires. */
  | {
      readonly kind: 'copy began';
      readonly copy: string;
      readonly key: string;
      readonly revision: number;
      readonly nonce: string;
    }
  /** The activation was told to stop because its lease is expiring or was taken over. */
  | { readonly kind: 'lease lost'; readonly copy: string; readonly reason: string }
  /** The activation checked its lease before acting and no longer held it. */
  | { readonly kind: 'held back'; readonly copy: string }
  /** The activation has stopped. */
  | { readonly kind: 'copy ended'; readonly copy: string }
  /** The shared state stored a lease or a renewal, valid for `ttlMs` from now. */
  | {
      readonly kind: 'lease written';
      readonly key: string;
      readonly nonce: string;
      readonly ttlMs: number;
    }
  /** The key was released in the shared state. */
  | { readonly kind: 'given back'; readonly key: string; readonly nonce: string }
  /**
   * The activations that hold a lease on the key, each by its own machine's clock. Emitted on
   * change.
   */
  | { readonly kind: 'held'; readonly key: string; readonly copies: readonly string[] }
  /** The key must have an owner by now. If `node` is given, it must be that node. */
  | { readonly kind: 'owner due'; readonly key: string; readonly node?: string }
  /** The resource admitted an activation and returned its count. */
  | {
      readonly kind: 'resource read';
      readonly copy: string;
      readonly key: string;
      readonly revision: number;
      readonly nonce: string;
      readonly count: number;
    }
  | {
      readonly kind: 'write admitted';
      readonly copy: string;
      readonly key: string;
      readonly revision: number;
      readonly nonce: string;
      /** The key's new count. */
      readonly count: number;
      /** The client's request, or empty for a write of the activation's own. */
      readonly request: string;
      readonly sentAtMs: number;
    }
  | {
      readonly kind: 'write refused';
      readonly copy: string;
      readonly key: string;
      readonly nonce: string;
      readonly sentAtMs: number;
    }
  /** A client received an acknowledgement of its request. */
  | { readonly kind: 'acknowledged'; readonly request: string }
  /** A client's directory routed it to a node that does not own the key. */
  | { readonly kind: 'stale owner asked'; readonly request: string; readonly node: string }
  /** The shared state lost acknowledged writes, so their revisions will be reused. */
  | { readonly kind: 'state lost writes'; readonly writes: number };
