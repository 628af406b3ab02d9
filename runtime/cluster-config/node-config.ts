/**
 * The configuration of a node. It reconciles whenever a file or the cluster's state changes, saves
 * the result, and serves the commands that change the configuration.
 */
import { dirname } from 'node:path';
import { isInCluster, readClusterPlace } from '../../cluster/index.ts';
import {
  failure,
  type Journal,
  limitConcurrency,
  type Result,
  reasonOf,
  sleep,
  success,
  type TimerHandle,
  within,
} from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import type { Schedule, Schedules } from '../../runs/index.ts';
import type { Cluster } from '../cluster/open-cluster.ts';
import { KEYS_RECHECK_MS } from '../config-files/api-keys-file.ts';
import { groupDirOf, nodeIdIn } from '../data-directory/index.ts';
import type { NodeOptions } from '../node-options.ts';
import { auditTo } from '../policy/audit-operator.ts';
import { type ApplyReport, type ApplyRequest, planApply } from './apply.ts';
import { ClusterSecrets, type ClusterSecretsParts } from './cluster-secrets.ts';
import { auditEventOf } from './config-audit.ts';
import { type ConfigCache, writeCache } from './config-cache.ts';
import { ConfigConnection } from './config-connection.ts';
import type { ConfigControl, ConfigView } from './config-control.ts';
import {
  ConfigPeers,
  type ConfigPeersParts,
  type NodeReach,
  type Versions,
} from './config-peers.ts';
import type { ConfigRole } from './conflict-rules.ts';
import { type DocumentName, idOf, isSecret, sectionOf } from './entry.ts';
import { LocalInputs } from './local-inputs.ts';
import { type Drift, Reconciler } from './reconciler.ts';
import type { RegistryItems } from './registry-items.ts';
import { configUnavailable } from './shared-entries.ts';
import { appliedItems, inheritedItems, placeOf } from './standalone-items.ts';

export interface NodeConfigParts
  extends Pick<ConfigPeersParts, 'membership' | 'rateOf' | 'syncTenants'> {
  readonly system: ActorSystem;
  readonly options: NodeOptions;
  readonly cluster: Cluster | undefined;
  readonly cache: ConfigCache | undefined;
  readonly journal: Journal;
  readonly registry: RegistryItems;
  readonly secrets: Pick<ClusterSecretsParts, 'cipher' | 'own' | 'shared'>;
  /** Puts the configuration into effect. It is called after every reconciliation. */
  readonly install: () => Promise<void>;
}

const POLL_MS = 300;
const RETRY_MS = 2_000;
/** The longest that startup waits for the cluster's configuration. */
const FIRST_READ_MS = 10_000;

export class NodeConfig implements ConfigControl {
  readonly #parts: NodeConfigParts;
  /** A simulated cluster has no ID, and shares no configuration. */
  readonly #cluster: Cluster | undefined;
  readonly #role: ConfigRole;
  /** A temporary node, or one that runs outside its cluster, obeys the saved copy and changes nothing. */
  readonly #isPassive: boolean;
  /** Whether the node gives its files to a cluster. */
  readonly #isProvider: boolean;
  readonly #hasJoinSecret: boolean;
  readonly #inputs: LocalInputs;
  readonly #secrets: ClusterSecrets;
  readonly #reconciler: Reconciler;
  readonly #peers: ConfigPeers;
  readonly #serially = limitConcurrency(1);
  #connection: ConfigConnection | undefined;
  #hasRead: boolean;
  /** Whether the node has ever used the cluster's configuration, without contradicting it. */
  #hasAgreed: boolean;
  #saved: string;
  #schedules: Schedules;
  /** The drift that the log has reported, by item. */
  #logged = new Map<string, string>();
  #isQueued = false;
  #retryAtMs = Number.POSITIVE_INFINITY;
  #timer: TimerHandle | undefined;
  #isClosed = false;

