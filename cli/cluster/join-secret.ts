/** `skein join-secret` and its subcommands. Only `generate` prints a secret. */
import { type JoinSecrets, newJoinSecret, readJoinSecret } from '../../cluster/index.ts';
import { invariant, type Result } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { admissionOf } from '../../ops/index.ts';
import {
  type GlobalOptions,
  printJson,
  printLine,
  printNote,
  reportError,
} from '../shared/output.ts';
import { printTable } from '../shared/table.ts';
import { inCluster, type MembersOptions, recordChanges } from './members.ts';

export interface RotateOptions extends MembersOptions {
  /** In milliseconds. */
  readonly grace: number;
}

export function generateCommand({ json }: GlobalOptions): number {
  const secret = newJoinSecret(realPorts.random);
  if (json) printJson({ secret });
  else printLine(secret);
  return 0;
}

export async function listCommand(options: MembersOptions): Promise<number> {
  return show(await inCluster(options, (access) => admissionOf(access).secrets()), options);
}

export async function rotateCommand(file: string, options: RotateOptions): Promise<number> {
  const next = readJoinSecret({ joinSecretFile: file }, 'file');
  if (!next.ok) return reportError(next.error, options.json);
  const secret = next.value;
  invariant(secret !== undefined, 'a file yields a secret');
  const rotated = await inCluster(options, (access) =>
    admissionOf(access).rotate(secret, options.grace),
  );
  const [slot] = rotated.ok ? rotated.value.slots : [];
  if (slot) await recordChanges(options, [{ type: 'join-secret.rotated', id: slot.id }]);
  const code = show(rotated, options);
  if (rotated.ok && !options.json)
    printNote('Put the new secret in the configuration of every node. They need no restart.');
  return code;
}

function show(found: Result<JoinSecrets>, { json }: GlobalOptions): number {
  if (!found.ok) return reportError(found.error, json);
  const secrets = found.value.slots.map(({ id, createdMs, untilMs }) => ({
    id,
    createdAt: new Date(createdMs).toISOString(),
    expiresAt: untilMs === undefined ? null : new Date(untilMs).toISOString(),
  }));
  if (json) printJson({ secrets });
  else
    printTable(
      secrets.map(({ id, createdAt, expiresAt }) => [id, createdAt, expiresAt ?? 'never']),
      { header: ['id', 'created', 'expires'] },
    );
  return 0;
}
