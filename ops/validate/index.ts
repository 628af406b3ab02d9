/**
 * `skein validate`: read-only checks of the conditions that must hold before a node is relied on.
 */
import { reasonOf } from '../../contracts/index.ts';
import { fail, type Gate, type GateReport, type GateWorld } from './gate.ts';
import {
  deadLettersGate,
  membersGate,
  natsGate,
  nodeGate,
  refusedPacketsGate,
  sandboxesGate,
  threadsGate,
} from './running.ts';
import {
  actorsGate,
  clusterFileGate,
  dataDirectoryGate,
  failureRulesGate,
  journalGate,
  keyValueGate,
  lineageGate,
  memberKeysGate,
  memoriesGate,
  natsConfigGate,
  nodeKeyGate,
  policyGate,
  signersGate,
  skillsGate,
  tenantsGate,
  termsGate,
} from './stored.ts';

export type { GateReport, GateWorld } from './gate.ts';

const allChecks = (featureChecks: readonly Gate[]): readonly Gate[] => [
  dataDirectoryGate,
  journalGate,
  keyValueGate,
  actorsGate,
  memoriesGate,
  skillsGate,
  signersGate,
  failureRulesGate,
  tenantsGate,
  termsGate,
  ...featureChecks,
  lineageGate,
  nodeKeyGate,
  memberKeysGate,
  natsConfigGate,
  policyGate,
  clusterFileGate,
  nodeGate,
  threadsGate,
  sandboxesGate,
  natsGate,
  membersGate,
  refusedPacketsGate,
  deadLettersGate,
];

/** Runs all checks in order. Never rejects: a check that throws counts as failed. */
export async function validate(
  world: GateWorld,
  onGate: (report: GateReport) => void = () => undefined,
): Promise<readonly GateReport[]> {
  const { clock } = world.ports;
  const reports: GateReport[] = [];
  for (const { id, look } of allChecks(world.featureChecks)) {
    const sinceMs = clock.monotonicMs();
    const result = await look(world).catch((thrown: unknown) =>
      fail(
        `the check itself failed: ${reasonOf(thrown)}`,
        'This is a bug in Skein. Please report it.',
      ),
    );
    const report = { id, ...result, elapsedMs: clock.monotonicMs() - sinceMs };
    reports.push(report);
    onGate(report);
  }
  return reports;
}
