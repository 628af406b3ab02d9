/** The shape of an entry in the catalog of known failures. */
import type { ErrorCode } from '../errors/error-table.ts';
import type { MastMode } from './mast.ts';
import type { TriageLabel } from './playbook.ts';

/** Whether the same request can succeed if nothing is changed, as an answer to "Does a retry help?". */
export const RETRY_ADVICE = {
  yes: 'A retry can help.',
  later: 'A retry helps after a delay.',
  'if-idempotent': 'A retry can help, but the first request may have taken effect.',
  no: 'A retry does not help until the cause is removed.',
} as const;

/** A failure that the catalog explains. */
export interface KnownFailure {
  /** A stable name, which `skein explain` takes. */
  readonly id: string;
  readonly cause: string;
  readonly retry: keyof typeof RETRY_ADVICE;
  /** What to do. */
  readonly next: string;
}

/** A known failure, and how it is recognized. */
export interface CatalogEntry extends Omit<KnownFailure, 'id'> {
  readonly triage: TriageLabel;
  /** Matches the message of an error that quotes other code or a service. Tenants write those, so it must not backtrack much. */
  readonly wording?: RegExp;
  /** Matches the HTTP status in such a message, if no entry matches its wording. */
  readonly statuses?: readonly number[];
  /** Matches every error with one of these codes, which quote nothing. */
  readonly codes?: readonly ErrorCode[];
  /** The entry covers many separate defects, so two of its messages need not have one cause. */
  readonly isBroad?: true;
  /** The MAST failure modes that can end in this failure. */
  readonly mast?: readonly MastMode[];
}

/** Entries by ID. The first entry whose wording matches wins, so specific ones come first. */
export type CatalogPart = Readonly<Record<string, CatalogEntry>>;
