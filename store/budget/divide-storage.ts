/** Divides the storage that NATS offers among the streams of a cluster. Pure functions. */
import { MIB, STREAM_BYTES, type StreamKey } from '../../contracts/index.ts';

/** Size limits in bytes. */
export type StreamLimits = Readonly<Partial<Record<StreamKey, number>>>;

/** The rest stays free for a blob store, for other clients and for limits that are raised later. */
const SHARE = 0.75;
/** The operator's sizes apply only if they leave the other streams this part of their small size. */
const SQUEEZE = 0.25;

const sum = (keys: readonly StreamKey[], sizeOf: (key: StreamKey) => number): number =>
  keys.reduce((total, key) => total + sizeOf(key), 0);

/** Returns the storage from which every stream gets its full size. */
export const ampleStorage = (keys: readonly StreamKey[], chosen: StreamLimits): number =>
  Math.ceil(sum(keys, (key) => chosen[key] ?? STREAM_BYTES[key].ample / SHARE)) + MIB;

/** Returns a limit for each stream. The sizes that the operator has chosen come first, if they fit. */
export function divideStorage(
  offeredBytes: number,
  keys: readonly StreamKey[],
  chosen: StreamLimits,
): StreamLimits {
  const others = keys.filter((key) => chosen[key] === undefined);
  const left = offeredBytes - sum(keys, (key) => chosen[key] ?? 0);
  const fits = left >= SQUEEZE * sum(others, (key) => STREAM_BYTES[key].small);
  const shareOf = fits ? sharesOf(left * SHARE, others) : sharesOf(offeredBytes * SHARE, keys);
  const limitOf = (key: StreamKey): number =>
    fits ? (chosen[key] ?? shareOf(key)) : Math.min(chosen[key] ?? Infinity, shareOf(key));
  return Object.fromEntries(keys.map((key) => [key, limitOf(key)]));
}

/** Every stream reaches its small size before any grows towards its ample size. */
function sharesOf(bytes: number, keys: readonly StreamKey[]): (key: StreamKey) => number {
  const allSmall = sum(keys, (key) => STREAM_BYTES[key].small);
  const allAmple = sum(keys, (key) => STREAM_BYTES[key].ample);
  return (key) => {
    const { small, ample } = STREAM_BYTES[key];
    if (bytes >= allAmple) return ample;
    const share =
      bytes <= allSmall
        ? (small * bytes) / allSmall
        : small + ((ample - small) * (bytes - allSmall)) / (allAmple - allSmall);
    return Math.max(1, Math.floor(share / MIB)) * MIB;
  };
}
