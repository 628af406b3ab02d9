/** An operator who writes a node's policy and decides its approvals. */
import { hash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { seededRandom } from '../../chaos/environment/index.ts';
import { valueIn } from '../../contracts/index.ts';
import type { SkeinNode } from '../../runtime/index.ts';
import { actionHash, voteBytes } from '../../sandbox/index.ts';
import { keyText, newSeed } from '../../transport/index.ts';
import { signerKey } from './packages.ts';
import { until } from './until.ts';

const key = signerKey(53);
const fields = `1 ${Buffer.from(newSeed(seededRandom(53))).toString('hex')}`;
/** The approver's private key, as `skein skills keygen` writes it. */
export const APPROVER_KEY_FILE = `skein-signer-key ${fields} ${hash('sha256', fields).slice(0, 16)}\n`;

/** Writes a policy and its one approver into a folder, and returns the path of the policy. */
export function writePolicy(folder: string, policy: string): string {
  const approvers = `approvers:\n  - { name: ada, publicKey: ${keyText(key.publicKey)} }\n`;
  writeFileSync(join(folder, 'approvers.yaml'), approvers);
  writeFileSync(join(folder, 'policy.cedar'), policy);
  return join(folder, 'policy.cedar');
}

/** Waits until this many approvals are pending, and returns them. */
export const pendingApprovals = (node: SkeinNode, count = 1) =>
  until(`${count} approvals are pending`, async () => {
    const pending = valueIn(await node.approvals.list()).filter(({ state }) => state === 'waiting');
    return pending.length === count && pending;
  });

export async function decide(node: SkeinNode, approval: string, verdict: 'approve' | 'deny') {
  const ballot = { by: 'ada', verdict };
  const shown = valueIn(await node.approvals.show(approval));
  // Like the CLI and the client, it signs what it is shown, and not the hash that the node claims.
  const own = actionHash({ name: shown.call, args: shown.args }, shown.request.principal);
  const signed = key.sign(voteBytes({ ...shown, actionHash: own }, ballot));
  const signature = Buffer.from(signed).toString('base64');
  valueIn(await node.approvals.vote({ approval, ...ballot, signature }));
}
