/** Tracks how much of a resource each tenant uses, and all of them together. */
export class TenantTotals {
  readonly #amounts = new Map<string, number>();
  #all = 0;

  get all(): number {
    return this.#all;
  }

  of(tenant: string): number {
    return this.#amounts.get(tenant) ?? 0;
  }

  /** `amount` is a whole number, and negative for a release. */
  add(tenant: string, amount: number): void {
    const own = this.of(tenant) + amount;
    this.#all += amount;
    if (own === 0) this.#amounts.delete(tenant);
    else this.#amounts.set(tenant, own);
  }
}
