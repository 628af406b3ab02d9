/** `skein serve` runs the HTTP gateway, and `skein tenants` lists who uses it. */

import { existsSync, readFileSync, watchFile } from 'node:fs';
import { ControlClient } from '../../api/control/client.ts';
import { ApiKeys, type HttpServer, type HttpTls, startGateway } from '../../api/http/index.ts';
import {
  decodeText,
  failure,
  printable,
  type Result,
  reasonOf,
  success,
} from '../../contracts/index.ts';
import { loadHttpExtensions } from '../../features.ts';
import { openParentPipe, realPorts } from '../../host/index.ts';
import {
  CachedConfig,
  type QueryAnswers,
  type Tenant,
  type TenantEntry,
  TenantLimits,
} from '../../runtime/index.ts';
import { askJournals } from '../shared/ask-node.ts';
import {
  bold,
  type GlobalOptions,
  printJson,
  printLine,
  printNote,
  reportError,
} from '../shared/output.ts';
import { onStopSignal } from '../shared/stop-signals.ts';
import { printTable, type Row } from '../shared/table.ts';

const RUNS_MAX = 1_000;
const RENEWAL_MS = 2_000;

export interface ServeOptions extends GlobalOptions {
  readonly host: string;
  readonly port: number;
  readonly name: readonly string[];
  readonly behindProxy?: boolean;
  readonly supervised?: boolean;
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  readonly tlsClientCa?: string;
}

export async function serveCommand(options: ServeOptions): Promise<number> {
  const { data, json, host, port } = options;
  const parent = options.supervised ? openParentPipe() : undefined;
  if (parent && !parent.ok) return reportError(parent.error, json);
  // The gateway exits with its parent, because the next parent starts its own.
  let closeServer = async (): Promise<void> => undefined;
  parent?.value.onClose(() => void closeServer().finally(() => process.exit(0)));
  // The environment variable holds all names in one string.
  const names = options.name.flatMap((each) => each.split(/[\s,]+/));
  if (!existsSync(data)) {
    const reason = 'the directory does not exist; `skein up` creates it';
    return reportError(failure('FILE_UNREADABLE', { file: data, reason }).error, json);
  }
  const tls = tlsFrom(options);
  if (!tls.ok) return reportError(tls.error, json);
  const started = await startGateway({
    dataDir: data,
    host,
    port,
    names,
    tls: tls.value,
    behindProxy: options.behindProxy,
    extensions: await loadHttpExtensions(),
    warn: (message) => printNote(`warning: ${message}`),
  });
  if (!started.ok) return reportError(started.error, json);
  const { url, close, renew, hasKeys } = started.value;
  closeServer = close;
  watchTls(options, renew);
  if (json) printJson({ ready: { url, pid: process.pid } });
  else printLine(`Serving ${data} at ${bold(url)}. Press Ctrl-C to stop.`);
  if (!hasKeys && !parent)
    printNote(`There are no API keys yet. To create one: skein keys create NAME --data ${data}`);
  await new Promise<void>((stopped) => onStopSignal(async () => stopped()));
  await close();
  return 0;
}

/**
 * Reloads the TLS files when they change. A reload can fail until both certificate and key have
 * been replaced.
 */
function watchTls(options: ServeOptions, renew: HttpServer['renew']): void {
  const reload = (): void => {
    const read = tlsFrom(options);
    if (read.ok && !read.value) return;
    const renewed = read.ok && read.value ? renew(read.value) : read;
    if (renewed.ok) printNote('Reloaded the TLS certificate.');
    else printNote(`warning: ${renewed.error?.message}; keeping the previous certificate`);
  };
  for (const file of [options.tlsCert, options.tlsKey, options.tlsClientCa])
    if (file !== undefined) watchFile(file, { interval: RENEWAL_MS, persistent: false }, reload);
}

/** Returns undefined if TLS is not configured. Fails with ARGUMENT_INVALID or FILE_UNREADABLE. */
function tlsFrom({ tlsCert, tlsKey, tlsClientCa }: ServeOptions): Result<HttpTls | undefined> {
  if (tlsCert === undefined && tlsKey === undefined && tlsClientCa === undefined)
    return success(undefined);
  if (tlsCert === undefined || tlsKey === undefined) {
    const found = 'only one of them';
    return failure('ARGUMENT_INVALID', {
      argument: '--tls-cert and --tls-key',
      found,
      expected: 'both',
    });
  }
  let file = tlsCert;
  const readIn = (wanted: string): string => {
    file = wanted;
    const decoded = decodeText(readFileSync(wanted));
    if (!decoded.ok) throw new Error(decoded.reason);
    return decoded.text;
  };
  try {
    const own = { cert: readIn(tlsCert), key: readIn(tlsKey) };
    return success(tlsClientCa === undefined ? own : { ...own, clientCa: readIn(tlsClientCa) });
  } catch (thrown) {
    return failure('FILE_UNREADABLE', { file, reason: reasonOf(thrown) });
  }
}

