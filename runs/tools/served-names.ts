/**
 * Records which tools the applications of each tenant serve. While no replica is connected, a call of
 * such a name must wait, and not fail or reach a skill of the same name.
 */
import {
  type KeyValue,
  RequestCoalescer,
  type Result,
  success,
  type Timers,
} from '../../contracts/index.ts';
import { ALL_TENANTS, type ReplicaOffer } from './peer-messages.ts';

type Application = {
  readonly name: string;
  /** Null for a service that only serves tools. It may have the name of a deployment too. */
  readonly deployment: string | null;
  readonly tools: readonly string[];
  /** The tenant of its API key. Earlier releases did not store it. */
  readonly owner?: string;
};

type Names = {
  /** The tools of each application's latest version, newest first. */
  readonly current: readonly Application[];
  /** Earlier tools, newest first. A skill or workflow of the same name takes precedence over them. */
  readonly retired: readonly string[];
};

/** Namespaces below `skill/` move with a node that joins a cluster. */
const SPACE = 'skill/_connected-tools';
const NONE: Names = { current: [], retired: [] };
const APPLICATIONS_MAX = 32;
const RETIRED_MAX = 500;

const currentIn = ({ current }: Pick<Names, 'current'>): readonly string[] =>
  current.flatMap(({ tools }) => tools);

export class ServedNames {
  readonly #values: KeyValue;
  readonly #cached = new Map<string, Names>();
  readonly #fresh = new Set<string>();
  readonly #reads: RequestCoalescer;

  constructor(values: KeyValue, timers: Timers) {
    this.#reads = new RequestCoalescer(timers);
    this.#values = values;
  }

  /** Fails as the store does. */
  async register({
    name,
    deployment,
    tools,
    tenant,
    tenants,
  }: ReplicaOffer): Promise<Result<void>> {
    const application = {
      name,
      deployment: deployment ?? null,
      tools: Object.keys(tools),
      owner: tenant,
    };
    for (const scope of tenants) {
      const stored = await this.#store(scope, application);
      if (!stored.ok) return stored;
    }
    return success(undefined);
  }

  /** Reads the names of these tenants again. After a failure, the next `load` does. */
  async refresh(tenants: readonly string[]): Promise<void> {
    await Promise.all(tenants.map((scope) => this.#read(scope)));
  }

  isLoaded(tenant: string): boolean {
    return this.#fresh.has(tenant) && this.#fresh.has(ALL_TENANTS);
  }

  /** Reads a tenant's names from the store. Fails as that does. */
  async load(tenant: string): Promise<Result<void>> {
    const [own, shared] = await Promise.all([this.#read(tenant), this.#read(ALL_TENANTS)]);
    return own.ok ? shared : own;
  }

  /** Returns the applications whose latest version has a tool. */
  ownersOf(tenant: string, tool: string): readonly string[] {
    const all = this.#of(tenant).flatMap(({ current }) => current);
    return all.flatMap(({ name, tools }) => (tools.includes(tool) ? name : []));
  }

  /** Returns the current tools of a tenant's own applications, without those that another tenant serves to it. */
  ownTools(tenant: string): readonly string[] {
    const all = this.#of(tenant).flatMap(({ current }) => current);
    return all.flatMap(({ owner, tools }) => (owner === tenant ? tools : []));
  }

  /** Returns the current and the retired names. */
  all(tenant: string): readonly string[] {
    return this.#of(tenant).flatMap((names) => [...currentIn(names), ...names.retired]);
  }

  #of(tenant: string): readonly Names[] {
    return [this.#cached.get(tenant) ?? NONE, this.#cached.get(ALL_TENANTS) ?? NONE];
  }

  #read(scope: string): Promise<Result<void>> {
    return this.#reads.ask(scope, async () => {
      const entry = await this.#values.get(SPACE, scope);
      if (!entry.ok) {
        this.#fresh.delete(scope);
        return entry;
      }
      this.#cached.set(scope, (entry.value?.value as Names | undefined) ?? NONE);
      this.#fresh.add(scope);
      return success(undefined);
    });
  }

  async #store(
    scope: string,
    { name, deployment, tools: own, owner }: Required<Application>,
  ): Promise<Result<unknown>> {
    for (;;) {
      const entry = await this.#values.get(SPACE, scope);
      if (!entry.ok) return entry;
      const before = (entry.value?.value as Names | undefined) ?? NONE;
      const previous = before.current.find(
        (each) => each.name === name && !each.deployment === !deployment,
      );
      const isSame = previous?.deployment === deployment;
      // The processes of one version may serve different tools.
      const tools = [...new Set(isSame && deployment ? [...previous.tools, ...own] : own)].sort();
      if (isSame && previous.owner === owner && previous.tools.join() === tools.join())
        return entry;
      const others = before.current.filter((each) => each !== previous);
      const current = [{ name, deployment, tools, owner }, ...others].slice(0, APPLICATIONS_MAX);
      const known = new Set([...currentIn(before), ...before.retired]);
      const retired = [...known.difference(new Set(currentIn({ current })))].slice(0, RETIRED_MAX);
      const expectedRevision = entry.value?.revision ?? 0;
      const stored = await this.#values.put(
        SPACE,
        scope,
        { current, retired },
        { expectedRevision },
      );
      if (stored.ok || stored.error.code !== 'JOURNAL_CONFLICT') return stored;
    }
  }
}
