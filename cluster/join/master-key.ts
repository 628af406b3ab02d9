/**
 * A master key encrypts the cluster's keys in a data directory, and is itself kept elsewhere. A process obtains it once, before it
 * opens the directory, because the files are then read synchronously and in many places.
 */
import fs from 'node:fs';
import { resolve } from 'node:path';
import { failure, type Result, reasonOf, success } from '../../contracts/index.ts';
import { realPorts, runProgram } from '../../host/index.ts';
import { SealedValues } from '../../store/index.ts';

/** Where a master key comes from. Its first line encrypts, and any other lines are earlier keys, which only decrypt. */
export interface MasterKeySource {
  readonly masterKey?: string | undefined;
  readonly masterKeyFile?: string | undefined;
  /** A shell command that prints it. */
  readonly masterKeyCommand?: string | undefined;
}

const PREFIX = 'wrapped:';
const CONTEXT = 'skein master key 1';
const LENGTH_MIN = 32;
/** A key service that refuses a request may print a message, and still exit with 0. */
const KEY_TEXT = /^[\w+/=-]+$/;
const COMMAND_MS = 60_000;

const ciphers = new Map<string, readonly SealedValues[]>();

const refuse = (argument: string, found: string, expected: string): Result<never> =>
  failure('ARGUMENT_INVALID', { argument, found, expected });

/**
 * Lets this process read and write the keys in a directory. Returns the master key, or undefined if none is configured. Fails with
 * ARGUMENT_INVALID or FILE_UNREADABLE, which never quote it.
 */
export async function useMasterKey(
  dataDir: string,
  source: MasterKeySource,
): Promise<Result<string | undefined>> {
  const text = await obtain(source);
  if (!text.ok) return text;
  const keys = text.value?.trim().split(/\s*\n\s*/) ?? [];
  const wrong = keys.find((key) => key.length < LENGTH_MIN || !KEY_TEXT.test(key));
  if (wrong !== undefined)
    return refuse(
      'master key',
      wrong.length < LENGTH_MIN
        ? `a line of ${wrong.length} characters`
        : 'text that is neither base64 nor hexadecimal',
      `a line of at least ${LENGTH_MIN} random characters, such as \`openssl rand -base64 32\` prints`,
    );
  const { random } = realPorts;
  const cipherOf = (key: string) =>
    new SealedValues({ secret: Buffer.from(key), random, onForeign: () => undefined });
  if (keys.length > 0) ciphers.set(resolve(dataDir), keys.map(cipherOf));
  else ciphers.delete(resolve(dataDir));
  return text;
}

async function obtain(source: MasterKeySource): Promise<Result<string | undefined>> {
  const { masterKey, masterKeyFile: file, masterKeyCommand: command } = source;
  const given = [masterKey, file, command].filter((each) => each !== undefined);
  if (given.length > 1)
    return refuse(
      'master key',
      'several sources',
      'one of --master-key-file, --master-key-command and SKEIN_MASTER_KEY',
    );
  if (given.some((each) => typeof each !== 'string'))
    return refuse('master key', `a value of type ${typeof given[0]}`, 'a string');
  if (command !== undefined) return printedBy(command);
  try {
    return success(file === undefined ? masterKey : fs.readFileSync(file, 'utf8'));
  } catch (thrown) {
    return failure('FILE_UNREADABLE', { file: `${file}`, reason: reasonOf(thrown) });
  }
}

async function printedBy(command: string): Promise<Result<string>> {
  let printed = '';
  const { exitCode, output, fault } = await runProgram({
    file: '/bin/sh',
    args: ['-c', command],
    cwd: '.',
    timeoutMs: COMMAND_MS,
    onText: (text) => {
      printed += text;
    },
  });
  if (exitCode === 0) return success(output);
  // Whatever it has written to its standard output may be the key.
  const complaint = output === '' ? printed.trim().slice(-500) : '';
  const how = fault ?? `it exited with code ${exitCode}`;
  const found = `a command that failed (${[how, complaint].filter(Boolean).join(': ')})`;
  return refuse('--master-key-command', found, 'one that prints the key');
}

/** Returns a key as the directory's files are to store it. */
export function wrapKey(dataDir: string, key: string): string {
  const [cipher] = ciphers.get(resolve(dataDir)) ?? [];
  if (!cipher || key.startsWith(PREFIX)) return key;
  return PREFIX + Buffer.from(cipher.seal(CONTEXT, key)).toString('base64url');
}

/** @throws an Error that says what is missing, unless this process can decrypt the stored key */
export function unwrapKey(dataDir: string, stored: string): string {
  if (!stored.startsWith(PREFIX)) return stored;
  const bytes = Buffer.from(stored.slice(PREFIX.length), 'base64url');
  const known = ciphers.get(resolve(dataDir));
  const key = known?.map((cipher) => cipher.openBytes(CONTEXT, bytes)).find(Boolean);
  if (key) return key.toString();
  throw new Error(
    known
      ? 'it is encrypted with another master key. To change that key, give the new one and, on a second line, the old one'
      : 'it is encrypted with a master key. Pass --master-key-file or --master-key-command, or set their SKEIN_ variable',
  );
}
