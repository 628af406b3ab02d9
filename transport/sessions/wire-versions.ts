/**
 * Wire version negotiation: two nodes use the highest version that both support. Each hello carries
 * its sender's range. The hello format is the same in every version, so incompatible nodes can
 * still report the mismatch. Versions before 4 did not encrypt packets and are not supported.
 */
import { failure, type Result, success } from '../../contracts/index.ts';

/** The lowest and highest supported wire version. */
export type WireRange = readonly [min: number, max: number];

/**
 * The versions that this build supports. A new version must widen the range, because nodes are
 * upgraded one at a time.
 */
export const WIRE_VERSIONS: WireRange = [4, 4];

const VERSION_MAX = 65_535;

/** Returns the highest version in both ranges. Fails with WIRE_VERSION_MISMATCH. */
export function commonVersion(peer: string, ours: WireRange, theirs: WireRange): Result<number> {
  const highest = Math.min(ours[1], theirs[1]);
  if (highest >= Math.max(ours[0], theirs[0])) return success(highest);
  return failure('WIRE_VERSION_MISMATCH', {
    peer,
    ours: rangeText(ours),
    theirs: rangeText(theirs),
  });
}

export const rangeText = ([min, max]: WireRange): string =>
  min === max ? `${min}` : `${min}-${max}`;

export const isWireRange = (value: unknown): value is WireRange =>
  Array.isArray(value) && value.length === 2 && value.every(isVersion) && value[0] <= value[1];

const isVersion = (value: unknown): boolean =>
  Number.isInteger(value) && (value as number) >= 0 && (value as number) <= VERSION_MAX;
