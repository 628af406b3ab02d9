/** Decides what the findings about a cluster's streams mean, and what to record. Pure functions. */
import type { Finding } from './inspect-stream.ts';
import type { StorageRecord } from './read-storage-record.ts';

/** The start of the reason why a node waits for streams whose data may be intact. */
export const NOT_LOADED = 'NATS has not loaded some streams';

const NAMED_MAX = 3;

export type Findings = ReadonlyMap<string, Finding>;
/** Why the streams may not be used, if there is a reason. */
export type Verdict = Pick<StorageRecord, 'loss' | 'awaited'>;

/** Returns whether only an operator can end the loss. */
export const isFinal = ({ loss, awaited }: Verdict): boolean => loss !== undefined && !awaited;

/** Returns whether a node's reason to refuse the streams is that data is known to be lost. */
export const isDataLost = (loss: string | undefined): boolean =>
  loss !== undefined && !loss.startsWith(NOT_LOADED);

function listOf(items: readonly string[]): string {
  const more = items.length > NAMED_MAX ? [`${items.length - NAMED_MAX} more streams`] : [];
  return [...items.slice(0, NAMED_MAX), ...more].join(', ');
}

export function verdictOn(findings: Findings, recorded: Verdict): Verdict {
  const lost: string[] = [];
  const awaited: Record<string, number> = {};
  let hasData = false;
  for (const [stream, finding] of findings) {
    if (finding.kind === 'lost') lost.push(finding.what);
    if (finding.kind === 'absent') awaited[stream] = finding.sequence;
    if (finding.kind === 'intact' && finding.mark) hasData = true;
  }
  const absent = Object.keys(awaited);
  const described = listOf([...absent.map((stream) => `${stream} is missing or empty`), ...lost]);
  if (lost.length > 0) return { loss: isDataLost(recorded.loss) ? recorded.loss : described };
  const isBack = (stream: string): boolean => findings.get(stream)?.kind === 'intact';
  if (!Object.keys(recorded.awaited ?? {}).every(isBack))
    return { loss: recorded.loss, awaited: recorded.awaited };
  if (absent.length === 0) return {};
  return { loss: hasData ? `${NOT_LOADED}: ${listOf(absent)}` : described, awaited };
}

/** Returns the record with the streams that are in use and their limits, and without a loss. */
export function healthyRecord(
  { loss: _loss, awaited: _awaited, ...record }: StorageRecord,
  findings: Findings,
): StorageRecord {
  const used = new Set(record.used);
  const limits = { ...record.limits };
  for (const [stream, finding] of findings) {
    if (finding.kind !== 'intact') continue;
    if (finding.mark) used.add(stream);
    if (finding.maxBytes !== undefined) limits[stream] = finding.maxBytes;
  }
  return used.size === 0 ? record : { ...record, used: [...used], limits };
}
