/** Finds the format of a data directory, also of one that was written before there were markers. */
import fs from 'node:fs';
import { join } from 'node:path';
import { DATA_FORMAT, type Result, success } from '../../contracts/index.ts';
import { journalOrigin } from '../../store/index.ts';
import { format1NodesIn } from './format-1/layout.ts';
import { type FormatMarker, readMarker, refuseNewerData } from './marker.ts';

/** The last format that was written without a marker. */
const LAST_UNMARKED = 2;

/**
 * Changes nothing. Returns undefined when the directory has no marker and a running process has locked its journal.
 * Failures: DATA_TOO_NEW, FILE_UNREADABLE.
 */
export async function detectFormat(dataDir: string): Promise<Result<FormatMarker | undefined>> {
  const accepted = refuseNewerData(dataDir);
  if (!accepted.ok) return accepted;
  const marker = readMarker(dataDir);
  if (!marker.ok || marker.value) return marker;
  const has = (name: string): boolean => fs.existsSync(join(dataDir, name));
  if (format1NodesIn(dataDir).length > 0 || has('nats/node.nk')) return success({ format: 1 });
  if (!has('journal.db')) return success({ format: has('nodes') ? LAST_UNMARKED : DATA_FORMAT });
  const origin = await journalOrigin(join(dataDir, 'journal.db'));
  if (!origin.ok) return origin;
  if (origin.value === 'in use') return success(undefined);
  return success({ format: origin.value === 'format 1' ? 1 : LAST_UNMARKED });
}
