/** The output that `skein backup` and `skein restore` share. */
import { counted } from '../../contracts/index.ts';
import { realClock } from '../../host/index.ts';
import type { BackupSummary } from '../../ops/index.ts';
import { roundedSize } from '../../runs/history/storage-usage.ts';
import { printNote } from '../shared/output.ts';

const PROGRESS_MS = 2_000;

/** Returns a function that prints the current step to stderr every few seconds. */
export function progressPrinter(): (text: string) => void {
  let dueMs = realClock.monotonicMs() + PROGRESS_MS;
  return (text) => {
    if (realClock.monotonicMs() < dueMs) return;
    dueMs = realClock.monotonicMs() + PROGRESS_MS;
    printNote(text);
  };
}

export function describeContents(summary: BackupSummary): string {
  const { files, bytes, cluster, streams, blobs, atMs } = summary;
  const messages = streams.reduce((sum, each) => sum + each.messages, 0);
  const parts = [
    files > 0 && counted(files, 'file'),
    cluster !== null &&
      `${counted(streams.length, 'stream')} of cluster ${cluster} with ${counted(messages, 'message')}`,
    blobs !== null && `${counted(blobs, 'object')} of the blob store`,
  ];
  const contents = parts.filter(Boolean).join(' and ') || 'no files';
  return `${contents} (${roundedSize(bytes)}), as of ${new Date(atMs).toISOString()}`;
}
