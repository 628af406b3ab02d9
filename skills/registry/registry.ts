/**
 * A node's skill registry. It persists registered and published packages and decides which may run.
 * A stored package survives restarts, but its signatures are checked on every use, because keys are
 * rotated and revoked.
 */

import { hash } from 'node:crypto';
import { compare, satisfies, valid } from 'semver';
import {
  BUILT_IN_HASHES,
  type Failure,
  failure,
  isBuiltInHash,
  limitConcurrency,
  type Result,
  type SkillPackage,
  success,
} from '../../contracts/index.ts';
import { originOf } from '../bundler/build-origins.ts';
import { packageOf } from '../packages/content-hash.ts';
import type { DefinitionSandbox } from '../packages/definition-sandbox.ts';
import { earlierBuildOf } from '../packages/earlier-build.ts';
import type { SignedPackage } from '../packages/package-file.ts';
import { folderIdOf, loadPackageIn } from '../packages/skill-package.ts';
import { type TrustedSigner, validSignersOf, verifySignatures } from '../signing/index.ts';
import { SkillCatalog } from './catalog.ts';
import type { Promotion } from './lineage.ts';
import type { PackageStore } from './package-store.ts';
import { checkPublishable, type PublishOptions } from './publication.ts';
import { RemovedVersions } from './removed-versions.ts';
import { mergeStoredSkills, type StoredSkill, signedOf } from './stored-skill.ts';

/** The trust configuration of a registry. */
export interface RegistryTrust {
  readonly signers: () => readonly TrustedSigner[];
  /** The folders whose skills may run without the sandbox, signed or not. Default: none. */
  readonly folders?: () => readonly string[];
  /** The trusted signers file, for error messages. */
  readonly file?: string | undefined;
  readonly wallMs: () => number;
  /** Whether skills added from folders also need a signature to run. Default: false. */
  readonly requireSigned?: boolean;
  /** Where actor files are evaluated. Default: a sandbox with the default settings. */
  readonly definitions?: DefinitionSandbox;
}

/** One row of `skein skills ls`. */
export interface RegistryEntry {
  readonly name: string;
  readonly version: string;
  readonly description: string;
  /**
   * The SHA-256 content hash, or null if the cluster published the version but this node rejected
   * it.
   */
  readonly contentHash: string | null;
  readonly origin: 'built-in' | 'added' | 'published';
  /** The trusted signer whose signature is currently valid. */
  readonly signer: string | null;
  readonly yanked: string | null;
  /** Why the skill may not run at present. */
  readonly refused: string | null;
  /** Whether the skill runs in the sandbox, as all do unless an operator has exempted them. */
  readonly isSandboxed: boolean;
  /** The package is a workflow. */
  readonly isWorkflow?: true;
  /** Set if the skill's bare name resolves to this version by promotion. */
  readonly isPromoted?: true;
}

const NO_TRUST: RegistryTrust = { signers: () => [], wallMs: () => 0 };
const DIGEST_LENGTH = 12;
/**
 * Older content is remembered too, because a run keeps the package that its folder had when it
 * started.
 */
const LOADED_HERE_MAX = 1_000;

/** Resolves skill names and versions on a node, and decides which packages may run. */
export class SkillRegistry {
  readonly #stored = new Map<string, StoredSkill>();
  readonly #catalog = new SkillCatalog((skill) => this.#yanked(skill) !== undefined);
  readonly #store: PackageStore;
  readonly #removed: RemovedVersions;
  readonly #trust: RegistryTrust;
  readonly #onTaken = new Set<() => void>();
  #onChange: (change: 'added' | 'removed', skill: string) => void = () => undefined;
  /**
   * The folder ID and content hash of each unsandboxed package that this node loaded from disk
   * itself.
   */
  readonly #loadedHere = new Set<string>();
  /** The content hashes of the packages that were named at start-up and are not stored. */
  readonly #heldOnly = new Set<string>();
  /** Writes are serialised, because two writes of one version would share a file. */
  readonly #serially = limitConcurrency(1);

  private constructor(store: PackageStore, trust: RegistryTrust) {
    this.#store = store;
    this.#removed = new RemovedVersions(store.removed);
    this.#trust = trust;
  }