  constructor(parts: NodeConfigParts) {
    const { system, options, cache } = parts;
    const { dataDir } = options;
    const cluster = parts.cluster?.id === undefined ? undefined : parts.cluster;
    const group = dataDir === 'memory' ? undefined : groupDirOf(dataDir);
    const isAway = dataDir !== 'memory' && isInCluster(group ?? dataDir) && Boolean(cache?.cluster);
    this.#parts = parts;
    this.#cluster = cluster;
    this.#role = roleIn(cluster);
    this.#isPassive = !cluster && (options.resumesRuns === false || isAway);
    this.#isProvider = this.#role === 'member' && !options.ownConfig;
    this.#hasJoinSecret = parts.secrets.cipher.reachesOthers('members');
    this.#secrets = new ClusterSecrets({
      ...parts.secrets,
      isProvider: this.#isProvider,
      isGuest: this.isGuest,
      items: () => this.#reconciler.items,
    });
    this.#inputs = new LocalInputs(options, () => this.#secrets.ownItems());
    this.#schedules = options.schedules ?? new Map();
    const isCurrent = this.#isPassive || cache?.cluster === (cluster?.id ?? null);
    const inherited = this.#isProvider ? inheritedItems(cache) : [];
    const cached = isCurrent ? (cache?.items ?? []) : inherited;
    this.#hasAgreed = isCurrent && !cache?.isApart && !options.ownConfig;
    this.#hasRead = !cluster || isCurrent;
    const isSaved = isCurrent || (!cache && !cluster);
    this.#saved = isSaved ? JSON.stringify([cached, cache?.isApart ?? false]) : '';
    const audit = auditTo(parts.journal, system.log);
    this.#reconciler = new Reconciler(
      {
        role: this.#role,
        origin: group === undefined ? system.node : nodeIdIn(group),
        hasJoinSecret: this.#hasJoinSecret,
        isNew: () => !this.#hasAgreed,
        inputs: this.#inputs,
        registry: cluster && parts.registry,
        shared: () => this.#connection?.entries,
        clock: system.clock,
        onWritten: async (item, before) => {
          const event = auditEventOf(item, before);
          // A standalone node records its own policy file as `policy.loaded`.
          const isRecorded = !cluster && item.entry.origin !== null && item.entry.name === 'policy';
          if (event && !(isRecorded && item.entry.hash !== null)) await audit(event);
        },
      },
      cached,
    );
    this.#peers = new ConfigPeers({
      system,
      memberKeysFile: cluster?.options.memberKeysFile,
      membership: parts.membership,
      rateOf: parts.rateOf,
      syncTenants: parts.syncTenants,
      confirm: (versions) => this.#confirm(versions),
    });
  }

  /** Reads the files, and then the cluster's configuration if that is reachable. Fails with CONFIG_DIFFERS. */
  async start(): Promise<Result<void>> {
    const { system, cache, options } = this.#parts;
    if (this.#isPassive) return success(await this.#startPassive());
    const applied = this.#cluster ? appliedItems(cache) : [];
    if (applied.length > 0 && !this.#isProvider) {
      const names = applied.map(({ entry }) => entry.name).join(', ');
      return failure('CONFIG_DIFFERS', { files: [placeOf(names.slice(0, 500), options.dataDir)] });
    }
    for (const ignored of this.#inputs.ignoredFiles())
      system.log.warn('configuration file is not read', { ...ignored });
    if (this.#parts.membership()) this.#peers.listen();
    if (this.#cluster) {
      const { log, timers } = system;
      const onChange = () => this.#enqueue();
      this.#connection = new ConfigConnection({ cluster: this.#cluster, log, timers, onChange });
      await within(timers, FIRST_READ_MS, this.#connection.firstRead);
    }
    await within(system.timers, FIRST_READ_MS, this.#reconcileNow());
    if (this.#cluster || Object.keys(this.#inputs.files).length > 0) this.#schedulePoll();
    // Clusters without a join secret predate the shared configuration, and their nodes keep starting.
    const files = this.#hasJoinSecret ? this.#conflictingFiles() : [];
    if (files.length > 0) return failure('CONFIG_DIFFERS', { files });
    for (const { name, hash } of applied.map(({ entry }) => entry)) {
      const now = this.#reconciler.items.get(name)?.entry;
      if (now && ![now.hash, ...now.previous].includes(hash))
        system.log.warn("the cluster's version replaces one that was set on this node", {
          item: name,
        });
    }
    return success(undefined);
  }

  /** Whether the node is in a cluster whose policy it has never read, and so must run nothing. */
  get isPolicyUnknown(): boolean {
    return !this.#hasRead && !this.#reconciler.isOwn('policy');
  }

  /** Returns the content that replaces the node's own file: null for none, undefined if the file applies. */
  document(name: DocumentName): string | null | undefined {
    const item = this.#reconciler.items.get(name);
    return item?.isFollowed ? item.text : undefined;
  }

  get schedules(): Schedules {
    return this.#schedules;
  }

  /** A node that merely lacks a schedule may be behind the cluster. */
  isScheduleRemoved(name: string): boolean {
    return !this.#cluster || this.#reconciler.items.get(`schedules/${name}`)?.entry.hash === null;
  }

  /** Whether the node joined its cluster by invitation. */
  get isGuest(): boolean {
    return this.#role === 'guest';
  }

  /** Whether this node gives the changes of its registry to a cluster. */
  sharesRegistry(): boolean {
    return this.#role === 'member' && !this.#reconciler.isOwn('skills');
  }

  /** Returns the hash of the cluster's version of a skill or lineage, if it applies to this node. */
  sharedHash(name: string): string | undefined {
    const { entry, isFollowed } = this.#reconciler.items.get(name) ?? {};
    return (this.#cluster && isFollowed && entry?.hash) || undefined;
  }

  /**
   * Changes the registry between two reconciliations, and then tells the cluster. If that is
   * unreachable, it gets the change later.
   */
  changeRegistry<T>(
    name: string,
    by: string | undefined,
    change: () => Promise<Result<T>>,
    alsoChanged: () => readonly string[] = () => [],
  ): Promise<Result<T>> {
    if (!this.sharesRegistry()) return change();
    return this.#serially(async () => {
      const changed = await change();
      if (!changed.ok) return changed;
      for (const each of [name, ...alsoChanged()]) this.#reconciler.requested.set(each, by);
      await this.#reconcile();
      return changed;
    });
  }

  /** Tells the cluster, in the background, about a change that the registry already has. */
  registryChanged(name: string, by: string): void {
    if (!this.sharesRegistry()) return;
    this.#reconciler.requested.set(name, by);
    this.#enqueue();
  }

  /** Takes in a file that was edited a moment ago. */
  async refresh(): Promise<void> {
    await this.#reconcileNow();
  }

  view(): ConfigView {
    const { items, isConnected } = this.#reconciler;
    return {
      role: this.#role,
      isConnected,
      files: this.#inputs.files,
      items: [...items.values()]
        .flatMap(({ entry: { name, hash, by, atMs }, text }) =>
          hash === null ? [] : [{ name, hash, by, atMs, text }],
        )
        .sort((a, b) => a.name.localeCompare(b.name)),
      drift: this.#drift(),
    };
  }

  async sync(names: readonly string[], by: string): Promise<Result<readonly NodeReach[]>> {
    const reconciled = await this.#reconcileNow(by);
    const shared = names.filter((name) => !this.#reconciler.isOwn(name));
    return reconciled.ok ? success(await this.#reach(shared)) : reconciled;
  }

  async apply(request: ApplyRequest): Promise<Result<ApplyReport>> {
    const applied = await this.#serially(() => this.#apply(request));
    if (!applied.ok) return applied;
    const names = applied.value.changes.map(({ name }) => name);
    const nodes = request.dryRun || names.length === 0 ? [] : await this.#reach(names);
    return success({ ...applied.value, nodes });
  }

  acquire(tenant: string): Promise<boolean> {
    return this.#peers.acquire(tenant);
  }

  announceTenants(): Promise<void> {
    return this.#peers.announceTenants();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    await this.#connection?.close();
    await this.#serially(async () => undefined);
  }

  async #apply(request: ApplyRequest): Promise<Result<Omit<ApplyReport, 'nodes'>>> {
    const { by, dryRun = false, force = false } = request;
    if (this.#isPassive || !this.#reconciler.isConnected)
      return configUnavailable('configuration', 'the node is not connected to its cluster');
    await this.#reconcile(by);
    const items = this.#secrets.encryptIn(request.items);
    const plan = items.ok
      ? planApply({ ...request, items: items.value }, this.#reconciler.items)
      : items;
    if (!plan.ok) return plan;
    const { revision, changes, writes } = plan.value;
    if (dryRun) return success({ revision, changes });
    if (this.#role === 'guest' && !force && writes.size > 0)
      return failure('CONFIG_CONFLICT', {
        reason:
          "this node joined by invitation, and a guest changes the cluster's configuration only with `skein apply --force`",
      });
    const done: string[] = [];
    for (const [name, item] of writes) {
      const written = await this.#reconciler.set(name, item, by);
      if (written.ok && written.value) {
        done.push(name);
        continue;
      }
      await this.#reconcile(by);
      const progress = `applied so far: ${done.join(', ') || 'nothing'}`;
      if (!written.ok) return configUnavailable(name, `${written.error.message}; ${progress}`);
      return failure('CONFIG_CONFLICT', { reason: `another node changed ${name}; ${progress}` });
    }
    await this.#reconcile(by);
    return success({ revision, changes });
  }

  async #reach(names: readonly string[]): Promise<readonly NodeReach[]> {
    const { items } = this.#reconciler;
    const versions = names.flatMap((name) => {
      const { entry, isFollowed, local } = items.get(name) ?? {};
      // A guest's own key, skill or promotion is not the cluster's.
      const isShared = this.#role !== 'guest' || isFollowed || local === null;
      return entry && isShared ? [{ name, version: entry.version }] : [];
    });
    if (versions.length === 0) return [];
    const nodes = await this.#peers.reach(versions);
    if (names.some((name) => sectionOf(name) === 'keys'))
      await sleep(this.#parts.system.timers, KEYS_RECHECK_MS);
    return nodes;
  }

  /** Returns why one of the versions is not in effect on this node, or null. */
  async #confirm(versions: Versions): Promise<string | null> {
    const { items, failures } = this.#reconciler;
    const isBehind = ({ name, version }: Versions[number]): boolean =>
      (items.get(name)?.entry.version ?? -1) < version;
    for (const { name } of versions.filter(isBehind))
      if ((await this.#connection?.entries?.refresh(name))?.ok !== true) break;
    const reconciled = await this.#reconcileNow();
    if (!reconciled.ok) return reconciled.error.message;
    for (const wanted of versions) {
      const { name } = wanted;
      const { entry, isFollowed, local } = items.get(name) ?? {};
      if (failures.has(name)) return `${name}: ${failures.get(name)}`;
      if (isBehind(wanted)) return `the node cannot read ${name} from NATS`;
      if (!isFollowed && local !== entry?.hash) return `the node keeps its own ${sectionOf(name)}`;
      const problem = isSecret(name) && this.#secrets.problemOf(name);
      if (problem) return problem;
    }
    return null;
  }

  /** A file that was edited after the copy was saved is newer than the copy. */
  async #startPassive(): Promise<void> {
    const { items } = this.#reconciler;
    if (items.size > 0) await this.#inputs.read();
    for (const [name, item] of items) {
      const isEdited = (this.#inputs.item(name)?.hash ?? null) !== item.local;
      if (isEdited || this.#reconciler.isOwn(name)) items.set(name, { ...item, isFollowed: false });
    }
    this.#secrets.install();
    await this.#parts.install();
  }

  #schedulePoll(): void {
    if (this.#isClosed) return;
    const { timers, clock } = this.#parts.system;
    this.#timer = timers.after(POLL_MS, () => {
      if (this.#inputs.haveChanged() || clock.monotonicMs() >= this.#retryAtMs) this.#enqueue();
      this.#schedulePoll();
    });
  }

  /** Many changes in a row cause one reconciliation. */
  #enqueue(): void {
    if (this.#isQueued) return;
    this.#isQueued = true;
    this.#serially(() => {
      this.#isQueued = false;
      return this.#reconcile();
    }).catch((thrown: unknown) =>
      this.#parts.system.log.error('configuration update failed', { reason: reasonOf(thrown) }),
    );
  }

  #reconcileNow(by?: string): Promise<Result<void>> {
    return this.#serially(() => this.#reconcile(by));
  }

  async #reconcile(by?: string): Promise<Result<void>> {
    if (this.#isPassive || this.#isClosed) return success(undefined);
    const { system, install } = this.#parts;
    const reconciler = this.#reconciler;
    const wasConnected = reconciler.isConnected;
    const published = await reconciler.reconcile(by);
    const isAgreed = !reconciler.failures.has('policy') && reconciler.conflicts.length === 0;
    this.#hasRead ||= wasConnected && isAgreed;
    this.#hasAgreed ||= wasConnected && isAgreed && !this.#parts.options.ownConfig;
    this.#logDrift();
    this.#schedules = this.#schedulesInEffect();
    await install();
    this.#secrets.install();
    for (const { name, item, by } of this.#secrets.outdated()) await reconciler.set(name, item, by);
    const saved = this.#save();
    const isDone = published.ok && saved.ok && reconciler.failures.size === 0;
    this.#retryAtMs = isDone ? Number.POSITIVE_INFINITY : system.clock.monotonicMs() + RETRY_MS;
    return published.ok ? saved : published;
  }

  /** Names the files that keep a new member out of its cluster. */
  #conflictingFiles(): readonly string[] {
    const { options, cache } = this.#parts;
    const problems = new Map(this.#inputs.problems());
    return this.#reconciler.conflicts.map((name) => {
      if (appliedItems(cache).some(({ entry }) => entry.name === name))
        return placeOf(name, options.dataDir);
      const file = this.#inputs.files[name] ?? name;
      return problems.has(name) ? `the invalid ${file} (${problems.get(name)})` : file;
    });
  }

  #logDrift(): void {
    const drift = this.#drift();
    for (const { name, reason } of drift)
      if (this.#logged.get(name) !== reason)
        this.#parts.system.log.warn('configuration drift', { item: name, reason });
    this.#logged = new Map(drift.map(({ name, reason }) => [name, reason]));
  }

  #drift(): readonly Drift[] {
    const invalid = this.#inputs.problems().map(([name, reason]) => ({ name, reason }));
    // One node raises the alert for an invalid policy or tenants file, and sees only its own directory.
    const hasOwnAlert = ({ name }: Drift) =>
      !this.#cluster && (name === 'policy' || name === 'tenants');
    return [...this.#reconciler.drift, ...invalid.filter((each) => !hasOwnAlert(each))];
  }

  #schedulesInEffect(): Schedules {
    const { items } = this.#reconciler;
    const schedules = new Map<string, Schedule>();
    for (const name of new Set([...this.#inputs.names(), ...items.keys()])) {
      if (sectionOf(name) !== 'schedules') continue;
      const [own, known] = [this.#inputs.item(name), items.get(name)];
      // An equal copy of the node's own has the folder of the plan on this machine.
      const isOwn = own !== undefined && (!known?.isFollowed || own?.hash === known.entry.hash);
      const text = isOwn ? own?.text : known?.text;
      if (text) schedules.set(idOf(name), JSON.parse(text));
    }
    return schedules;
  }

  #save(): Result<void> {
    const { options, system } = this.#parts;
    const items = [...this.#reconciler.items.values()];
    const isApart = this.#cluster !== undefined && !this.#hasAgreed;
    const text = JSON.stringify([items, isApart]);
    if (options.dataDir === 'memory' || !this.#hasRead || text === this.#saved)
      return success(undefined);
    const head = { cluster: this.#cluster?.id ?? null, writtenAtMs: system.clock.wallMs() };
    const cache = { ...head, ...(isApart && { isApart }), items };
    const written = writeCache(options.dataDir, cache);
    if (written.ok) this.#saved = text;
    return written;
  }
}

function roleIn(cluster: Cluster | undefined): ConfigRole {
  if (!cluster) return 'standalone';
  const joined = readClusterPlace(dirname(cluster.options.memberKeysFile));
  return joined.ok && joined.value?.invitation === undefined ? 'member' : 'guest';
}
