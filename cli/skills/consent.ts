/** A skill gets what its manifest asks for when whoever runs it agrees: they are asked once, and again when it asks for more. */

import { readFile, writeFile } from 'node:fs/promises';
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
import { makeFolder, realPorts } from '../../host/index.ts';
import { readTrustedSigners } from '../../skills/index.ts';
import { agreeOnce, askUser } from '../runs/plan-consent.ts';
import { bold, printNote } from '../shared/output.ts';

export interface ConsentOptions {
  readonly data: string;
  readonly signers?: string | undefined;
  /** The user has said so on the command line. */
  readonly yes?: boolean;
}

/** A node looks at its trusted signers more often. */
const READ_AGAIN_MS = 1_000;
/** Everybody has these. */
const HARMLESS: ReadonlySet<string> = new Set(['log', 'clock', 'random']);

/** What a skill asks for, as far as somebody has to agree. */
export function wishesOf(
  { capabilities = {} }: Pick<SkillManifest, 'capabilities'>,
  input: unknown,
): Readonly<Record<string, unknown>> {
  const asked = Object.entries(capabilities).filter(
    ([capability, wish]) => wish !== false && !HARMLESS.has(capability),
  );
  return Object.fromEntries(asked.map(([name, wish]) => [name, narrowed(wish, input)]));
}

/** What the manifest asks for, when the user agrees: asked once, and again when it asks for more. */
export async function grantsFor(
  place: string,
  { name, capabilities, sandbox }: SkillManifest,
  options: ConsentOptions,
  input: unknown = null,
): Promise<Result<object>> {
  const grants = wishesOf({ capabilities }, input);
  if (sandbox === false && place.includes('/')) {
    const named = await nameFolder(resolve(place), name, options);
    if (!named.ok) return named;
  }
  if (Object.keys(grants).length === 0) return success({});
  const wishes = Object.entries(grants).map(([capability, wish]) =>
    wish === true ? capability : `${capability} ${JSON.stringify(wish)}`,
  );
  const agreed = await agreeOnce(`${place} ${JSON.stringify(grants)}`, {
    lines: [`${bold(name)} asks for`, ...wishes.map((wish) => `  ${wish}`)],
    question: 'Grant it? [y/N] ',
    what: `${name} asks for ${wishes.join(', ')}`,
    isAgreed: options.yes ?? false,
  });
  return agreed.ok ? success(grants) : agreed;
}

/** Whether a host is this machine. */
export const isOwnMachine = (host: string): boolean =>
  /^(localhost|127(\.\d+){3}|\[::1\])(:\d+)?$/.test(host);

/** Where a skill takes any host, those that its input names are meant. Who names a host of this machine means that too. */
function narrowed(wish: unknown, input: unknown): unknown {
  const { hosts } = Object(wish) as { readonly hosts?: readonly string[] };
  if (!hosts) return wish;
  const found = hosts.includes('*') ? hostsIn(input) : hosts;
  const own = found.some(isOwnMachine) ? { privateAddresses: true } : {};
  return { ...Object(wish), hosts: found, ...own };
}

const hostsIn = (value: unknown): readonly string[] => {
  if (typeof value === 'object' && value !== null) return Object.values(value).flatMap(hostsIn);
  return typeof value === 'string' && /^https?:/.test(value) && URL.canParse(value)
    ? [new URL(value).host]
    : [];
};

/**
 * Without the sandbox runs what the operator of the node has named, who is the user here: at the terminal they are asked, and `--yes` is not enough.
 * Nodes read the file again by themselves, and say what is missing where nobody was asked.
 */
async function nameFolder(
  folder: string,
  name: string,
  { data, signers }: ConsentOptions,
): Promise<Result<void>> {
  const file = resolve(signers ?? join(data, 'trusted-signers.yaml'));
  const text = await readFile(file, 'utf8').catch(() => 'signers: []\n');
  const read = readTrustedSigners(text, file);
  if (!read.ok) return read;
  if (read.value.folders.includes(folder) || process.stdin.isTTY !== true)
    return success(undefined);
  const words = `${bold(name)} asks to run without the sandbox, with all that you may do yourself.`;
  if (!(await askUser([words], 'Let it, from this folder? [y/N] ')))
    return failure('RUN_CANCELLED', { reason: `you said no: ${name} runs without the sandbox` });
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
  printNote(`${relative('.', file)} names this folder now`);
  await sleep(realPorts.timers, READ_AGAIN_MS);
  return success(undefined);
}
