/** The interface through which a run executes steps in a peer cluster. */

import type { PeerAnswered } from '../../actors/index.ts';
import type {
  Budget,
  Ceiling,
  Json,
  Result,
  RunId,
  Step,
  TenantId,
  TraceContext,
  Usage,
} from '../../contracts/index.ts';
import type { PeerEvent } from '../history/events.ts';
import type { PeerRules } from '../plan/remote-steps.ts';

/** A call, as it goes to a peer. */
export interface Forward {
  readonly peer: string;
  /** `run/step/call`: the peer makes one run of it. */
  readonly task: string;
  readonly tenant: TenantId;
  readonly ceilings: readonly Ceiling[];
  /** Keys of the clusters that the run has come through. */
  readonly via: readonly string[];
  readonly trace: Pick<TraceContext, 'correlationId' | 'spanId'>;
  readonly call: { readonly step: Step; readonly wanted: string; readonly input: Json };
  readonly budget: Budget;
  /** Events that were heard. `again`: the last was a failure, and it is to go on. */
  readonly after: number;
  readonly again: boolean;
  /** It is answered at once, also when there is nothing new. */
  readonly isLook: boolean;
}

/** What came of one question. */
export type Heard =
  | { readonly kind: 'away'; readonly reason: string; readonly patienceMs: number }
  | {
      readonly kind: 'news';
      readonly run: string;
      readonly events: readonly PeerEvent[];
      /** Nobody works on it there, for so long at the most. */
      readonly restsMs?: number;
      /** Undefined: it is not over, or is to go on. */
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
  readonly forward: (forward: Forward, left: AbortSignal) => Promise<Result<Heard>>;
  /** Cancels the remote calls of a run that has finished. */
  readonly withdraw: (runId: RunId) => Promise<void>;
}
