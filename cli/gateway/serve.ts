/** `skein serve`: lets programs ask a node or a group by HTTP, until Ctrl-C; `skein keys`: who may. */
import { existsSync, readFileSync, watchFile } from 'node:fs';
import { ControlClient } from '../../api/control/client.ts';
import {
  API_KEYS_FILE,
  type ApiKey,
  ApiKeys,
  type HttpServer,
  type HttpTls,
  startHttpServer,
} from '../../api/http/index.ts';
import { failure, printable, type Result, reasonOf, success } from '../../contracts/index.ts';
import { openParentPipe, realPorts } from '../../host/index.ts';
import { VERSION } from '../../host/package-file.ts';
import { type QueryAnswers, readTenants, type Tenant } from '../../runtime/index.ts';
import { askJournals } from '../shared/ask-node.ts';
import {
  bold,
  dim,
  folded,
  type GlobalOptions,
  printJson,
  printLine,
  printNote,
  reportError,
  shortTime,
} from '../shared/output.ts';
import { onStopSignal } from '../shared/stop-signals.ts';

const RUNS_MAX = 1_000;
const RENEWAL_MS = 2_000;

export interface ServeOptions extends GlobalOptions {
  readonly host: string;
  readonly port: number;
  readonly name: readonly string[];
  readonly supervised?: boolean;
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  readonly tlsClientCa?: string;
}

export async function serveCommand(options: ServeOptions): Promise<number> {
  const { data, json, host, port } = options;
  const parent = options.supervised ? openParentPipe() : undefined;
  if (parent && !parent.ok) return reportError(parent.error, json);
  // Whoever has started it is gone, and the next one begins a door of its own.
  parent?.value.onClose(() => process.exit(0));
  // A variable has them all in one text.
  const names = options.name.flatMap((each) => each.split(/[\s,]+/));
  if (!existsSync(data)) {
    const reason = 'there is no such folder: skein up makes it';
    return reportError(failure('FILE_UNREADABLE', { file: data, reason }).error, json);
  }
  const keys = new ApiKeys(data, realPorts, ({ message }) =>
    printNote(`${message}; the keys from before open what they did`),
  );
  const known = keys.list();
  if (!known.ok) return reportError(known.error, json);
  const tls = tlsFrom(options);
  if (!tls.ok) return reportError(tls.error, json);
  const started = await startHttpServer({
    dataDir: data,
    keys,
    host,
    port,
    names,
    ports: realPorts,
    ...(tls.value ? { tls: tls.value } : {}),
    version: VERSION,
    onTrouble: ({ message }) =>
      printNote(`${message}; what was sound before holds, and without that nothing is begun`),
  });
  if (!started.ok) return reportError(started.error, json);
  const { url, close, renew } = started.value;
  watchTls(options, renew);
  if (json) printJson({ ready: { url, pid: process.pid } });
  else printLine(`${data} is served at ${bold(url)}. Ctrl-C ends it.`);
  if (known.value.length === 0 && !parent)
    printNote(`nobody has a key yet: skein keys create NAME --data ${data} makes one`);
  await new Promise<void>((stopped) => onStopSignal(async () => stopped()));
  await close();
  return 0;
}

/** Certificates are renewed while the door is open. Of two files that belong together one may come first. */
function watchTls(options: ServeOptions, renew: HttpServer['renew']): void {
  const again = (): void => {
    const read = tlsFrom(options);
    if (read.ok && !read.value) return;
    const renewed = read.ok && read.value ? renew(read.value) : read;
    if (renewed.ok) printNote('the certificate is renewed: whoever comes in now sees it');
    else printNote(`${renewed.error?.message}; the certificate before it holds`);
  };
  for (const file of [options.tlsCert, options.tlsKey, options.tlsClientCa])
    if (file !== undefined) watchFile(file, { interval: RENEWAL_MS, persistent: false }, again);
}

/** Undefined: none is wanted. Failures: ARGUMENT_INVALID, FILE_UNREADABLE. */
function tlsFrom({ tlsCert, tlsKey, tlsClientCa }: ServeOptions): Result<HttpTls | undefined> {
  if (tlsCert === undefined && tlsKey === undefined && tlsClientCa === undefined)
    return success(undefined);
  if (tlsCert === undefined || tlsKey === undefined) {
    const found = 'one without the other';
    return failure('ARGUMENT_INVALID', {
      argument: '--tls-cert and --tls-key',
      found,
      expected: 'both',
    });
  }
  let file = tlsCert;
  const readIn = (wanted: string): string => {
    file = wanted;
    return readFileSync(wanted, 'utf8');
  };
  try {
    const own = { cert: readIn(tlsCert), key: readIn(tlsKey) };
    return success(tlsClientCa === undefined ? own : { ...own, clientCa: readIn(tlsClientCa) });
  } catch (thrown) {
    return failure('FILE_UNREADABLE', { file, reason: reasonOf(thrown) });
  }
}

