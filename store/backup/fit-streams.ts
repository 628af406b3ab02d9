/** Lowers the size limits of a backup's streams for a NATS that is smaller than the original. */
import {
  formatSize,
  MIB,
  STREAM_KEYS,
  type StreamKey,
  streamKeyOf,
} from '../../contracts/index.ts';
import { divideStorage } from '../budget/divide-storage.ts';
import { holdStorage, releaseStorage } from '../budget/measure-storage.ts';
import { neededBytes, type RestoreTarget, type StreamSource } from './restore-stream.ts';

/** A restored stream should have room to grow, and gets less only if NATS has no more. */
const HEADROOMS = [1.5, 1.15, 1];

/** @throws the error of the NATS client. */
export async function fitStreams(
  streams: readonly StreamSource[],
  cluster: string,
  { jsm, replicas, onNotice }: RestoreTarget,
): Promise<readonly StreamSource[]> {
  const bytes = streams.reduce((sum, { config }) => sum + Math.max(0, config.max_bytes), MIB);
  const offered = await holdStorage(jsm, cluster, { bytes, replicas });
  await releaseStorage(jsm, cluster);
  if (offered >= bytes) return streams;
  const limits = HEADROOMS.map((headroom) => limitsOf(streams, offered, headroom)).find(Boolean);
  return streams.map((stream) => {
    const { config } = stream;
    const max_bytes = limits?.get(stream) ?? config.max_bytes;
    if (max_bytes >= config.max_bytes) return stream;
    onNotice(
      `NATS cannot reserve ${formatSize(config.max_bytes)} for ${config.name}, so its limit is now ${formatSize(max_bytes)}.`,
    );
    return { ...stream, config: { ...config, max_bytes } };
  });
}

/** Each stream gets what its messages need, and its share of the rest. */
function limitsOf(
  streams: readonly StreamSource[],
  offered: number,
  headroom: number,
): ReadonlyMap<StreamSource, number> | undefined {
  const needOf = (stream: StreamSource): number =>
    Math.ceil((neededBytes(stream) * headroom) / MIB) * MIB;
  const left = streams.reduce((rest, stream) => rest - needOf(stream), offered);
  if (left < streams.length * MIB) return undefined;
  const shares = divideStorage(left, STREAM_KEYS, {});
  const shareOf = ({ config }: StreamSource): number =>
    shares[streamKeyOf(config.name) as StreamKey] ?? MIB;
  return new Map(streams.map((stream) => [stream, needOf(stream) + shareOf(stream)]));
}
