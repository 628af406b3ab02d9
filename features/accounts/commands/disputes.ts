/** `skein dispute`: lists results that spot checks found wrong, and lets anyone re-check them. */

import {
  type EachNodeOptions,
  type NodeClients,
  withNodes,
} from '../../../cli/shared/each-node.ts';
import { readJson, writeNewJson } from '../../../cli/shared/files.ts';
import {
  bold,
  type GlobalOptions,
  green,
  printJson,
  printLine,
  printNote,
  reportError,
  shortTime,
} from '../../../cli/shared/output.ts';
import { printTable } from '../../../cli/shared/table.ts';
import { userName } from '../../../cli/shared/user-name.ts';
import { failure, preview, valueIn } from '../../../contracts/index.ts';
import { realPorts, realProcesses } from '../../../host/index.ts';
import { startSandbox } from '../../../sandbox/index.ts';

import { type DisputeFile, readDispute, verifyDispute } from '../dispute-file.ts';
import type { ListedDispute } from '../ledger/tables.ts';

/** Returns all disputes, oldest first, each with a client for the node that opened it. */
export async function disputesOf(nodes: NodeClients) {
  const asked = nodes.map(async ({ ask }) =>
    (await ask<ListedDispute[]>('disputes')).map((dispute) => ({ ...dispute, ask })),
  );
  return (await Promise.all(asked)).flat().sort((a, b) => a.atMs - b.atMs);
}

export const disputeCommand = (
  id: string | undefined,
  to: string | undefined,
  options: EachNodeOptions,
) =>
  withNodes(options, async (nodes) => {
    const all = await disputesOf(nodes);
    if (id === undefined) {
      if (options.json) printJson(all);
      else if (all.length === 0) printLine('No disputes.');
      else all.forEach(show);
      return 0;
    }
    const found = all.find((each) => each.id === id || each.task.startsWith(`${id}/`));
    if (!found) return valueIn(failure('DISPUTE_NOT_FOUND', { id }));
    const file = to ?? `${found.id}.json`;
    valueIn(writeNewJson(file, await found.ask<DisputeFile>('dispute', { id: found.id })));
    if (options.json) printJson({ dispute: found.id, file });
    else printLine(`${green('written')} ${file}`);
    printNote('The file contains the skill, the input of the call and the service responses.');
    printNote(`To check it on any machine: npx skein dispute replay ${file}`);
    return 0;
  });

function show(dispute: ListedDispute): void {
  const { id, atMs, claim, operator, skill, task, charged, isLate, isDismissed } = dispute;
  const units = charged.reduce((sum, { amount }) => sum + BigInt(amount), 0n);
  const did = claim.role === 'work' ? 'answered' : 'verified';
  const state = isDismissed ? 'dismissed' : `open, ${units} charged`;
  printLine(`${bold(id)}  ${shortTime(atMs)}  ${state}`);
  printLine(
    `  ${claim.node} ${did} ${skill} wrongly${operator ? `; its operator is ${operator}` : ''}`,
  );
  printLine(`  in ${task}, detected ${isLate ? 'after' : 'before'} the result was used`);
}

export const dismissCommand = (id: string, options: EachNodeOptions) =>
  withNodes({ ...options, changes: true }, async (nodes) => {
    const meant = (await disputesOf(nodes)).filter((each) =>
      [each.id, each.claim.node].includes(id),
    );
    if (meant.length === 0) return valueIn(failure('DISPUTE_NOT_FOUND', { id }));
    for (const { id: dispute, ask, isDismissed } of meant) {
      await ask('order', { kind: 'dismiss', dispute, note: `by ${userName()}` });
      if (!options.json)
        printLine(`${green('dismissed')} ${dispute}${isDismissed ? ' before' : ''}`);
    }
    if (options.json) printJson({ dismissed: meant.map((each) => each.id) });
    return 0;
  });

const VERDICTS = {
  wrong: 'upheld: the result is wrong',
  right: 'not upheld: the result is correct',
  unproven: 'not upheld: re-executing the call here did not prove the result wrong',
} as const;

/** @returns 0 if the dispute is upheld */
export async function replayCommand(file: string, { json }: GlobalOptions): Promise<number> {
  const read = readJson(file);
  if (!read.ok) return reportError(read.error, json);
  const dispute = readDispute(read.value);
  if (typeof dispute === 'string')
    return reportError(failure('DISPUTE_INVALID', { file, reason: dispute }).error, json);
  const sandbox = await startSandbox({ ports: realPorts, processes: realProcesses, warmHosts: 0 });
  if (!sandbox.ok) return reportError(sandbox.error, json);
  const { verdict, here } = await verifyDispute(dispute, sandbox.value);
  await sandbox.value.close();
  const { claim, manifest, question, answer } = dispute;
  const lines = {
    'signed by': `${claim.node}, for ${claim.keeper}`,
    call: `${manifest.name}@${manifest.version} ${preview(question.input)}`,
    claimed: preview(answer),
    replayed: here?.ok ? preview(here.value) : `${here?.error.message}`,
  };
  if (json) printJson({ verdict, claim, answer, here });
  else {
    printLine(bold(VERDICTS[verdict]));
    printTable(Object.entries(lines), { fit: 'wrap' });
  }
  return verdict === 'wrong' ? 0 : 1;
}
