/**
 * The registry of one node: a catalog whose registered and published packages outlive the node, and the judge of what may run.
 * What it accepted once it has after every start; whether that still runs is asked anew each time, since keys come and go.
 */

import { hash } from 'node:crypto';
import { compare, satisfies, valid } from 'semver';
import {
  type Failure,
  failure,
  limitConcurrency,
  type Result,
  type SkillPackage,
  success,
} from '../../contracts/index.ts';
import type { SignedPackage } from '../packages/package-file.ts';
import { loadSkillPackage, packageOf, placeOf } from '../packages/skill-package.ts';
import { judgeSignatures, type TrustedSigner, vouchersOf } from '../signing/index.ts';
import { SkillCatalog } from './catalog.ts';
import type { Promotion } from './lineage.ts';
import type { PackageStore } from './package-store.ts';
import { judgePublication, type PublishOptions } from './publication.ts';
import { type HeldSkill, merged, signedOf } from './stored-skill.ts';

/** Whose signatures a registry believes. */
export interface RegistryTrust {
  readonly signers: () => readonly TrustedSigner[];
  /** Whose skills run without the sandbox, signed or not. Default: none. */
  readonly folders?: () => readonly string[];
  /** Where an operator writes that down. */
  readonly file?: string | undefined;
  readonly wallMs: () => number;
  /** Folders that an operator added run only if they are signed, too. Default: they run. */
  readonly requireSigned?: boolean;
}

/** A line of `skein skills ls`. */
export interface RegistryEntry {
  readonly name: string;
  readonly version: string;
  readonly description: string;
  /** SHA-256; null: it was offered, and is not held. */
  readonly contentHash: string | null;
  readonly origin: 'built-in' | 'added' | 'published';
  /** Who vouches for it now. */
  readonly signer: string | null;
  readonly yanked: string | null;
  /** Why it would not run now. */
  readonly refused: string | null;
  /** Whether it runs behind the wall, as all do but those that an operator has named. */
  readonly isSandboxed: boolean;
  /** Its name stands for it. */
  readonly isPromoted?: true;
}

const NOBODY: RegistryTrust = { signers: () => [], wallMs: () => 0 };
const DIGEST_LENGTH = 12;
/** Runs that are under way keep what their folder held when they began. */
const READ_MAX = 1_000;

/** The skills of a node: what may run here, under which name and version. */
export class SkillRegistry {
  readonly #held = new Map<string, HeldSkill>();
  readonly #catalog = new SkillCatalog((skill) => this.#yanked(skill) !== undefined);
  readonly #store: PackageStore;
  readonly #trust: RegistryTrust;
  readonly #onTaken = new Set<() => void>();
  #onChange: (change: 'added' | 'removed', skill: string) => void = () => undefined;
  /** Content that this node has read from a folder itself, with the place of the folder. */
  readonly #read = new Set<string>();
  /** One write after the other: two of one version would meet in its file. */
  readonly #inTurn = limitConcurrency(1);

  private constructor(store: PackageStore, trust: RegistryTrust) {
    this.#store = store;
    this.#trust = trust;
  }

  /** Failures: those of the store, and of a package that contradicts another. Default: signatures of nobody are believed. */
  static async open(
    store: PackageStore,
    trust: RegistryTrust = NOBODY,
  ): Promise<Result<SkillRegistry>> {
    const registry = new SkillRegistry(store, trust);
    const loaded = await store.load();
    if (!loaded.ok) return loaded;
    for (const held of loaded.value) {
      const added = registry.#add(held);
      if (!added.ok) return added;
    }
    return success(registry);
  }

  /** Holds a package for this life of the node only: the built-in ones, and folders named at the start. */
  hold(
    skill: SkillPackage,
    origin: 'built-in' | { readonly folder?: string } = {},
  ): Result<SkillPackage> {
    if (origin === 'built-in') return this.#add({ skill, isBuiltIn: true, isAdded: false });
    const place = origin.folder === undefined ? {} : { place: placeOf(origin.folder) };
    return this.#add({ skill, isBuiltIn: false, isAdded: true, ...place });
  }

