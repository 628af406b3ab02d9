/**
 * Grants a skill its declared capabilities after the user confirms. The user is asked again only
 * when they change.
 */

import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { dirname, join, relative, resolve } from 'node:path';
import { parseDocument } from 'yaml';
import {
  failure,
  type Result,
  reasonOf,
  type SkillManifest,
  sleep,
  success,
} from '../../contracts/index.ts';
import { makeFolder, readTextFile, realPorts } from '../../host/index.ts';
import { readTrustedSigners } from '../../skills/index.ts';
import { askUser, confirmOnce } from '../shared/confirm.ts';
import { bold, printNote } from '../shared/output.ts';

export interface ConsentOptions {
  readonly data: string;
  readonly signers?: string | undefined;
  /** The user passed `--yes`. */
  readonly yes?: boolean;
}

/** This is longer than the interval at which a node reloads its trusted signers. */
const RELOAD_MS = 1_000;
/** Capabilities that are granted without asking the user. */
const HARMLESS: ReadonlySet<string> = new Set(['log', 'clock', 'random']);

/** Returns the declared capabilities that need confirmation. */
export function requestedCapabilities(
  { capabilities = {} }: Pick<SkillManifest, 'capabilities'>,
  input: unknown,
): Readonly<Record<string, unknown>> {
  const asked = Object.entries(capabilities).filter(
    ([capability, request]) => request !== false && !HARMLESS.has(capability),
  );
  const requests = asked.map(([name, request]) => [
    name,
    name === 'secret' ? narrowedSecrets(request, input) : narrowed(request, input),
  ]);
  return Object.fromEntries(requests.filter(([, request]) => request !== undefined));
}

/** Narrows a wildcard to the secret that the input names in `secret`. Undefined means none. */
function narrowedSecrets(request: unknown, input: unknown): unknown {
  const { names, reveal } = request as {
    readonly names: readonly string[];
    readonly reveal?: boolean;
  };
  if (reveal || !names.includes('*')) return request;
  const { secret } = Object(input);
  const found = names.flatMap((name) =>
    name !== '*' ? name : typeof secret === 'string' ? secret : [],
  );
  return found.length > 0 ? { names: found } : undefined;
}

/** Returns the grants for a skill, after asking the user if they have not been confirmed before. */
export async function grantsFor(
  place: string,
  { name, capabilities, sandbox }: SkillManifest,
  options: ConsentOptions,
  input: unknown = null,
): Promise<Result<object>> {
  const grants = requestedCapabilities({ capabilities }, input);
  if (sandbox === false && place.includes('/')) {
    const named = await trustFolder(resolve(place), name, options);
    if (!named.ok) return named;
  }
  const harmless = {
    ...(capabilities?.clock && { clock: true }),
    ...(capabilities?.random && { random: true }),
  };
  if (Object.keys(grants).length === 0) return success(harmless);
  const requests = Object.entries(grants).map(([capability, request]) =>
    request === true ? capability : `${capability} ${JSON.stringify(request)}`,
  );
  const agreed = await confirmOnce(`${place} ${JSON.stringify(grants)}`, {
    lines: [
      `${bold(name)} requests these capabilities:`,
      ...requests.map((request) => `  ${request}`),
    ],
    question: 'Grant them? [y/N] ',
    what: `${name} requests ${requests.join(', ')}`,
    isAgreed: options.yes ?? false,
  });
  return agreed.ok ? success({ ...harmless, ...grants }) : agreed;
}

/** Whether a host is a loopback address or `localhost`. */
export const isLoopbackHost = (host: string): boolean =>
  /^(localhost|127(\.\d+){3}|\[::1\])(:\d+)?$/.test(host);

/**
 * Narrows a host wildcard to the hosts in the input. Naming a loopback host also allows private
 * addresses.
 */
function narrowed(request: unknown, input: unknown): unknown {
  const { hosts } = Object(request) as { readonly hosts?: readonly string[] };
  if (!hosts) return request;
  const found = hosts.includes('*') ? hostsIn(input) : hosts;
  const own = found.some(isLoopbackHost) ? { privateAddresses: true } : {};
  return { ...Object(request), hosts: found, ...own };
}

const hostsIn = (value: unknown): readonly string[] => {
  if (typeof value === 'object' && value !== null) return Object.values(value).flatMap(hostsIn);
  return typeof value === 'string' && /^https?:/.test(value) && URL.canParse(value)
    ? [new URL(value).host]
    : [];
};

/**
 * Adds a folder to the list of those that may run without the sandbox. This needs a confirmation on
 * the terminal, and `--yes` is not enough. Nodes reload the file, and report an error if the folder
 * is missing from it.
 */
async function trustFolder(
  folder: string,
  name: string,
  { data, signers }: ConsentOptions,
): Promise<Result<void>> {
  const file = resolve(signers ?? join(data, 'trusted-signers.yaml'));
  const found = existsSync(file) ? readTextFile(file) : success('signers: []\n');
  if (!found.ok) return found;
  const text = found.value;
  const read = readTrustedSigners(text, file);
  if (!read.ok) return read;
  if (read.value.folders.includes(folder) || process.stdin.isTTY !== true)
    return success(undefined);
  const words = `${bold(name)} requests to run without the sandbox, with all of your user's permissions.`;
  if (!(await askUser([words], 'Allow this for its folder? [y/N] ')))
    return failure('RUN_CANCELLED', { reason: `you declined to run ${name} without the sandbox` });
  const document = parseDocument(text);
  const { folders } = read.value;
  if (folders.length === 0) document.set('withoutSandbox', [folder]);
  else document.addIn(['withoutSandbox'], folder);
  try {
    makeFolder(dirname(file));
    await writeFile(file, document.toString());
  } catch (thrown) {
    return failure('FILE_UNWRITABLE', { file, reason: reasonOf(thrown) });
  }
  printNote(`Added the folder to ${relative('.', file)}.`);
  await sleep(realPorts.timers, RELOAD_MS);
  return success(undefined);
}
