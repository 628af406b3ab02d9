/** `skein tenants`: lists the tenants of a data directory or of a remote cluster. */
import { ControlClient } from '../../api/control/client.ts';
import type { RemoteApi } from '../../api/control/remote-api.ts';
import { ApiKeys } from '../../api/http/index.ts';
import { printable, type Result, success } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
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
  printHint,
  printJson,
  printNote,
  reportError,
} from '../shared/output.ts';
import { remoteOf } from '../shared/remote.ts';
import { printTable, type Row } from '../shared/table.ts';

const RUNS_MAX = 1_000;
const PAGE = 1_000;

export function tenantsCommand(options: GlobalOptions): Promise<number> {
  const remote = remoteOf();
  return remote ? listRemote(remote, options) : listLocal(options);
}

async function listRemote(remote: RemoteApi, { json }: GlobalOptions): Promise<number> {
  type Page = { readonly tenants: readonly Pick<TenantEntry, 'name' | 'state'>[] };
  const tenants = await allPages(async (after) => {
    const query = new URLSearchParams({ limit: String(PAGE), ...(after && { after }) });
    const page = await remote.call<Page>('GET', `/v1/tenants?${query}`);
    return page.ok ? success(page.value.tenants) : page;
  });
  if (!tenants.ok) return reportError(tenants.error, json);
  if (json) printJson(tenants.value);
  else
    printTable(tenants.value.map(({ name, state }) => [bold(printable(name)), printable(state)]));
  return 0;
}

/** Lists the tenants that were created at run time, or have a key, an open run or an entry in `tenants.yaml`. */
async function listLocal({ data, json }: GlobalOptions): Promise<number> {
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
  const listed = await allPages<TenantEntry>((after) =>
    new ControlClient(data).post('/v1/tenant-lists', { prefix: '', after, limit: PAGE }),
  );
  if (!listed.ok) {
    const isStopped = listed.error.code === 'NODE_UNREACHABLE';
    const why = isStopped
      ? 'that needs a running node; start one with `skein up`'
      : listed.error.message;
    printNote(`warning: tenants that were created at run time are not listed: ${why}`);
  }
  const stored = new Map(listed.ok ? listed.value.map((entry) => [entry.name, entry]) : []);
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
    printHint(
      listed.ok
        ? 'No tenants. To create one: skein keys create NAME --tenant TENANT'
        : 'No API key, open run or entry of tenants.yaml names a tenant.',
    );
  else printTable(tenants.map(tenantRow), { fit: 'wrap' });
  return 0;
}

async function allPages<Entry extends { readonly name: string }>(
  read: (after: string) => Promise<Result<readonly Entry[]>>,
): Promise<Result<readonly Entry[]>> {
  const all: Entry[] = [];
  for (;;) {
    const page = await read(all.at(-1)?.name ?? '');
    if (!page.ok) return page;
    if (page.value.length === 0) return success(all);
    all.push(...page.value);
  }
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
  const { runsAtOnce, runsPerSecond, tokensPerDay, costPerDay, skills, grants, weight } = terms;
  const limits = [
    ...(state === 'active' ? [] : [state]),
    ...(weight === undefined ? [] : [`weight ${weight}`]),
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