  /**
   * The package of a folder, as it is there now. What says that it comes from a folder may be another node's record of a run: without the
   * sandbox runs only what was read here.
   */
  async read(folder: string): Promise<Result<SkillPackage>> {
    const loaded = await loadSkillPackage(folder);
    if (!loaded.ok) return loaded;
    const skill = { ...loaded.value, folder: placeOf(folder) };
    if (skill.manifest.sandbox === false) this.#read.add(`${skill.folder} ${skill.contentHash}`);
    for (const oldest of this.#read) {
      if (this.#read.size <= READ_MAX) break;
      this.#read.delete(oldest);
    }
    return success(skill);
  }

  /** Holds a folder's package for ever. Same version and content again: success. Failures: VERSION_REFUSED, FILE_UNWRITABLE. */
  register(skill: SkillPackage): Promise<Result<SkillPackage>> {
    return this.#keep({ skill, isBuiltIn: false, isAdded: true });
  }

  /**
   * Holds a signed package for ever. The same content again brings its new signatures. Failures: SIGNATURE_REFUSED,
   * VERSION_REFUSED, FILE_UNWRITABLE.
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
    const judged = this.admits(signed);
    if (!judged.ok) return judged;
    const refusal = judgePublication(name, { version, contentHash }, published, options);
    return refusal ?? this.take(signed, this.publishedVersion(name, version)?.yanked);
  }

  /** Like `publish`, but which versions there may be was decided elsewhere. */
  async take(signed: SignedPackage, yanked?: string): Promise<Result<SkillPackage>> {
    const judged = this.admits(signed);
    if (!judged.ok) return judged;
    const { skill, sbom, signatures } = signed;
    const published = { sbom, signatures, yanked };
    const kept = await this.#keep({ skill, isBuiltIn: false, isAdded: false, published });
    if (kept.ok) for (const tell of this.#onTaken) tell();
    return kept;
  }

  /** Told of each version, as `name@version`, that is kept or forgotten from now on. */
  onChange(tell: (change: 'added' | 'removed', skill: string) => void): void {
    this.#onChange = tell;
  }

  /** Told of each published package that is held from now on. */
  onTaken(tell: () => void): void {
    this.#onTaken.add(tell);
  }

  /** Takes a published version out of what ranges find, or with undefined puts it back. Failures: SKILL_NOT_FOUND, VERSION_REFUSED, FILE_UNWRITABLE. */
  async yank(name: string, version: string, reason: string | undefined): Promise<Result<void>> {
    const held = this.#published(name).find(({ skill }) => skill.manifest.version === version);
    const isKnown = this.list().some((skill) => idOf(skill) === `${name}@${version}`);
    if (!held?.published && isKnown) {
      const reason = 'it is not published: `skein skills remove` forgets one that was added';
      return failure('VERSION_REFUSED', { skill: name, version, reason });
    }
    if (!held?.published) return failure('SKILL_NOT_FOUND', { skill: `${name}@${version}` });
    const { sbom, signatures } = held.published;
    const published = { sbom, signatures, yanked: reason };
    const kept = await this.#keep({ ...held, published });
    return kept.ok ? success(undefined) : kept;
  }

  /**
   * Forgets a version whose folder was added, so that it may be added anew. What was published stays: others count on it. Failures:
   * SKILL_NOT_FOUND, VERSION_REFUSED, FILE_UNWRITABLE.
   */
  remove(name: string, version: string): Promise<Result<void>> {
    return this.#inTurn(async () => {
      const held = [...this.#held.values()].find(
        ({ skill: { manifest } }) => manifest.name === name && manifest.version === version,
      );
      if (!held) return failure('SKILL_NOT_FOUND', { skill: `${name}@${version}` });
      if (held.isBuiltIn || held.published) {
        const reason = held.published
          ? 'it is published: `skein skills yank` takes it out of what ranges find'
          : 'it comes with Skein';
        return failure('VERSION_REFUSED', { skill: name, version, reason });
      }
      const removed = await this.#store.remove(held);
      if (!removed.ok) return removed;
      this.#forget(held.skill);
      return success(undefined);
    });
  }

  /** Learns what other nodes of its group have registered and removed. Failures: those of the store. */
  refresh(): Promise<Result<void>> {
    return this.#inTurn(async () => {
      const changes = await this.#store.changes();
      if (!changes.ok) return changes;
      const { added, removed } = changes.value;
      const outdated = new Set([...removed, ...added.map(({ skill }) => idOf(skill))]);
      const hashes = new Set(added.map(({ skill }) => skill.contentHash));
      for (const { skill, isBuiltIn } of [...this.#held.values()]) {
        if (isBuiltIn || !outdated.has(idOf(skill)) || hashes.has(skill.contentHash)) continue;
        this.#forget(skill);
      }
      for (const held of added) this.#addAnew(held);
      if (added.length > 0) for (const tell of this.#onTaken) tell();
      return success(undefined);
    });
  }

