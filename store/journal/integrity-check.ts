/**
 * Checks whether a stored journal is intact and, if not, finds the first sequence that cannot be
 * trusted. It modifies nothing.
 */
import { reasonOf, type Timers } from '../../contracts/index.ts';
import { indicatesCorruption } from '../sqlite/errors.ts';
import { type ChainVerifier, chainVerifier, type Damage } from './chain-verifier.ts';
import type { EventSource } from './event-store.ts';
import { type ChainHead, GENESIS } from './hash-chain.ts';
import { StreamIndex } from './stream-index.ts';

/** The head and index of a valid journal, or the first damage in a corrupt one. */
export type IntegrityResult =
  | { readonly kind: 'sound'; readonly head: ChainHead; readonly index: StreamIndex }
  | { readonly kind: 'damaged'; readonly damage: Damage };

export interface IntegritySource extends EventSource {
  /** The head that is recorded outside the database. */
  readonly headFile: ChainHead | 'missing' | 'damaged';
  readonly headFileName: string;
  /** Describes any damage outside the rows. */
  readonly structuralDefect: () => string | undefined;
}

/** How many characters of events a scan reads before it yields to the event loop. */
const SLICE_LENGTH = 512 * 1024;

/**
 * Checks the integrity of a journal.
 * @throws storage errors that do not indicate corruption: locked, unreadable, missing
 */
export async function checkIntegrity(
  source: IntegritySource,
  timers: Timers,
): Promise<IntegrityResult> {
  const { persistedIndex } = source;
  const start = persistedIndex?.head();
  const checked =
    start && (await checkFrom(start, new StreamIndex(persistedIndex), source, timers));
  // The persisted index may itself be damaged, so a failed check is repeated from the start without
  // it.
  return checked?.kind === 'sound'
    ? checked
    : checkFrom(GENESIS, new StreamIndex(), source, timers);
}

async function checkFrom(
  start: ChainHead,
  index: StreamIndex,
  source: IntegritySource,
  timers: Timers,
): Promise<IntegrityResult> {
  let reached = start;
  try {
    const headRow = source.headRow();
    const knownHeads = [headRow, source.headFile].filter((head) => typeof head === 'object');
    const verifier = chainVerifier(index, knownHeads, start);
    let damage: Damage | undefined;
    try {
      damage = (await scanEvents(source, verifier, timers)) ?? verifier.end();
    } finally {
      reached = verifier.head();
    }
    // Events beyond the head row were never acknowledged, so they take precedence over any later
    // damage.
    damage = uncoveredEvents(reached, headRow) ?? damage;
    const defect = damage ? undefined : otherDefect(source, headRow);
    if (defect) damage = { sequence: reached.count + 1, reason: defect };
    return damage ? { kind: 'damaged', damage } : { kind: 'sound', head: reached, index };
  } catch (thrown) {
    if (!indicatesCorruption(thrown)) throw thrown;
    const damage = { sequence: reached.count + 1, reason: reasonOf(thrown) };
    return { kind: 'damaged', damage };
  }
}

/**
 * Feeds the verifier the rows after its current head, in order, up to the end or to `countMax`.
 * @returns the damage at which the scan stopped
 * @throws storage errors
 */
export async function scanEvents(
  { rowsAfter }: EventSource,
  verifier: ChainVerifier,
  timers: Timers,
  {
    countMax = Number.MAX_SAFE_INTEGER,
    pauseMs = 0,
  }: { readonly countMax?: number; readonly pauseMs?: number | undefined } = {},
): Promise<Damage | undefined> {
  for (;;) {
    let length = 0;
    for (const row of rowsAfter(verifier.head().count)) {
      if (length > SLICE_LENGTH || verifier.head().count >= countMax) break;
      const damage = verifier.accept(row);
      if (damage) return damage;
      length += (row.event as string).length;
    }
    if (length <= SLICE_LENGTH) return undefined;
    await new Promise<void>((resolve) => {
      if (pauseMs > 0) timers.after(pauseMs, resolve);
      else timers.immediate(resolve);
    });
  }
}

function uncoveredEvents(reached: ChainHead, headRow: ChainHead | 'damaged'): Damage | undefined {
  if (headRow === 'damaged' || reached.count <= headRow.count) return undefined;
  const sequence = headRow.count + 1;
  return {
    sequence,
    reason: 'the event comes after the last one that the journal recorded as committed',
  };
}

/**
 * Finds defects of a journal whose events all verify: its end cannot be confirmed, or the next
 * append could corrupt it.
 */
function otherDefect(
  { headFile, headFileName, structuralDefect }: IntegritySource,
  headRow: ChainHead | 'damaged',
): string | undefined {
  if (headRow === 'damaged') return 'the head record is damaged, so later events may be missing';
  if (typeof headFile !== 'object')
    return `${headFileName} is ${headFile}, so later events may be missing`;
  return structuralDefect();
}