  /**
   * Loads the stored packages. By default no signer is trusted. Fails with a store error, or with
   * VERSION_REFUSED if two packages conflict.
   */
  static async open(
    store: PackageStore,
    trust: RegistryTrust = NO_TRUST,
  ): Promise<Result<SkillRegistry>> {
    const registry = new SkillRegistry(store, trust);
    const loaded = await store.load();
    if (!loaded.ok) return loaded;
    for (const entry of loaded.value) {
      const added = registry.#add(entry);
      if (!added.ok) return added;
    }
    const removed = await registry.#removed.load();
    return removed.ok ? success(registry) : removed;
  }

  /**
   * Adds a package without persisting it. This is for built-in skills and folders named at
   * start-up.
   */
  hold(
    skill: SkillPackage,
    origin: 'built-in' | { readonly folder?: string } = {},
  ): Result<SkillPackage> {
    if (origin === 'built-in') return this.#add({ skill, isBuiltIn: true, isAdded: false });
    if (!this.#stored.get(skill.contentHash)?.isAdded) this.#heldOnly.add(skill.contentHash);
    const place = origin.folder === undefined ? {} : { place: folderIdOf(origin.folder) };
    return this.#add({ skill, isBuiltIn: false, isAdded: true, ...place });
  }

  /**
   * Loads the current content of a folder. A run history from another node can claim any folder as
   * a package's origin, so only content loaded here may run without the sandbox.
   */
  async read(folder: string): Promise<Result<SkillPackage>> {
    const loaded = await loadPackageIn(this.#trust.definitions, folder);
    if (!loaded.ok) return loaded;
    const isUnsandboxed = loaded.value.manifest.sandbox === false;
    // The signatures that allow the folder to run may be those of an earlier release's build.
    const signed =
      isUnsandboxed || this.#trust.requireSigned ? this.#published(loaded.value.manifest.name) : [];
    const built = await earlierBuildOf(
      loaded.value,
      signed.map((each) => each.skill),
    );
    const skill = { ...built, folder: folderIdOf(folder) };
    if (isUnsandboxed) {
      this.#loadedHere.add(`${skill.folder} ${loaded.value.contentHash}`);
      // An open run may have the package that an earlier release built from the same files.
      const legacy = await originOf(loaded.value)?.legacyBuild();
      if (legacy && 'contentHash' in legacy)
        this.#loadedHere.add(`${skill.folder} ${legacy.contentHash}`);
    }
    for (const oldest of this.#loadedHere) {
      if (this.#loadedHere.size <= LOADED_HERE_MAX) break;
      this.#loadedHere.delete(oldest);
    }
    return success(skill);
  }

  /**
   * Persists a package built from a folder. Registering the same content again succeeds. Fails with
   * VERSION_REFUSED or FILE_UNWRITABLE.
   */
  register(skill: SkillPackage): Promise<Result<SkillPackage>> {
    return this.#persist({ skill, isBuiltIn: false, isAdded: true });
  }

  /**
   * Persists a signed package. Publishing the same content again updates its signatures. Fails with
   * SIGNATURE_REFUSED, VERSION_REFUSED or FILE_UNWRITABLE.
   */
  async publish(
    signed: SignedPackage,
    options: PublishOptions = {},
  ): Promise<Result<SkillPackage>> {
    const { manifest, contentHash } = signed.skill;
    const { name, version } = manifest;
    const published = this.#published(name).map(({ skill }) => ({
      version: skill.manifest.version,
      contentHash: skill.contentHash,
    }));
    const verdict = this.admits(signed);
    if (!verdict.ok) return verdict;
    const refusal = checkPublishable(name, { version, contentHash }, published, options);
    return refusal ?? this.importPublished(signed, this.publishedVersion(name, version)?.yanked);
  }