/** Those that have a key, runs that are not over, or a line in `tenants.yaml`. */
export async function tenantsCommand({ data, json }: GlobalOptions): Promise<number> {
  const keys = new ApiKeys(data, realPorts).list();
  const terms = readTenants(data);
  const open = await askJournals(data, { kind: 'runs', isOpen: true, limit: RUNS_MAX });
  for (const read of [keys, terms, open]) if (!read.ok) return reportError(read.error, json);
  if (!keys.ok || !terms.ok || !open.ok) return 1;
  const day = new Date(realPorts.clock.wallMs()).toISOString().slice(0, 10);
  // A node that does not run spends nothing, and is not asked.
  const found = await new ControlClient(data).post<QueryAnswers['spent']>('/v1/queries', {
    kind: 'spent',
    day,
  });
  const spent = found.ok ? found.value : {};
  const of = (each: { readonly tenant: string }): string => each.tenant;
  const names = [...keys.value.map(of), ...open.value.map(of), ...Object.keys(terms.value)];
  const tenants = [...new Set(names)].sort().map((name) => ({
    name,
    keys: keys.value.filter((key) => of(key) === name).length,
    openRuns: open.value.filter((run) => of(run) === name).length,
    spentToday: spent[name] ?? null,
    terms: terms.value[name] ?? terms.value['*'] ?? {},
  }));
  if (json) printJson(tenants);
  else if (tenants.length === 0) printLine('there are none yet: skein keys create NAME --tenant T');
  else for (const tenant of tenants) showTenant(tenant);
  return 0;
}

interface SeenTenant {
  readonly name: string;
  readonly keys: number;
  readonly openRuns: number;
  readonly spentToday: QueryAnswers['spent'][string] | null;
  readonly terms: Tenant;
}

function showTenant({ name, keys, openRuns, spentToday, terms }: SeenTenant): void {
  const { runsAtOnce, runsPerSecond, tokensPerDay, costPerDay, skills, grants } = terms;
  const may = [
    ...(runsAtOnce === undefined ? [] : [`${runsAtOnce} runs at once`]),
    ...(runsPerSecond === undefined ? [] : [`${runsPerSecond} begun a second`]),
    ...(tokensPerDay === undefined ? [] : [`${tokensPerDay} tokens a day`]),
    ...(costPerDay === undefined ? [] : [`models for ${costPerDay} a day`]),
    ...(skills ? [`skills ${skills.join(', ')}`] : []),
    ...(grants ? [`grants of ${Object.keys(grants).join(', ')}`] : []),
  ];
  const has = name === '*' ? 'all others' : `${keys} keys, ${openRuns} runs that are not over`;
  const used = spentToday
    ? `; today ${spentToday.tokens} tokens for ${Number(spentToday.cost.toPrecision(4))}`
    : '';
  const said = `${has}${used}${may.length === 0 ? '' : `; may have ${may.join(', ')}`}`;
  printLine(`${bold(printable(name).padEnd(12))} ${folded(printable(said), 13)}`);
}

export interface CreateKeyOptions extends GlobalOptions, Pick<ApiKey, 'tenant' | 'role'> {
  readonly for?: number;
}

export async function createKeyCommand(name: string, options: CreateKeyOptions): Promise<number> {
  const { data, json, tenant, role, for: forMs } = options;
  const expiresAtMs = forMs === undefined ? null : realPorts.clock.wallMs() + forMs;
  const key = new ApiKeys(data, realPorts).create({ name, tenant, role, expiresAtMs });
  if (!key.ok) return reportError(key.error, json);
  if (json) printJson({ key: key.value });
  else {
    printLine(key.value);
    printNote('it is shown this once: nobody can read it again');
  }
  return 0;
}

export async function listKeysCommand({ data, json }: GlobalOptions): Promise<number> {
  const keys = new ApiKeys(data, realPorts).list();
  if (!keys.ok) return reportError(keys.error, json);
  const seen = keys.value.map(({ hash: _, ...key }) => key);
  if (json) printJson(seen);
  else if (seen.length === 0) printLine('there are no keys: skein keys create NAME makes one');
  else for (const key of seen) showKey(key);
  return 0;
}

function showKey({ id, name, tenant, role, createdAtMs, expiresAtMs }: Omit<ApiKey, 'hash'>): void {
  const isOver = expiresAtMs !== null && expiresAtMs <= realPorts.clock.wallMs();
  const until =
    expiresAtMs === null ? '' : `, ${isOver ? 'over since' : 'until'} ${shortTime(expiresAtMs)}`;
  const about = `${role} of ${tenant}, made ${shortTime(createdAtMs)}${until}`;
  printLine(`${bold(id)}  ${folded(`${printable(name)}: ${dim(about)}`, 10)}`);
}

export async function revokeKeyCommand(
  wanted: string,
  { data, json }: GlobalOptions,
): Promise<number> {
  const revoked = new ApiKeys(data, realPorts).revoke(wanted);
  if (!revoked.ok) return reportError(revoked.error, json);
  const { id, name } = revoked.value;
  if (json) printJson({ revoked: id });
  else
    printLine(`${printable(name)} (${id}) opens nothing any more; ${API_KEYS_FILE} is without it`);
  return 0;
}
