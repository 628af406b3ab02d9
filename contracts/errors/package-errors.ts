/**
 * Errors of building, verifying, signing and versioning skill packages. They are part of the table
 * in `error-table.ts`.
 */
import { badInput, type Mismatch, mismatch, row } from './error-row.ts';

export const PACKAGE_ERRORS = {
  PACKAGE_INVALID: badInput<Mismatch>(
    mismatch,
    'Rebuild the package with `skein skills pack`. `skein skills inspect` shows what a package contains.',
  ),
  PACKAGE_TAMPERED: row(
    'input',
    422,
    1,
    'final',
  )<{ package: string; reason: string }>(
    (d) => `package ${d.package} was modified after it was packed: ${d.reason}`,
    'Do not use this file. Get the package again from its author, or rebuild it from its source folder.',
  ),
  SIGNATURE_REFUSED: row(
    'input',
    403,
    1,
    'final',
  )<{
    package: string;
    why:
      | 'unsigned'
      | 'unknown-key'
      | 'wrong'
      | 'revoked'
      | 'expired'
      | 'too-early'
      | 'other-skills'
      | 'no-sandbox';
    reason: string;
  }>(
    (d) => `package ${d.package} is not trusted: ${d.reason}`,
    'The package needs a valid signature (`skein skills sign`) from a key that this node trusts. The operator lists the trusted keys, and the skills that may run without the sandbox, in trusted-signers.yaml.',
  ),
  SIGNER_KEY_UNUSABLE: row(
    'input',
    500,
    2,
    'final',
  )<{ file: string; reason: string }>(
    (d) => `the signing key in ${d.file} cannot be used: ${d.reason}`,
    'If the key is lost or damaged, create a new one with `skein skills keygen` and ask the operator to trust it.',
  ),
  VERSION_REFUSED: row(
    'input',
    409,
    2,
    'final',
  )<{ skill: string; version: string; reason: string }>(
    (d) => `version ${d.skill}@${d.version} was rejected: ${d.reason}`,
    'Changed content needs a new version that is higher than the existing ones; in the file of an actor, set `packageVersion`, and in that of a workflow, the option `version`. --allow-older publishes a lower version, and `skein skills remove` deletes a version that was added from a folder.',
  ),
  DEPLOYMENT_NOT_FOUND: row(
    'input',
    404,
    2,
    'final',
  )<{ deployment: string }>(
    (d) => `the tenant has no deployment ${d.deployment}`,
    'List the versions with `skein workflows deployments`, and give one in full. If a version was deleted because nothing used it, deploy its code again, or retry the run with `--new-code`.',
  ),
  DEPLOYMENT_REFUSED: row(
    'input',
    409,
    2,
    'final',
  )<{ deployment: string; reason: string }>(
    (d) => `deployment ${d.deployment} was refused: ${d.reason}`,
    'Nothing has changed. `skein workflows deployments` lists what is deployed, and `skein skills ls` the registered skills.',
  ),
  SKILL_BUILD_FAILED: row(
    'input',
    422,
    1,
    'final',
  )<{
    file: string;
    line?: number;
    column?: number;
    reason: string;
    /** Where the code threw while it was loaded, as `file:line:column`. */
    at?: string;
    /** Further problems, each as `file:line:column: reason`. */
    more?: readonly string[];
  }>(
    (d) =>
      [
        `${d.file}${d.line === undefined ? '' : `:${d.line}:${d.column ?? 1}`}: ${d.reason}`,
        ...(d.more ?? []),
      ].join('\n  '),
    'Correct the source at the location in the message.',
  ),
} as const;
