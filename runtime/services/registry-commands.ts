/** The commands that change a node's registry. Each is audited and shared with the cluster. */
import {
  failure,
  type RemovalOptions,
  type Result,
  resultOf,
  type SkillPackage,
} from '../../contracts/index.ts';
import {
  earlierBuildOf,
  type Generation,
  type Promotion,
  type PublishOptions,
  parsePackage,
} from '../../skills/index.ts';
import { removedItemName, skillItemName } from '../cluster-config/registry-items.ts';
import { reportInTime } from '../deployments/change-reports.ts';
import { impactOnRegistered } from '../deployments/registered-reports.ts';
import type { NodeParts } from '../node-parts.ts';
import { countPromotions, type PromotionCounter } from '../observability/run-metrics.ts';
import { type AuditEvent, auditTo } from '../policy/audit-operator.ts';
import type { NodeSkills } from './node-skills.ts';
import { promote } from './promotions.ts';

/** The user or API key that the audit log names. */
interface Author {
  readonly by?: string | undefined;
}

export class RegistryCommands {
  readonly #parts: NodeParts;
  readonly #skills: NodeSkills;
  readonly #audit: (event: AuditEvent) => Promise<void>;
  readonly countPromotion: PromotionCounter;

  constructor(parts: NodeParts) {
    const { skills, stores, log, metrics } = parts.base.opened;
    this.#parts = parts;
    this.#skills = skills;
    this.#audit = auditTo(stores.journal, log);
    this.countPromotion = metrics ? countPromotions(metrics) : () => undefined;
  }

  async register(built: SkillPackage, by?: string): Promise<Result<SkillPackage>> {
    const { registry } = this.#skills;
    const skill = await earlierBuildOf(built, registry.list());
    const registered = await this.#parts.config.changeRegistry(
      skillItemName(skill),
      by,
      async () => {
        const isNew = !registry
          .added()
          .some(({ contentHash }) => contentHash === skill.contentHash);
        const stored = await registry.register(skill);
        if (stored.ok && isNew)
          await this.#audit({ type: 'skill.added', body: { ...factsOf(skill), by: by ?? null } });
        return stored;
      },
    );
    const hosted = registered.ok ? await this.#parts.actors?.host(skill.manifest.name) : undefined;
    return hosted?.ok === false ? hosted : registered;
  }

  remove(
    skill: string,
    version: string,
    options: RemovalOptions & { readonly by?: string } = {},
  ): Promise<Result<void>> {
    return this.#withImpact(skill, options, () => this.#remove(skill, version, options.by));
  }

  async #remove(skill: string, version: string, by?: string): Promise<Result<void>> {
    const name = `skills/${skill}@${version}`;
    const { registry } = this.#skills;
    const own = registry.added().find((each) => skillItemName(each) === name);
    const { config } = this.#parts;
    if (own && !config.sharesRegistry() && config.sharedHash(name) === own.contentHash) {
      const reason = "the skill is the cluster's, and this node is a guest; remove it on a member";
      return failure('VERSION_REFUSED', { skill, version, reason });
    }
    let alsoChanged: readonly string[] = [];
    const remove = async (): Promise<Result<void>> => {
      const before = new Set(registry.removedVersions());
      const removed = await registry.remove(skill, version);
      const changed = before.symmetricDifference(new Set(registry.removedVersions()));
      alsoChanged = Array.from(changed, removedItemName);
      if (removed.ok)
        await this.#audit({ type: 'skill.removed', body: { skill, version, by: by ?? null } });
      return removed;
    };
    // Removing a copy that differs from the cluster's makes way for the cluster's.
    const isDifferent = ![undefined, own?.contentHash].includes(config.sharedHash(name));
    return isDifferent ? remove() : config.changeRegistry(name, by, remove, () => alsoChanged);
  }

  async publish(
    text: string,
    { by, ...options }: PublishOptions & Author = {},
  ): Promise<Result<SkillPackage>> {
    // The publisher may have added its key to the trusted signers a moment ago.
    await this.#parts.config.refresh();
    const published = await this.#skills.publish(text, options);
    if (!published.ok) return published;
    const signed = parsePackage(text, 'the package');
    const signer = signed.ok ? this.#skills.registry.verify(signed.value) : signed;
    const authors = { by: by ?? null, signer: signer.ok ? signer.value.name : null };
    await this.#audit({
      type: 'skill.published',
      body: { ...factsOf(published.value), ...authors },
    });
    return published;
  }

  yank(
    skill: string,
    version: string,
    reason: string | undefined,
    options: RemovalOptions & Author = {},
  ): Promise<Result<void>> {
    return this.#withImpact(skill, options, () => this.#yank(skill, version, reason, options));
  }

  async #withImpact(
    skill: string,
    { onImpact }: RemovalOptions,
    change: () => Promise<Result<void>>,
  ): Promise<Result<void>> {
    if (!onImpact) return change();
    const { actors, base } = this.#parts;
    const before = await actors?.registeredCode(skill);
    const changed = await change();
    if (!changed.ok) return changed;
    const reported = resultOf(async () =>
      actors && before
        ? impactOnRegistered(actors, skill, before, await actors.registeredCode(skill))
        : [],
    );
    onImpact(await reportInTime(base.ports.timers, skill, reported));
    return changed;
  }

  async #yank(
    skill: string,
    version: string,
    reason: string | undefined,
    { by }: Author,
  ): Promise<Result<void>> {
    const yanked = await this.#skills.yank(skill, version, reason);
    const type = reason === undefined ? 'skill.restored' : 'skill.yanked';
    if (yanked.ok)
      await this.#audit({ type, body: { skill, version, reason: reason ?? null, by: by ?? null } });
    return yanked;
  }

  promote(promotion: Promotion): Result<Generation> {
    const { base, features, config } = this.#parts;
    const { registry } = this.#skills;
    const { name: skill, version, contentHash, by, why } = promotion;
    const before = registry.lineages?.of(skill);
    const promoted = promote(promotion, {
      registry,
      key: base.opened.secret.key,
      clock: base.main.system.clock,
      receipts: features.load('receipts'),
    });
    if (!promoted.ok) {
      this.countPromotion(promoted.error.code === 'VERSION_REFUSED' ? 'refused' : 'failed');
      return promoted;
    }
    const isEarlier =
      before?.ok && before.value.some(({ said }) => said.contentHash === contentHash);
    this.countPromotion(isEarlier ? 'rolled_back' : 'promoted');
    const body = { skill, version, contentHash, generation: promoted.value.hash, by, why };
    void this.#audit({ type: isEarlier ? 'skill.rolled-back' : 'skill.promoted', body });
    config.registryChanged(`promotions/${skill}`, by);
    return promoted;
  }
}

const factsOf = ({ manifest, contentHash }: SkillPackage) => ({
  skill: manifest.name,
  version: manifest.version,
  contentHash,
});