  /** Who vouches for the package now. Failure: SIGNATURE_REFUSED. */
  judge(signed: SignedPackage): Result<TrustedSigner> {
    return judgeSignatures(signed, this.#trust.signers(), this.#trust.wallMs());
  }

  /**
   * Who vouches for a package that is new here. The names of what comes with Skein are nobody else's: a higher version would stand in for
   * it in every plan, and one that Skein itself comes to later would keep the node from starting. Failures: SIGNATURE_REFUSED, VERSION_REFUSED.
   */
  admits(signed: SignedPackage): Result<TrustedSigner> {
    const { manifest, contentHash } = signed.skill;
    const { name: skill, version } = manifest;
    const isTaken = [...this.#held.values()].some(
      (held) =>
        held.isBuiltIn &&
        held.skill.manifest.name === skill &&
        held.skill.contentHash !== contentHash,
    );
    if (isTaken)
      return failure('VERSION_REFUSED', { skill, version, reason: `${skill} comes with Skein` });
    const judged = this.judge(signed);
    const reason = judged.ok ? this.#whoseNameItIs(signed) : undefined;
    return reason === undefined ? judged : failure('VERSION_REFUSED', { skill, version, reason });
  }

  /**
   * A name belongs to whoever signed its highest version: plans, stored data and policies go by it. It is handed on by a version that both
   * sign, and is free when no signature of that version counts any more.
   */
  #whoseNameItIs(signed: SignedPackage): string | undefined {
    const { manifest, contentHash } = signed.skill;
    const published = this.#published(manifest.name);
    if (published.some(({ skill }) => skill.contentHash === contentHash)) return undefined;
    const [highest] = published.toSorted((a, b) =>
      compare(b.skill.manifest.version, a.skill.manifest.version),
    );
    const before = highest && signedOf(highest);
    if (!before) return undefined;
    const namesOf = (each: SignedPackage) =>
      vouchersOf(each, this.#trust.signers(), this.#trust.wallMs()).map(({ name }) => name);
    const owners = namesOf(before);
    if (owners.length === 0 || namesOf(signed).some((name) => owners.includes(name)))
      return undefined;
    const { version } = before.skill.manifest;
    return `the name belongs to ${owners.join(', ')}, who signed ${version}: a version that they sign too hands it on`;
  }

  /** Why a host process must not get this skill now. */
  refusal(skill: SkillPackage): Failure | undefined {
    if (!isWhole(skill)) {
      const reason = 'its content does not have the hash that it says';
      return failure('PACKAGE_TAMPERED', { package: skill.manifest.name, reason });
    }
    const held = this.#held.get(skill.contentHash);
    if (held?.isBuiltIn) return undefined;
    const signed = held && signedOf(held);
    if (skill.manifest.sandbox === false) return this.#withoutSandbox(skill, signed, held?.place);
    const isFolder = held === undefined || held.isAdded;
    if (isFolder && this.#trust.requireSigned !== true) return undefined;
    if (signed) {
      const judged = this.judge(signed);
      return judged.ok ? undefined : judged;
    }
    return failure('SIGNATURE_REFUSED', {
      package: `${skill.manifest.name}@${skill.manifest.version}`,
      why: 'unsigned',
      reason: 'nobody signed it, and this node runs signed skills alone',
    });
  }

  /** A plain module of Node can do all that the node can: an operator has named it and whoever signed it, or its folder. */
  #withoutSandbox(
    skill: SkillPackage,
    signed: SignedPackage | undefined,
    heldFrom: string | undefined,
  ): Failure | undefined {
    const { name } = skill.manifest;
    const { signers, folders = () => [], wallMs, file = 'the trusted signers' } = this.#trust;
    const { folder: place = heldFrom } = skill;
    const isNamed = place && folders().some((folder) => placeOf(folder) === place);
    const isAsRead = place === heldFrom || this.#read.has(`${place} ${skill.contentHash}`);
    if (isNamed && isAsRead) return undefined;
    if (isNamed)
      return withoutSandbox(skill, 'what its folder holds on this node now is something else');
    const judged = signed && this.judge(signed);
    if (judged?.ok === false) return judged;
    const vouchers = signed ? vouchersOf(signed, signers(), wallMs()) : [];
    if (vouchers.some(({ withoutSandbox }) => withoutSandbox.includes(name))) return undefined;
    const [first] = vouchers;
    // Paths there begin at the file, which people forget.
    const named = first || folders().length === 0 ? '' : `, which has ${folders().join(', ')}`;
    const line = first
      ? `\`withoutSandbox: [${name}]\` at ${first.name}`
      : place
        ? 'its folder under `withoutSandbox:`'
        : 'the key of whoever signs it, with `withoutSandbox`';
    return withoutSandbox(skill, `that takes ${line} in ${file}${named}`);
  }

  get lineages(): PackageStore['lineages'] {
    return this.#store.lineages;
  }

  /** A name, or a range that has it, stands for the version that was promoted; else for the highest. */
  find(wanted: string): Result<SkillPackage> {
    const [name = '', range] = wanted.split('@');
    const lineage = valid(range) ? undefined : this.lineages?.of(name);
    if (lineage?.ok === false) return lineage;
    const promoted = lineage?.value.at(-1)?.said;
    if (!promoted || (range && !satisfies(promoted.version, range)))
      return this.#catalog.find(wanted);
    const skill = this.offered(promoted);
    const reason = `${promoted.version} is promoted, and is yanked or gone`;
    return skill ? success(skill) : failure('LINEAGE_BROKEN', { skill: name, reason });
  }

  /** That very package, unless it is yanked. */
  offered({ name, version, contentHash }: Promotion): SkillPackage | undefined {
    const { skill } = this.#held.get(contentHash) ?? {};
    return skill && idOf(skill) === `${name}@${version}` && !this.#yanked(skill)
      ? skill
      : undefined;
  }

  list(): readonly SkillPackage[] {
    return this.#catalog.list();
  }

  entries(): readonly RegistryEntry[] {
    return this.list().map((skill): RegistryEntry => {
      const { name, version, description } = skill.manifest;
      const held = this.#held.get(skill.contentHash);
      const signed = held && signedOf(held);
      const judged = signed && this.judge(signed);
      const lineage = this.lineages?.of(name);
      const isPromoted =
        lineage?.ok && lineage.value.at(-1)?.said.contentHash === skill.contentHash;
      return {
        ...(isPromoted ? { isPromoted } : {}),
        name,
        version,
        description,
        contentHash: skill.contentHash,
        origin: held?.isBuiltIn ? 'built-in' : held?.published ? 'published' : 'added',
        signer: judged?.ok ? judged.value.name : null,
        yanked: held?.published?.yanked ?? null,
        refused: this.refusal(skill)?.error.message ?? null,
        isSandboxed: skill.manifest.sandbox !== false,
      };
    });
  }

  /** The published package of this very version. */
  publishedVersion(
    name: string,
    version: string,
  ): { readonly signed: SignedPackage; readonly yanked: string | undefined } | undefined {
    const held = this.#published(name).find(({ skill }) => skill.manifest.version === version);
    const signed = held && signedOf(held);
    return signed && { signed, yanked: held.published?.yanked };
  }

  /** All published packages that are held. */
  published(): readonly { readonly signed: SignedPackage; readonly yanked: string | undefined }[] {
    return [...this.#held.values()].flatMap((held) => {
      const signed = signedOf(held);
      return signed ? [{ signed, yanked: held.published?.yanked }] : [];
    });
  }

