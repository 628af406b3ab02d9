/** Facts about delegated steps. A task is one step, under the name that the workload gave it. */

export type Effects = 'none' | 'idempotent' | 'once';

export type DelegationFact =
  /** `task` starts with the requesting incarnation, as in `n-1#2 task 3`. */
  | {
      readonly kind: 'task began';
      readonly task: string;
      readonly effects: Effects;
      /** How often the skill may start on one node. `calls` is the number of results expected. */
      readonly attempts: number;
      readonly calls: number;
    }
  /** The task's skill started on the incarnation `by`. */
  | { readonly kind: 'task performed'; readonly task: string; readonly by: string }
  /**
   * The external service received the effect with this idempotency key. `isRepeat` means that it
   * deduplicated the request.
   */
  | {
      readonly kind: 'task effect';
      readonly task: string;
      readonly by: string;
      readonly key: string;
      readonly isRepeat: boolean;
    }
  /** The caller received the result. `lost` is the node on which the outcome is unknown. */
  | {
      readonly kind: 'task ended';
      readonly task: string;
      readonly code: string | undefined;
      readonly isRight: boolean;
      readonly lost: string | undefined;
    }
  | { readonly kind: 'offer refused'; readonly by: string }
  /** The node has handed over what it owns and accepts no work until it is resumed. */
  | { readonly kind: 'node drained'; readonly node: string }
  | { readonly kind: 'node resumed'; readonly node: string }
  /** Every task must have finished by now. */
  | { readonly kind: 'tasks due'; readonly since: string };
