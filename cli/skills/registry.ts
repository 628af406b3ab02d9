/** `skein skills publish`, `ls`, `remove` and `yank`: read and change the skill registry. */

import { resolve } from 'node:path';
import {
  failure,
  printable,
  type RemovalResult,
  type Result,
  success,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import type { RegistryReport } from '../../runtime/index.ts';
import type { RegistryEntry } from '../../skills/index.ts';
import { askNode } from '../shared/ask-node.ts';
import { addressed } from '../shared/hints.ts';
import {
  bold,
  dim,
  type GlobalOptions,
  green,
  printJson,
  printLine,
  red,
  reportError,
} from '../shared/output.ts';
import { printImpact } from '../shared/print-impact.ts';
import { clientOf } from '../shared/running.ts';
import { printTable } from '../shared/table.ts';
import { userName } from '../shared/user-name.ts';

interface Published {
  readonly name: string;
  readonly version: string;
  readonly contentHash: string;
}

/** A node of an earlier release reports no impact. */
type Changed = Partial<RemovalResult> | null;

/** Names the user for the audit log. Nodes up to release 454d930a refuse that field, and are asked again without it. */
async function askAsUser<T>(data: string, path: string, body: object): Promise<Result<T>> {
  const answer = await askNode<T>(data, { path, body: { ...body, by: userName() } });
  const isRefused = !answer.ok && answer.error.code === 'ARGUMENT_INVALID';
  return isRefused && /\/by:/.test(answer.error.message)
    ? askNode<T>(data, { path, body })
    : answer;
}

export interface PublishOptions extends GlobalOptions {
  readonly allowOlder?: boolean;
}

export async function publishCommand(path: string, options: PublishOptions): Promise<number> {
  const { encodePackage, readPackageFile } = await import('../../skills/index.ts');
  const read = await readPackageFile(resolve(path));
  if (!read.ok) return reportError(read.error, options.json);
  const text = Buffer.from(encodePackage(read.value)).toString();
  const { allowOlder = false } = options;
  const answer = await askAsUser<Published>(options.data, '/v1/packages', {
    package: text,
    allowOlder,
  });
  if (!answer.ok) return reportError(answer.error, options.json);
  const { name, version, contentHash } = answer.value;
  if (options.json) printJson(answer.value);
  else printLine(`${green('published')} ${name}@${version}, content ${contentHash.slice(0, 12)}`);
  return 0;
}

export async function removeCommand(named: string, options: GlobalOptions): Promise<number> {
  const wanted = await versionIn(named);
  if (!wanted.ok) return reportError(wanted.error, options.json);
  const { name, version } = wanted.value;
  const request = { path: '/v1/removals', body: { name, version, by: userName() } };
  const removed = await askNode<Changed>(options.data, request);
  if (!removed.ok) return reportError(removed.error, options.json);
  const { impact = [] } = removed.value ?? {};
  if (options.json) printJson({ name, version, ...(impact.length > 0 && { impact }) });
  else printLine(`${green('removed')} ${named}; this version can be added again`);
  if (!options.json) printImpact(impact);
  const { shareChange } = await import('../shared/reach.ts');
  await shareChange(options.data, `skills/${name}@${version}`);
  return 0;
}

export async function versionIn(
  named: string,
): Promise<Result<{ readonly name: string; readonly version: string }>> {
  const { valid } = await import('semver');
  const at = named.lastIndexOf('@');
  const [name, version] = [named.slice(0, at), named.slice(at + 1)];
  if (at > 0 && valid(version) !== null) return success({ name, version });
  const expected = 'NAME@VERSION with an exact version';
  return failure('ARGUMENT_INVALID', { argument: 'skill', found: named, expected });
}

export interface YankOptions extends GlobalOptions {
  readonly undo?: boolean;
  readonly reason?: string;
}

export async function yankCommand(named: string, options: YankOptions): Promise<number> {
  const wanted = await versionIn(named);
  if (!wanted.ok) return reportError(wanted.error, options.json);
  const { name, version } = wanted.value;
  const reason = options.undo ? null : (options.reason ?? 'no reason was given');
  const answer = await askAsUser<Changed>(options.data, '/v1/yanks', { name, version, reason });
  if (!answer.ok) return reportError(answer.error, options.json);
  const { impact = [] } = answer.value ?? {};
  if (options.json)
    printJson({ name, version, yanked: reason, ...(impact.length > 0 && { impact }) });
  else if (reason === null) printLine(`${green('restored')} ${named}`);
  else printLine(`${green('yanked')} ${named}; ranges skip it, but the exact version still runs`);
  if (!options.json) printImpact(impact);
  return 0;
}

export async function listSkillsCommand(options: GlobalOptions): Promise<number> {
  const report = await registryReport(options);
  if (!report.ok) return reportError(report.error, options.json);
  const { entries, isFollowing, signersProblem } = report.value;
  if (options.json) {
    printJson(entries);
    return 0;
  }
  const rows = entries.flatMap((entry) => [
    [bold(`${entry.name}@${entry.version}`), printable(entry.description)],
    ...notesOf(entry).map((note) => `  ${note}`),
  ]);
  printTable(rows, { header: ['skill', 'description'], fit: 'wrap' });
  if (isFollowing === false)
    printLine(red("The cluster registry is unavailable. This list is the node's local copy."));
  if (signersProblem !== null) printLine(red(`Cannot load the trusted signers: ${signersProblem}`));
  return 0;
}

export function notesOf(entry: RegistryEntry): readonly string[] {
  const { origin, signer, yanked, refused, isSandboxed, isPromoted } = entry;
  return [
    ...(entry.isWorkflow ? [dim(addressed(`run the workflow with: skein run ${entry.name}`))] : []),
    ...(isPromoted ? ['promoted: the default version'] : []),
    ...(signer === null ? [] : [dim(`signed by ${printable(signer)}`)]),
    ...(origin === 'added' ? [dim(`added from a ${entry.isWorkflow ? 'file' : 'folder'}`)] : []),
    ...(isSandboxed ? [] : ['runs without the sandbox']),
    ...(yanked === null ? [] : [`yanked: ${printable(yanked)}`]),
    ...(refused === null ? [] : [red(`cannot run: ${printable(refused)}`)]),
  ];
}

/** Reads the registry from the running node or group, or else from the data directory. */
export async function registryReport(options: GlobalOptions): Promise<Result<RegistryReport>> {
  const remote = await clientOf(options.data).get<RegistryReport>('/v1/registry');
  if (remote.ok || remote.error.code !== 'NODE_UNREACHABLE') return remote;
  const { nodeDirsIn } = await import('../../runtime/data-directory/index.ts');
  const { openRegistry } = await import('../../runtime/index.ts');
  const { signersOf } = await import('./signing.ts');
  const signers = await signersOf(options);
  if (!signers.ok) return signers;
  const { wallMs } = realPorts.clock;
  const trust = { signers: () => signers.value, wallMs };
  // In a stopped group, every node has the same registry, so the first one is read.
  const [own = options.data, ofNode = own] = nodeDirsIn(options.data);
  const registry = await openRegistry({ dataDir: ofNode }, trust);
  if (!registry.ok) return registry;
  return success({ entries: registry.value.entries(), isFollowing: null, signersProblem: null });
}
