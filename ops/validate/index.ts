/**
 * `skein validate`: read-only checks of the conditions that must hold before a node is relied on.
 */
import { reasonOf } from '../../contracts/index.ts';
import {
  fail,
  type ValidationCheck,
  type ValidationContext,
  type ValidationReport,
} from './check.ts';
import {
  deadLettersCheck,
  membersCheck,
  natsCheck,
  nodeCheck,
  partitionsCheck,
  refusedPacketsCheck,
  sandboxesCheck,
  threadsCheck,
} from './running.ts';
import {
  actorsCheck,
  clusterFileCheck,
  dataDirectoryCheck,
  failureRulesCheck,
  journalCheck,
  keyValueCheck,
  lineageCheck,
  memberKeysCheck,
  memoriesCheck,
  natsConfigCheck,
  nodeKeyCheck,
  policyCheck,
  signersCheck,
  skillsCheck,
  tenantsCheck,
  termsCheck,
} from './stored.ts';

export type { ValidationContext, ValidationReport } from './check.ts';

const allChecks = (featureChecks: readonly ValidationCheck[]): readonly ValidationCheck[] => [
  dataDirectoryCheck,
  journalCheck,
  keyValueCheck,
  actorsCheck,
  memoriesCheck,
  skillsCheck,
  signersCheck,
  failureRulesCheck,
  tenantsCheck,
  termsCheck,
  ...featureChecks,
  lineageCheck,
  nodeKeyCheck,
  memberKeysCheck,
  natsConfigCheck,
  policyCheck,
  clusterFileCheck,
  nodeCheck,
  threadsCheck,
  sandboxesCheck,
  natsCheck,
  membersCheck,
  partitionsCheck,
  refusedPacketsCheck,
  deadLettersCheck,
];

/** Runs all checks in order. Never rejects: a check that throws counts as failed. */
export async function validate(
  context: ValidationContext,
  onCheck: (report: ValidationReport) => void = () => undefined,
): Promise<readonly ValidationReport[]> {
  const { clock } = context.ports;
  const reports: ValidationReport[] = [];
  for (const { id, run } of allChecks(context.featureChecks)) {
    const sinceMs = clock.monotonicMs();
    const result = await run(context).catch((thrown: unknown) =>
      fail(
        `the check itself failed: ${reasonOf(thrown)}`,
        'This is a bug in Skein. Please report it.',
      ),
    );
    const report = { id, ...result, elapsedMs: clock.monotonicMs() - sinceMs };
    reports.push(report);
    onCheck(report);
  }
  return reports;
}
