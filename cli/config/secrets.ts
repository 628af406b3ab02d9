/** `skein secrets` lists, sets and removes the secrets in the cluster's configuration. */
import { failure, printable, type Result, success } from '../../contracts/index.ts';
import { type ApplyReport, type ConfigView, destinationsOf } from '../../runtime/index.ts';
import { readStdin } from '../shared/input.ts';
import {
  bold,
  type GlobalOptions,
  green,
  printHint,
  printJson,
  printLine,
  printNote,
  reportError,
  shortTime,
} from '../shared/output.ts';
import { printReach } from '../shared/reach.ts';
import { clientOf } from '../shared/running.ts';
import { printTable } from '../shared/table.ts';
import { userName } from '../shared/user-name.ts';

export interface SecretOptions extends GlobalOptions {
  readonly force: boolean;
}

export interface SetSecretOptions extends SecretOptions {
  readonly hosts?: readonly string[];
  readonly skills?: readonly string[];
  readonly bodyFields?: readonly string[];
  readonly plain: boolean;
  readonly share: 'members' | 'all';
}

/** A secret without its value. */
interface ListedSecret extends Omit<SetSecretOptions, keyof SecretOptions> {
  readonly name: string;
  readonly by: string;
  readonly atMs: number;
}

const PREFIX = 'secrets/';

export async function listCommand({ data, json }: GlobalOptions): Promise<number> {
  const secrets = await secretsOf(data);
  if (!secrets.ok) return reportError(secrets.error, json);
  const rows = secrets.value.map(({ name, hosts, bodyFields, skills, share, atMs, by }) => [
    bold(printable(name)),
    printable((hosts?.join(' ') || '-') + (bodyFields ? ` (body: ${bodyFields.join(' ')})` : '')),
    printable(skills?.join(' ') ?? 'any'),
    share,
    shortTime(atMs),
    printable(by),
  ]);
  if (json) printJson(secrets.value);
  else if (rows.length === 0)
    printHint('The cluster stores no secret. To add one: skein secrets set NAME');
  else printTable(rows, { header: ['secret', 'hosts', 'skills', 'share', 'changed', 'by'] });
  return 0;
}

export async function setCommand(name: string, options: SetSecretOptions): Promise<number> {
  const { json, plain, share } = options;
  const value = await readValue();
  if (!value.ok) return reportError(value.error, json);
  const [hosts, skills, bodyFields] = [options.hosts, options.skills, options.bodyFields].map(
    (given) => given?.flatMap((each) => each.split(',')),
  );
  if (!hosts) printNote('warning: without --hosts, no request can carry this secret');
  return change(
    name,
    JSON.stringify({ value: value.value, hosts, bodyFields, skills, plain, share }),
    options,
  );
}

export async function removeCommand(name: string, options: SecretOptions): Promise<number> {
  const secrets = await secretsOf(options.data);
  if (!secrets.ok) return reportError(secrets.error, options.json);
  if (secrets.value.some((secret) => secret.name === name)) return change(name, null, options);
  const expected = 'the name of a secret (`skein secrets` lists them)';
  const unknown = failure('ARGUMENT_INVALID', { argument: 'name', found: name, expected });
  return reportError(unknown.error, options.json);
}

async function secretsOf(data: string): Promise<Result<readonly ListedSecret[]>> {
  const view = await clientOf(data).get<ConfigView>('/v1/config');
  if (!view.ok) return view;
  const items = view.value.items.filter(({ name }) => name.startsWith(PREFIX));
  return success(
    items.map(({ name, text, by, atMs }) => {
      const { hosts = [], skills, plain, share } = JSON.parse(text ?? '{}');
      return {
        name: name.slice(PREFIX.length),
        ...destinationsOf(hosts),
        skills,
        plain,
        share,
        by,
        atMs,
      };
    }),
  );
}

/** An argument would show the value in the process list, and a terminal would echo it. */
async function readValue(): Promise<Result<string>> {
  if (process.stdin.isTTY)
    return failure('ARGUMENT_INVALID', {
      argument: 'stdin',
      found: 'a terminal',
      expected: 'the value from a file or a pipe: skein secrets set NAME < FILE',
    });
  const text = await readStdin();
  return text.ok ? success(text.value.trim()) : text;
}

async function change(name: string, text: string | null, options: SecretOptions): Promise<number> {
  const { data, json, force } = options;
  const request = { items: { [PREFIX + name]: text }, by: userName(), force };
  const applied = await clientOf(data).post<ApplyReport>('/v1/config', request);
  if (!applied.ok) return reportError(applied.error, json);
  const { changes, nodes } = applied.value;
  if (json) printJson({ name, isChanged: changes.length > 0, nodes });
  else if (changes.length === 0) printLine('No changes.');
  else printLine(`${green(text === null ? 'removed' : 'set')} ${name}`);
  return printReach(nodes) ? 0 : 1;
}
