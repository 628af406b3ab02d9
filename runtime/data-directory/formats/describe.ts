/**
 * Describes the format of a data directory for `doctor` and `validate`, without changing anything.
 */
import fs from 'node:fs';
import { isInCluster } from '../../../cluster/index.ts';
import { DATA_FORMAT, type Result, success } from '../../../contracts/index.ts';
import { isInterimFormat } from './cluster-format.ts';
import { detectFormat } from './detect.ts';
import { CONFLICT_KINDS, conflictsFile, hasClusterOriginals } from './format-1/layout.ts';

export interface FormatReport {
  /** A phrase such as `data format 2`. */
  readonly summary: string;
  readonly isPending: boolean;
  /** The files that list data which a migration could not use. */
  readonly conflictFiles: readonly string[];
}

/** Fails with DATA_TOO_NEW or FILE_UNREADABLE. */
export async function describeFormat(dataDir: string): Promise<Result<FormatReport>> {
  const detected = await detectFormat(dataDir);
  if (!detected.ok) return detected;
  const conflictFiles = CONFLICT_KINDS.map((kind) => conflictsFile(dataDir, kind)).filter((file) =>
    fs.existsSync(file),
  );
  const report = (summary: string, isPending: boolean) =>
    success({ summary, isPending, conflictFiles });
  if (!detected.value) return report('data format not recorded by the running release', false);
  const { format, clusterFormat = format } = detected.value;
  if (isInterimFormat(format) && isInCluster(dataDir))
    return report(`data format ${format}, until the upgrade to ${DATA_FORMAT} is finalised`, false);
  if (format < DATA_FORMAT)
    return report(`data format ${format}, migration to format ${DATA_FORMAT} pending`, true);
  const hasClusterState = clusterFormat === 1 ? hasClusterOriginals(dataDir) : isInCluster(dataDir);
  if (clusterFormat < format && hasClusterState)
    return report(`data format ${format}, migration of the cluster state pending`, true);
  return report(`data format ${format}`, false);
}
