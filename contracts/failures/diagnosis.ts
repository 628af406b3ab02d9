/** Looks a failure up in the catalog, by its code and its message. */
import type { ErrorCode } from '../errors/error-table.ts';
import { FAILURE_CATALOG } from './catalog.ts';
import type { CatalogEntry, KnownFailure } from './catalog-entry.ts';
import type { TriageLabel } from './playbook.ts';
import { quotedText, sentencesOf } from './quoted-text.ts';
import { entryByTerms } from './terms.ts';
import { TRIAGE } from './triage.ts';

/** What Skein can say about a failure beside its message. */
export interface Diagnosis {
  /** Null for a code that this release does not have. */
  readonly triage: TriageLabel | null;
  /** Null if the catalog does not have the failure. */
  readonly known: KnownFailure | null;
}

/** The messages of these codes quote what other code has thrown, or what a service has answered. */
export const QUOTING_CODES: ReadonlySet<string> = new Set<ErrorCode>([
  'ACTOR_FAILED',
  'CODE_THREW',
  'EGRESS_FAILED',
  'GUARD_BLOCKED',
  'HTTP_STATUS',
  'SERVICE_BUSY',
  'SERVICE_FAILED',
  'SERVICE_REFUSED',
  'SKILL_THREW',
  'TOOL_THREW',
  'WORKFLOW_THREW',
]);

const NAMED_STATUS =
  /\b(?:status(?:[ _]?code)?|(?:response|error) code|HTTP)["':= ]{1,3}(\d{3})\b/i;
/** SDKs start a message with the status. A plain `Error` may start with a count instead. */
const LEADING_STATUS = /(?:\wError: |Error: (?=\d{3} [A-Z{])|: \[)(\d{3}) /;
/** An application's own error can have the same terms, as in "car model not found". */
const GUESS = 'The message only suggests this cause.';
const ENTRIES = Object.entries(FAILURE_CATALOG);

/**
 * Returns the entry that matches the wording, or else the HTTP status, or else the terms. An error that
 * quotes nothing is matched by its code. `thrownStatus` is the status of the error that was thrown.
 */
export function catalogEntryOf(
  code: string,
  message: string,
  thrownStatus?: number,
): readonly [id: string, entry: CatalogEntry] | undefined {
  if (!QUOTING_CODES.has(code))
    return ENTRIES.find(([, { codes }]) => codes?.some((each) => each === code));
  const text = quotedText(message);
  const worded = ENTRIES.find(([, { wording }]) => wording?.test(text));
  if (worded) return worded;
  const status =
    thrownStatus ?? Number((NAMED_STATUS.exec(text) ?? LEADING_STATUS.exec(text))?.[1]);
  const byStatus = ENTRIES.find(([, { statuses }]) => statuses?.includes(status));
  if (byStatus && !byStatus[1].isBroad) return byStatus;
  const byTerms = entryByTerms(sentencesOf(text));
  const [id, entry] = ENTRIES.find(([each]) => each === byTerms) ?? [];
  return id && entry ? [id, { ...entry, cause: `${GUESS} ${entry.cause}` }] : byStatus;
}

/** `code` is any text, because a newer node may have recorded it. */
export function diagnosisOf(code: string, message: string, thrownStatus?: number): Diagnosis {
  const found = catalogEntryOf(code, message, thrownStatus);
  if (!found)
    return { triage: Object.hasOwn(TRIAGE, code) ? TRIAGE[code as ErrorCode] : null, known: null };
  const [id, { triage, cause, retry, next }] = found;
  return { triage, known: { id, cause, retry, next } };
}
