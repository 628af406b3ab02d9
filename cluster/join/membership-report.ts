/**
 * The result of the membership check. It travels as a comment in the `members` file, because the
 * nodes of a group learn about their membership only from that file.
 */
import { FileChanges } from '../../host/index.ts';
import { readMemberFile } from '../../transport/index.ts';

/** What the check has found. It is empty for a member without problems. */
export interface MembershipReport {
  /** Why the data directory is not a member. */
  readonly refusal?: string | undefined;
  /** A problem that does not affect the running nodes. */
  readonly warning?: string | undefined;
}

const KINDS = ['refusal', 'warning'] as const;

export const reportLines = (report: MembershipReport): readonly string[] =>
  KINDS.flatMap((kind) => (report[kind] ? `# ${kind}: ${report[kind].replaceAll('\n', ' ')}` : []));

/** Returns a function that gives the current report in a `members` file. */
export function followReport(file: string): () => MembershipReport {
  const changes = new FileChanges(file);
  let report: MembershipReport = {};
  return () => {
    if (!changes.hasChanged()) return report;
    try {
      const found = readMemberFile(file).matchAll(/^# (refusal|warning): (.+)$/gm);
      report = Object.fromEntries(Array.from(found, ([, kind, text]) => [kind, text]));
    } catch {
      // The file's owner recreates it within a second. The last report stands until then.
    }
    return report;
  };
}