  /** Short; the same for registries that hold the same skills. */
  digest(): string {
    const held = this.list().map(({ manifest, contentHash }) => `${manifest.name} ${contentHash}`);
    return hash('sha256', held.sort().join('\n'), 'hex').slice(0, DIGEST_LENGTH);
  }

  #keep(held: HeldSkill): Promise<Result<SkillPackage>> {
    return this.#inTurn(() => this.#write(held));
  }

  /** On the disk first, then in the catalog. */
  async #write(held: HeldSkill): Promise<Result<SkillPackage>> {
    const conflict = this.#catalog.conflict(held.skill);
    if (conflict) return conflict;
    const whole = merged(this.#held.get(held.skill.contentHash), held);
    const saved = await this.#store.save(whole);
    return saved.ok ? this.#addAnew(whole) : saved;
  }

  #addAnew(held: HeldSkill): Result<SkillPackage> {
    const isNew = !this.#held.has(held.skill.contentHash);
    const added = this.#add(held);
    if (added.ok && isNew) this.#onChange('added', idOf(held.skill));
    return added;
  }

  #forget(skill: SkillPackage): void {
    this.#held.delete(skill.contentHash);
    this.#catalog.remove(skill);
    this.#onChange('removed', idOf(skill));
  }

  #add(held: HeldSkill): Result<SkillPackage> {
    const added = this.#catalog.add(held.skill);
    if (!added.ok) return added;
    const { contentHash } = held.skill;
    this.#held.set(contentHash, merged(this.#held.get(contentHash), held));
    return added;
  }

  #published(name: string): readonly HeldSkill[] {
    return [...this.#held.values()].filter(
      ({ skill, published }) => published && skill.manifest.name === name,
    );
  }

  #yanked({ contentHash }: SkillPackage): string | undefined {
    return this.#held.get(contentHash)?.published?.yanked;
  }
}

const withoutSandbox = ({ manifest }: SkillPackage, reason: string): Failure =>
  failure('SIGNATURE_REFUSED', {
    package: `${manifest.name}@${manifest.version}`,
    why: 'no-sandbox',
    reason: `it is to run without the sandbox, and ${reason}`,
  });

/** Packages as they lie in memory whose content has been compared with its hash. */
const whole = new WeakSet<SkillPackage>();

function isWhole(skill: SkillPackage): boolean {
  if (whole.has(skill)) return true;
  if (packageOf(skill.manifest, skill.source).contentHash !== skill.contentHash) return false;
  whole.add(skill);
  return true;
}

const idOf = ({ manifest: { name, version } }: SkillPackage): string => `${name}@${version}`;
