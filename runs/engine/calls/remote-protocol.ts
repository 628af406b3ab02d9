/** The interface through which a run executes steps in a peer cluster. */

import type { PeerAnswered } from '../../../actors/index.ts';
import type {
  Budget,
  Json,
  ResourceLimits,
  Result,
  RunId,
  Step,
  TenantId,
  TraceContext,
  Usage,
} from '../../../contracts/index.ts';
import type { PeerEvent } from '../../history/events.ts';
import type { PeerRules } from '../../plan/remote-steps.ts';

/** A request to start or poll a call on a peer cluster. */
export interface Forward {
  readonly peer: string;
  /** The call, as `run/step/call`. The peer cluster starts one run for it. */
  readonly task: string;
  readonly tenant: TenantId;
  readonly ceilings: readonly ResourceLimits[];
  /** The keys of the clusters that the run has passed through. */
  readonly via: readonly string[];
  readonly trace: Pick<TraceContext, 'correlationId' | 'spanId'>;
  readonly call: { readonly step: Step; readonly wanted: string; readonly input: Json };
  readonly budget: Budget;
  /**
   * `after` is the number of events already received. `again` asks for a retry of a remote run that
   * has failed.
   */
  readonly after: number;
  readonly again: boolean;
  /** Asks for an immediate reply, even if there is no new event. */
  readonly isLook: boolean;
}

/** The reply to one poll. */
export type ForwardReply =
  | { readonly kind: 'away'; readonly reason: string; readonly patienceMs: number }
  | {
      readonly kind: 'news';
      readonly run: string;
      readonly events: readonly PeerEvent[];
      /** The remote run is suspended for at most this long. */
      readonly restsMs?: number;
      /** Undefined while the remote run is unfinished or is being retried. */
      readonly end?: {
        readonly result: Result<Json>;
        readonly usage: Partial<Usage>;
        readonly signed?: PeerAnswered;
      };
    };

/** Executes steps in peer clusters. The federation feature implements it. */
export interface RemoteSteps {
  /** Returns the forwarding rules of all peer clusters. Fails if peers.yaml is invalid. */
  readonly all: () => Result<readonly PeerRules[]>;
  /** Checks that steps can be sent to the named peer cluster. Fails with FORWARD_BARRED. */
  readonly find: (name: string) => Result<unknown>;
  /** Starts or polls a remote call. Never rejects; a failure is the failure of the call. */
  readonly forward: (forward: Forward, left: AbortSignal) => Promise<Result<ForwardReply>>;
  /** Cancels the remote calls of a run that has finished. */
  readonly withdraw: (runId: RunId) => Promise<void>;
}
