/**
 * Installs a scenario's application on a live cluster, through a gateway in this process. Each of its tenants is a
 * new tenant of the cluster, so its code and its fakes never replace those of a real application.
 */
import { startGateway } from '../../../../api/http/index.ts';
import { LIMITS, type TenantId, valueIn } from '../../../../contracts/index.ts';
import { realPorts } from '../../../../host/index.ts';
import { type App, type AroundTool, connect } from '../../../app.ts';
import { SkeinClient } from '../../../client.ts';
import { tenantsOf } from '../plan.ts';
import { DEPLOYMENT, definedNames, type Release } from '../releases.ts';
import {
  type Installation,
  type InstallOptions,
  type OpenRun,
  REPLICAS,
  type Reminder,
  type Stage,
} from '../stage.ts';
import type { Scenario } from '../types.ts';
import { evaluate } from './probes.ts';

const LISTED_MAX = 100;
const randomHex = (bytes: number): string => realPorts.random.bytes(bytes).toHex();

export class LiveStage implements Stage {
  readonly timers = realPorts.timers;
  readonly clock = realPorts.clock;
  readonly random = realPorts.random;
  readonly idPrefix = `${randomHex(3)}-`;
  readonly releases: readonly Release[];
  readonly probe = evaluate;
  readonly enter: Stage['enter'] = async (_name, code) => code();
  readonly #scenario: Scenario;
  readonly #keys: ReadonlyMap<string, string>;
  readonly #admins = new Map<string, App>();
  readonly #uploaded = new Set<string>();
  #gateway: { readonly url: string; readonly close: () => Promise<void> } | undefined;

  constructor(scenario: Scenario, releases: readonly Release[]) {
    this.#scenario = scenario;
    this.releases = releases;
    this.#keys = new Map(tenantsOf(scenario).map((tenant) => [tenant, randomHex(32)]));
  }

  /** Returns the cluster's name for one of the scenario's tenants. */
  readonly tenantOf = (name: string): string => `chaos-${this.idPrefix}${name}`;

  /** Creates the tenants. Rejects if the cluster refuses that. */
  async open(dataDir: string): Promise<void> {
    const callers = [...this.#keys].map(([name, key]) => {
      const tenant = this.tenantOf(name) as TenantId;
      const serves = { tools: ['*'] };
      return [key, { id: randomHex(4), name: DEPLOYMENT, role: 'admin', tenant, serves }] as const;
    });
    const options = { dataDir, host: '127.0.0.1', port: 0, ownCallers: new Map(callers) };
    this.#gateway = valueIn(await startGateway({ ...options, warn: () => undefined }));
    for (const [name, key] of this.#keys) {
      const admin = await connect({ url: this.#gateway.url, key });
      await admin.tenant(this.tenantOf(name)).configure(this.#scenario.tenants?.[name]);
      this.#admins.set(name, admin);
    }
  }

  readonly install = async (options: InstallOptions): Promise<Installation> => {
    const { tenant, release, tools } = options;
    const { upload } = this.releases[release] as Release;
    const admin = this.#admins.get(tenant) as App;
    const { impact } = await (this.#uploaded.has(`${tenant} ${upload.version}`)
      ? admin.deployments.rollBack(DEPLOYMENT, upload.version)
      : admin.deploy(upload));
    this.#uploaded.add(`${tenant} ${upload.version}`);
    const aroundTool: AroundTool = (attempt, run) => {
      // As in a simulation, a tool sees the name that the scenario has given to the tenant.
      Object.assign(attempt.ctx, { tenant });
      return options.aroundTool(attempt, run);
    };
    const endpoint = { url: this.#gateway?.url ?? '', key: this.#keys.get(tenant) };
    const replica = { name: DEPLOYMENT, workflows: upload, tools, aroundTool, onError: () => {} };
    const replicas = await Promise.all(
      Array.from({ length: REPLICAS }, () => connect({ ...endpoint, ...replica })),
    );
    // A client's requests outlive the replicas that a deploy replaces, so they have a connection of their own.
    return {
      app: admin,
      impact,
      close: async () => void (await Promise.all(replicas.map((each) => each.close()))),
    };
  };

  readonly openRuns = async (): Promise<readonly OpenRun[]> => {
    const open = this.#admins.entries().map(async ([name, admin]) => {
      const own = admin.tenant(this.tenantOf(name)).runs;
      const { runs } = await own.list({ state: 'open' }, { limit: LISTED_MAX });
      return Promise.all(runs.map(({ id }) => admin.run(id).status()));
    });
    return (await Promise.all(open)).flat().filter(({ elapsedMs }) => elapsedMs === null);
  };

  readonly reminders = async (): Promise<readonly Reminder[]> => {
    const kinds = definedNames(this.releases).actorKind;
    const reminders: Reminder[] = [];
    for (const key of this.#keys.values()) {
      const client = new SkeinClient({ url: this.#gateway?.url ?? '', key });
      for (const { kind } of (await client.actorTypes()).types)
        if (kinds.includes(kind)) reminders.push(...(await remindersOf(client, kind)));
    }
    return reminders;
  };

  /** Deletes the tenants with all their data. */
  async erase(): Promise<void> {
    await Promise.all(
      this.#admins.entries().map(([name, admin]) => admin.tenant(this.tenantOf(name)).delete()),
    );
  }

  async close(): Promise<void> {
    await Promise.all(this.#admins.values().map((admin) => admin.close()));
    await this.#gateway?.close();
  }
}

async function remindersOf(client: SkeinClient, kind: string): Promise<readonly Reminder[]> {
  const reminders: Reminder[] = [];
  for (const { key } of (await client.storedActors(kind, { limit: LIMITS.actorsPerPage })).actors)
    for (const { name, dueAt, everyMs, reason } of (await client.inspectActor(kind, key)).reminders)
      reminders.push({
        actor: `${kind}/${key}`,
        name,
        dueAtMs: Date.parse(dueAt),
        isPeriodic: everyMs !== null,
        reason,
      });
  return reminders;
}
