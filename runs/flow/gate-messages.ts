/** The messages between runs and their flow control gates. */
import { hashOf } from '../../actors/index.ts';
import type { FlowGate, Result, RunId, TenantId } from '../../contracts/index.ts';

/** A run's request to pass a gate now. If it cannot, it is queued. */
export interface Claim {
  readonly run: RunId;
  readonly retries: number;
  readonly gate: FlowGate;
  /** Decides the run's position in the queue. */
  readonly acceptedAtMs: number;
  /** A debounce counts from this time. */
  readonly recordedAtMs: number;
  readonly codeAtMs: number;
  /** The runs that were accepted before this time have reached their gates. */
  readonly watermarkMs: number;
  readonly isWaived: boolean;
  /** The runs of the same workflow that await this one. */
  readonly ancestors: readonly RunId[];
}

/** The fields that order the runs at a gate. */
export type Arrival = Pick<Claim, 'run' | 'acceptedAtMs'>;

export type ClaimAnswer =
  /** Under a rate limit, the run confirms the start with this number once its code has begun. */
  | { readonly kind: 'admitted'; readonly start?: number }
  | { readonly kind: 'queued' }
  /** A run that could go first, or supersede this one, may not have arrived. The claim needs this watermark. */
  | { readonly kind: 'early'; readonly neededMs: number }
  | { readonly kind: 'superseded'; readonly by: RunId }
  | { readonly kind: 'deadlocked'; readonly holder: RunId; readonly limit: number };

/** What a run does when its turn has come. `elsewhere`: it is unfinished, but not at this gate. */
export type InvitationAnswer = 'claims' | 'paused' | 'elsewhere' | 'finished';

/** Reaches the runs that wait at gates. */
export interface QueuedRuns {
  /** Wakes a run whose turn has come. */
  readonly invite: (run: RunId, gate: string) => Promise<Result<InvitationAnswer>>;
}

/** The runs that share limits. */
export interface FlowScope {
  readonly tenant: TenantId;
  readonly plan: string;
}

/** Returns the key of a gate's actor. Stored gates depend on this formula. */
export const gateKeyOf = ({ tenant, plan }: FlowScope, { kind, key }: FlowGate): string =>
  `${kind}.${hashOf([tenant, plan, key]).slice(0, 32)}`;