/** Lists the tenants that were created at run time, or have a key, an open run or an entry in `tenants.yaml`. */
export async function tenantsCommand({ data, json }: GlobalOptions): Promise<number> {
  const keys = new ApiKeys(data, realPorts).list();
  const shared = new CachedConfig(data).current().get('tenants');
  const terms = new TenantLimits(
    data,
    () => undefined,
    () => shared,
  ).all();
  const open = await askJournals(data, { kind: 'runs', isOpen: true, limit: RUNS_MAX });
  for (const read of [keys, terms, open]) if (!read.ok) return reportError(read.error, json);
  if (!keys.ok || !terms.ok || !open.ok) return 1;
  const day = new Date(realPorts.clock.wallMs()).toISOString().slice(0, 10);
  // These two are only available from a running node.
  const stored = await storedTenants(new ControlClient(data));
  const found = await new ControlClient(data).post<QueryAnswers['spent']>('/v1/queries', {
    kind: 'spent',
    day,
  });
  const spent = found.ok ? found.value : {};
  const of = (each: { readonly tenant: string }): string => each.tenant;
  const names = [
    ...keys.value.map(of),
    ...open.value.map(of),
    ...Object.keys(terms.value),
    ...stored.keys(),
  ];
  const tenants = [...new Set(names)].sort().map((name) => ({
    name,
    keys: keys.value.filter((key) => of(key) === name).length + (stored.get(name)?.keys ?? 0),
    state: stored.get(name)?.state,
    openRuns: open.value.filter((run) => of(run) === name).length,
    spentToday: spent[name] ?? null,
    terms: { ...(terms.value[name] ?? terms.value['*']), ...stored.get(name)?.settings },
  }));
  if (json) printJson(tenants);
  else if (tenants.length === 0)
    printLine('No tenants. To create one: skein keys create NAME --tenant TENANT');
  else printTable(tenants.map(tenantRow), { fit: 'wrap' });
  return 0;
}

async function storedTenants(node: ControlClient): Promise<ReadonlyMap<string, TenantEntry>> {
  const all = new Map<string, TenantEntry>();
  for (let after: string | undefined = ''; after !== undefined; ) {
    const page: Result<TenantEntry[]> = await node.post('/v1/tenant-lists', {
      prefix: '',
      after,
      limit: 1_000,
    });
    if (!page.ok) break;
    for (const entry of page.value) all.set(entry.name, entry);
    after = page.value.at(-1)?.name;
  }
  return all;
}

interface TenantSummary {
  readonly state: TenantEntry['state'] | undefined;
  readonly name: string;
  readonly keys: number;
  readonly openRuns: number;
  readonly spentToday: QueryAnswers['spent'][string] | null;
  readonly terms: Tenant;
}

function tenantRow({
  name,
  state = 'active',
  keys,
  openRuns,
  spentToday,
  terms,
}: TenantSummary): Row {
  const { runsAtOnce, runsPerSecond, tokensPerDay, costPerDay, skills, grants } = terms;
  const limits = [
    ...(state === 'active' ? [] : [state]),
    ...(runsAtOnce === undefined ? [] : [`${runsAtOnce} concurrent runs`]),
    ...(runsPerSecond === undefined ? [] : [`${runsPerSecond} runs/s`]),
    ...(tokensPerDay === undefined ? [] : [`${tokensPerDay} tokens/day`]),
    ...(costPerDay === undefined ? [] : [`model cost ${costPerDay}/day`]),
    ...(skills ? [`skills ${skills.join(', ')}`] : []),
    ...(grants ? [`grants ${Object.keys(grants).join(', ')}`] : []),
  ];
  const has = name === '*' ? 'all other tenants' : `${keys} keys, ${openRuns} open runs`;
  const used = spentToday
    ? `; today ${spentToday.tokens} tokens, cost ${Number(spentToday.cost.toPrecision(4))}`
    : '';
  const summary = `${has}${used}${limits.length === 0 ? '' : `; limits: ${limits.join(', ')}`}`;
  return [bold(printable(name)), printable(summary)];
}
