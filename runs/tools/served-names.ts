/**
 * Records which tools the applications of each tenant serve. While no replica is connected, a call of
 * such a name must wait, and not fail or reach a skill of the same name.
 */
import { type KeyValue, type Result, success } from '../../contracts/index.ts';
import { ALL_TENANTS, type ReplicaOffer } from './peer-messages.ts';

type Names = {
  /** The tools of each application's latest replica, newest first. */
  readonly current: readonly (readonly [application: string, tools: readonly string[]])[];
  /** Earlier tools, newest first. A skill or workflow of the same name takes precedence over them. */
  readonly retired: readonly string[];
};

const SPACE = 'connected-tools';
const NONE: Names = { current: [], retired: [] };
const APPLICATIONS_MAX = 32;
const RETIRED_MAX = 500;

const currentIn = ({ current }: Pick<Names, 'current'>): readonly string[] =>
  current.flatMap(([, tools]) => tools);

export class ServedNames {
  readonly #values: KeyValue;
  readonly #cached = new Map<string, Names>();
  readonly #fresh = new Set<string>();

  constructor(values: KeyValue) {
    this.#values = values;
  }

  /** Fails as the store does. */
  async register({ name, tools, tenants }: ReplicaOffer): Promise<Result<void>> {
    const names = Object.keys(tools).sort();
    for (const scope of names.length > 0 ? tenants : []) {
      const stored = await this.#store(scope, name, names);
      if (!stored.ok) return stored;
    }
    return success(undefined);
  }

  /** Makes the next `load` read the names of these tenants again. */
  invalidate(tenants: readonly string[]): void {
    for (const scope of tenants) this.#fresh.delete(scope);
  }

  isLoaded(tenant: string): boolean {
    return [tenant, ALL_TENANTS].every(
      (scope) => this.#fresh.has(scope) && this.#cached.has(scope),
    );
  }

  /** Reads a tenant's names from the store. Fails as that does. */
  async load(tenant: string): Promise<Result<void>> {
    for (const scope of [tenant, ALL_TENANTS]) {
      this.#fresh.add(scope);
      const entry = await this.#values.get(SPACE, scope);
      if (!entry.ok) {
        this.#fresh.delete(scope);
        return entry;
      }
      this.#cached.set(scope, (entry.value?.value as Names | undefined) ?? NONE);
    }
    return success(undefined);
  }

  isCurrent(tenant: string, tool: string): boolean {
    return this.#of(tenant).some(({ current }) =>
      current.some(([, tools]) => tools.includes(tool)),
    );
  }

  /** Returns the current and the retired names. */
  all(tenant: string): readonly string[] {
    return this.#of(tenant).flatMap((names) => [...currentIn(names), ...names.retired]);
  }

  #of(tenant: string): readonly Names[] {
    return [this.#cached.get(tenant) ?? NONE, this.#cached.get(ALL_TENANTS) ?? NONE];
  }

  async #store(
    scope: string,
    application: string,
    tools: readonly string[],
  ): Promise<Result<unknown>> {
    for (;;) {
      const entry = await this.#values.get(SPACE, scope);
      if (!entry.ok) return entry;
      const before = (entry.value?.value as Names | undefined) ?? NONE;
      const [, previous] = before.current.find(([name]) => name === application) ?? [];
      if (previous?.join() === tools.join()) return entry;
      const others = before.current.filter(([name]) => name !== application);
      const current = [[application, tools] as const, ...others].slice(0, APPLICATIONS_MAX);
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