  /** Like `publish`, for a package whose version the cluster index has already accepted. */
  async importPublished(signed: SignedPackage, yanked?: string): Promise<Result<SkillPackage>> {
    const verdict = this.admits(signed);
    if (!verdict.ok) return verdict;
    const { skill, sbom, signatures } = signed;
    const published = { sbom, signatures, yanked };
    const saved = await this.#persist({ skill, isBuiltIn: false, isAdded: false, published });
    if (saved.ok) for (const listener of this.#onTaken) listener();
    return saved;
  }

  /** Sets the listener that receives the `name@version` of each added or removed package. */
  onChange(listener: (change: 'added' | 'removed', skill: string) => void): void {
    this.#onChange = listener;
  }

  /**
   * Adds a listener that is called when a published package is stored, or a refresh finds new
   * packages.
   */
  onTaken(listener: () => void): void {
    this.#onTaken.add(listener);
  }

  /**
   * Hides a published version from ranges, or restores it if `reason` is undefined. Fails with
   * SKILL_NOT_FOUND, VERSION_REFUSED or FILE_UNWRITABLE.
   */
  async yank(name: string, version: string, reason: string | undefined): Promise<Result<void>> {
    const entry = this.#published(name).find(({ skill }) => skill.manifest.version === version);
    const isKnown = this.list().some((skill) => idOf(skill) === `${name}@${version}`);
    if (!entry?.published && isKnown) {
      const reason =
        'this version is not published; use `skein skills remove` for a skill that was added from a folder';
      return failure('VERSION_REFUSED', { skill: name, version, reason });
    }
    if (!entry?.published) return failure('SKILL_NOT_FOUND', { skill: `${name}@${version}` });
    const { sbom, signatures } = entry.published;
    const published = { sbom, signatures, yanked: reason };
    const saved = await this.#persist({ ...entry, published });
    return saved.ok ? success(undefined) : saved;
  }

  /**
   * Removes a version that was added from a folder, so that it can be added again. Published
   * versions cannot be removed, because others depend on them. A version that has an actor stays among
   * `removedVersions` until the last version of its package is removed. Fails with SKILL_NOT_FOUND,
   * VERSION_REFUSED or FILE_UNWRITABLE.
   */
  remove(name: string, version: string): Promise<Result<void>> {
    return this.#serially(async () => {
      const entry = [...this.#stored.values()].find(
        ({ skill: { manifest } }) => manifest.name === name && manifest.version === version,
      );
      if (!entry) return failure('SKILL_NOT_FOUND', { skill: `${name}@${version}` });
      if (entry.isBuiltIn || entry.published) {
        const reason = entry.published
          ? 'a published version cannot be removed; use `skein skills yank` to hide it from version ranges'
          : 'a built-in skill cannot be removed';
        return failure('VERSION_REFUSED', { skill: name, version, reason });
      }
      const isLast = this.list().filter(({ manifest }) => manifest.name === name).length === 1;
      // The copy is written first, so that a crash cannot lose the code.
      const kept =
        !isLast && entry.skill.manifest.actor ? await this.#removed.keep(entry.skill) : undefined;
      if (kept?.ok === false) return kept;
      const removed = await this.#store.remove(entry);
      if (!removed.ok) return removed;
      this.#evict(entry.skill);
      return isLast ? this.#removed.delete(name) : success(undefined);
    });
  }

  /**
   * Returns the removed versions that are kept for existing actors.
   * @internal
   */
  removedVersions(): readonly SkillPackage[] {
    return this.#removed.list();
  }

  /**
   * Stores the cluster's copy of a removed version, or deletes this node's. Fails with FILE_UNWRITABLE.
   * @internal
   */
  setRemovedVersion(
    name: string,
    version: string,
    skill: SkillPackage | null,
  ): Promise<Result<void>> {
    return this.#serially(() =>
      skill ? this.#removed.keep(skill) : this.#removed.delete(name, version),
    );
  }

  /**
   * Picks up what other nodes of the group have registered and removed. Fails with a store error.
   */
  refresh(): Promise<Result<void>> {
    return this.#serially(async () => {
      const changes = await this.#store.changes();
      if (!changes.ok) return changes;
      // A version that has just been removed must not be missing from both lists.
      const refreshed = await this.#removed.refresh();
      const { added, removed } = changes.value;
      const outdated = new Set([...removed, ...added.map(({ skill }) => idOf(skill))]);
      const hashes = new Set(added.map(({ skill }) => skill.contentHash));
      for (const { skill, isBuiltIn } of [...this.#stored.values()]) {
        if (isBuiltIn || !outdated.has(idOf(skill)) || hashes.has(skill.contentHash)) continue;
        this.#evict(skill);
      }
      for (const entry of added) this.#addAndNotify(entry);
      if (added.length > 0) for (const listener of this.#onTaken) listener();
      return refreshed;
    });
  }

  /** Returns a currently trusted signer of the package. Fails with SIGNATURE_REFUSED. */
  verify(signed: SignedPackage): Result<TrustedSigner> {
    return verifySignatures(signed, this.#trust.signers(), this.#trust.wallMs());
  }

  /** @deprecated Use `importPublished`. */
  take(signed: SignedPackage, yanked?: string): Promise<Result<SkillPackage>> {
    return this.importPublished(signed, yanked);
  }

  /** @deprecated Use `verify`. */
  judge(signed: SignedPackage): Result<TrustedSigner> {
    return this.verify(signed);
  }

  /**
   * Checks the signature and the name of a new package, and returns its signer. Built-in names are
   * reserved: a higher version would replace the built-in skill in every plan, and could collide
   * with a later release of it. Fails with SIGNATURE_REFUSED or VERSION_REFUSED.
   */
  admits(signed: SignedPackage): Result<TrustedSigner> {
    const { manifest, contentHash } = signed.skill;
    const { name: skill, version } = manifest;
    const isReserved = [...this.#stored.values()].some(
      (entry) =>
        entry.isBuiltIn &&
        entry.skill.manifest.name === skill &&
        entry.skill.contentHash !== contentHash,
    );
    if (isReserved)
      return failure('VERSION_REFUSED', {
        skill,
        version,
        reason: `${skill} is the name of a built-in skill`,
      });
    const verdict = this.verify(signed);
    const reason = verdict.ok ? this.#ownershipConflict(signed) : undefined;
    return reason === undefined ? verdict : failure('VERSION_REFUSED', { skill, version, reason });
  }

  /**
   * A name belongs to the signers of its highest version, because plans, stored data and policies
   * refer to it. A version signed by both parties transfers it. The name is free once no signature
   * of that version is valid.
   */
  #ownershipConflict(signed: SignedPackage): string | undefined {
    const { manifest, contentHash } = signed.skill;
    const published = this.#published(manifest.name);
    if (published.some(({ skill }) => skill.contentHash === contentHash)) return undefined;
    const [highest] = published.toSorted((a, b) =>
      compare(b.skill.manifest.version, a.skill.manifest.version),
    );
    const before = highest && signedOf(highest);
    if (!before) return undefined;
    const namesOf = (each: SignedPackage) =>
      validSignersOf(each, this.#trust.signers(), this.#trust.wallMs()).map(({ name }) => name);
    const owners = namesOf(before);
    if (owners.length === 0 || namesOf(signed).some((name) => owners.includes(name)))
      return undefined;
    const { version } = before.skill.manifest;
    return `the name belongs to ${owners.join(', ')}, who signed ${version}; to transfer it, publish a version that they also sign`;
  }

  /** Returns why this skill must not be sent to a sandbox host at present, if there is a reason. */
  refusal(skill: SkillPackage): Failure | undefined {
    if (!matchesHash(skill)) {
      const reason = 'the content does not match its declared hash';
      return failure('PACKAGE_TAMPERED', { package: skill.manifest.name, reason });
    }
    const entry = this.#stored.get(skill.contentHash);
    // A run that an earlier release started brings that release's built-in skills with it.
    if (entry?.isBuiltIn || isBuiltInHash(skill.contentHash)) return undefined;
    const signed = entry && signedOf(entry);
    if (skill.manifest.sandbox === false)
      return this.#checkUnsandboxed(skill, signed, entry?.place);
    const isFolder = entry === undefined || entry.isAdded;
    if (isFolder && this.#trust.requireSigned !== true) return undefined;
    if (signed) {
      const verdict = this.verify(signed);
      return verdict.ok ? undefined : verdict;
    }
    return failure('SIGNATURE_REFUSED', {
      package: `${skill.manifest.name}@${skill.manifest.version}`,
      why: 'unsigned',
      reason: 'the package is unsigned, and this node runs only signed skills',
    });
  }

  /**
   * An unsandboxed skill has all the privileges of the node. An operator must have allowed either
   * its folder, or its name for one of its signers.
   */
  #checkUnsandboxed(
    skill: SkillPackage,
    signed: SignedPackage | undefined,
    startupFolder: string | undefined,
  ): Failure | undefined {
    const { name } = skill.manifest;
    const { signers, folders = () => [], wallMs, file = 'the trusted signers file' } = this.#trust;
    const { folder: place = startupFolder } = skill;
    const isNamed = place && folders().some((folder) => folderIdOf(folder) === place);
    const isAsRead =
      place === startupFolder || this.#loadedHere.has(`${place} ${skill.contentHash}`);
    if (isNamed && isAsRead) return undefined;
    if (isNamed) return withoutSandbox(skill, 'its folder on this node now has different content');
    const verdict = signed && this.verify(signed);
    if (verdict?.ok === false) return verdict;
    const validSigners = signed ? validSignersOf(signed, signers(), wallMs()) : [];
    if (validSigners.some(({ withoutSandbox }) => withoutSandbox.includes(name))) return undefined;
    const [first] = validSigners;
    // List the resolved folders, because it is easy to forget that paths are relative to the file.
    const named =
      first || folders().length === 0 ? '' : `, which currently lists ${folders().join(', ')}`;
    const setting = first
      ? `\`withoutSandbox: [${name}]\` to the signer ${first.name}`
      : place
        ? 'its folder under `withoutSandbox:`'
        : "its signer's key with `withoutSandbox`";
    return withoutSandbox(skill, `that is not allowed yet: add ${setting} in ${file}${named}`);
  }

  get lineages(): PackageStore['lineages'] {
    return this.#store.lineages;
  }

  /**
   * Resolves a name or range to the promoted version if that matches, and otherwise to the highest
   * matching version.
   */
  find(wanted: string): Result<SkillPackage> {
    const [name = '', range] = wanted.split('@');
    const lineage = range !== undefined && valid(range) ? undefined : this.lineages?.of(name);
    if (lineage?.ok === false) return lineage;
    const promoted = lineage?.value.at(-1)?.said;
    if (!promoted || (range && !satisfies(promoted.version, range)))
      return this.#catalog.find(wanted);
    const skill = this.offered(promoted);
    const reason = `the promoted version ${promoted.version} was yanked or removed`;
    return skill ? success(skill) : failure('LINEAGE_BROKEN', { skill: name, reason });
  }

  /**
   * Returns exactly the promoted package, unless it is missing or yanked. A built-in skill that was
   * promoted under an earlier release resolves to this release's package of the same version.
   */
  offered({ name, version, contentHash }: Promotion): SkillPackage | undefined {
    const id = `${name}@${version}`;
    const { skill } = this.#stored.get(contentHash) ?? this.#currentBuiltIn(id, contentHash) ?? {};
    return skill && idOf(skill) === id && !this.#yanked(skill) ? skill : undefined;
  }

  #currentBuiltIn(id: string, earlierHash: string): StoredSkill | undefined {
    if (!BUILT_IN_HASHES[id]?.includes(earlierHash)) return undefined;
    return [...this.#stored.values()].find(
      ({ skill, isBuiltIn }) => isBuiltIn && idOf(skill) === id,
    );
  }

  list(): readonly SkillPackage[] {
    return this.#catalog.list();
  }

  entries(): readonly RegistryEntry[] {
    return this.list().map((skill): RegistryEntry => {
      const { name, version, description } = skill.manifest;
      const entry = this.#stored.get(skill.contentHash);
      const signed = entry && signedOf(entry);
      const verdict = signed && this.verify(signed);
      const lineage = this.lineages?.of(name);
      const promoted = lineage?.ok ? lineage.value.at(-1)?.said : undefined;
      const isPromoted =
        promoted !== undefined &&
        (this.offered(promoted) ?? promoted).contentHash === skill.contentHash;
      return {
        ...(isPromoted ? { isPromoted } : {}),
        name,
        version,
        description,
        contentHash: skill.contentHash,
        origin: entry?.isBuiltIn ? 'built-in' : entry?.published ? 'published' : 'added',
        signer: verdict?.ok ? verdict.value.name : null,
        yanked: entry?.published?.yanked ?? null,
        refused: this.refusal(skill)?.error.message ?? null,
        isSandboxed: skill.manifest.sandbox !== false,
        ...(skill.manifest.workflow && { isWorkflow: true as const }),
      };
    });
  }

  /** Returns the published package of exactly this version. */
  publishedVersion(
    name: string,
    version: string,
  ): { readonly signed: SignedPackage; readonly yanked: string | undefined } | undefined {
    const entry = this.#published(name).find(({ skill }) => skill.manifest.version === version);
    const signed = entry && signedOf(entry);
    return signed && { signed, yanked: entry.published?.yanked };
  }

  /** Returns the stored packages that were added from folders. */
  added(): readonly SkillPackage[] {
    return [...this.#stored.values()]
      .filter(({ skill, isAdded }) => isAdded && !this.#heldOnly.has(skill.contentHash))
      .map(({ skill }) => skill);
  }

  /** Returns all published packages. */
  published(): readonly { readonly signed: SignedPackage; readonly yanked: string | undefined }[] {
    return [...this.#stored.values()].flatMap((entry) => {
      const signed = signedOf(entry);
      return signed ? [{ signed, yanked: entry.published?.yanked }] : [];
    });
  }

  /** Returns a short hash that is equal for registries with the same skills. */
  digest(): string {
    const entry = this.list().map(({ manifest, contentHash }) => `${manifest.name} ${contentHash}`);
    return hash('sha256', entry.sort().join('\n'), 'hex').slice(0, DIGEST_LENGTH);
  }

  #persist(entry: StoredSkill): Promise<Result<SkillPackage>> {
    return this.#serially(() => this.#write(entry));
  }

  /** Writes to the store first, then updates the catalog. */
  async #write(entry: StoredSkill): Promise<Result<SkillPackage>> {
    await this.#adopt(entry.skill);
    const conflict = this.#catalog.conflict(entry.skill);
    if (conflict) return conflict;
    const whole = mergeStoredSkills(this.#stored.get(entry.skill.contentHash), entry);
    const saved = await this.#store.save(whole);
    if (saved.ok && entry.isAdded && !entry.published)
      this.#heldOnly.delete(entry.skill.contentHash);
    return saved.ok ? this.#addAndNotify(whole) : saved;
  }

  /** A folder that was named at start-up takes the package that the cluster has of the same files. */
  async #adopt(skill: SkillPackage): Promise<void> {
    const held = [...this.#heldOnly]
      .map((contentHash) => this.#stored.get(contentHash))
      .find((each) => each && !each.published && idOf(each.skill) === idOf(skill));
    if (!held || (await earlierBuildOf(held.skill, [skill])) === held.skill) return;
    this.#heldOnly.delete(held.skill.contentHash);
    this.#evict(held.skill);
    this.#heldOnly.add(skill.contentHash);
    this.#addAndNotify({ ...held, skill });
  }

  #addAndNotify(entry: StoredSkill): Result<SkillPackage> {
    const isNew = !this.#stored.has(entry.skill.contentHash);
    const added = this.#add(entry);
    if (added.ok && isNew) this.#onChange('added', idOf(entry.skill));
    return added;
  }

  #evict(skill: SkillPackage): void {
    this.#stored.delete(skill.contentHash);
    this.#catalog.remove(skill);
    this.#onChange('removed', idOf(skill));
  }

  #add(entry: StoredSkill): Result<SkillPackage> {
    const added = this.#catalog.add(entry.skill);
    if (!added.ok) return added;
    const { contentHash } = entry.skill;
    this.#stored.set(contentHash, mergeStoredSkills(this.#stored.get(contentHash), entry));
    return added;
  }

  #published(name: string): readonly StoredSkill[] {
    return [...this.#stored.values()].filter(
      ({ skill, published }) => published && skill.manifest.name === name,
    );
  }

  #yanked({ contentHash }: SkillPackage): string | undefined {
    return this.#stored.get(contentHash)?.published?.yanked;
  }
}

const withoutSandbox = ({ manifest }: SkillPackage, reason: string): Failure =>
  failure('SIGNATURE_REFUSED', {
    package: `${manifest.name}@${manifest.version}`,
    why: 'no-sandbox',
    reason: `the skill asks to run without the sandbox, but ${reason}`,
  });

/** The package objects whose content hash has been verified. */
const whole = new WeakSet<SkillPackage>();

function matchesHash(skill: SkillPackage): boolean {
  if (whole.has(skill)) return true;
  if (packageOf(skill.manifest, skill.source).contentHash !== skill.contentHash) return false;
  whole.add(skill);
  return true;
}

const idOf = ({ manifest: { name, version } }: SkillPackage): string => `${name}@${version}`;
