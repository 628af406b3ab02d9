/** Checks that the policy file on disk is the policy in force, and that the nodes agree on policy and secrets. */

import { join } from 'node:path';
import { fileStamp } from '../../host/index.ts';
import { DIFFERENCE_ADVICE, describeDifferences } from '../../runs/index.ts';
import type { NodeStatus, PolicyStatus } from '../../runtime/index.ts';
import { POLICY_FILE, readPolicyFile } from '../../sandbox/index.ts';
import { type Check, type Finding, fail, ok, warn } from './check.ts';

const ADVICE = '`skein policy check FILE` lists every problem with its line number.';

export const policyCheck: Check = {
  layer: 'policy',
  needs: [],
  run: async ({ status, asked = [], dataDir }) => {
    const findings = status
      ? [inForce(status.policy)]
      : asked.map((node) => inForce(node.status.policy, `${node.name}: `));
    const [first] = findings;
    const statuses = status ? [status] : asked.map((node) => node.status);
    if (first)
      return findings.find(({ verdict }) => verdict === 'fail') ?? differing(statuses) ?? first;
    const file = join(dataDir, POLICY_FILE);
    if (fileStamp(file) === undefined) return ok(WITHOUT_FILE);
    const read = await readPolicyFile(file);
    return read.ok
      ? ok(`${file} is valid`)
      : fail(`a node would deny everything: ${read.error.message}`, ADVICE);
  },
};

/** A difference may be intended, as between independent operators, so it is only a warning. */
function differing(statuses: readonly NodeStatus[]): Finding | undefined {
  const differences = statuses.find((each) => each.differences?.length)?.differences;
  return (
    differences &&
    warn(`the nodes differ in ${describeDifferences(differences)}`, `${DIFFERENCE_ADVICE}.`)
  );
}

function inForce(
  { decidedBy, problem, file, policies }: PolicyStatus,
  where: string = '',
): Finding {
  if (decidedBy === 'denied') return fail(`${where}everything is denied: ${problem}`, ADVICE);
  if (problem !== null)
    return fail(`${where}the previous policy is still in force: ${problem}`, ADVICE);
  return ok(decidedBy === 'file' ? `${file}, ${policies} policies` : WITHOUT_FILE);
}

const WITHOUT_FILE = "there is no policy file, so each run's grants apply";
