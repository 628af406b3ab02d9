/**
 * Loads the packages that event histories refer to. Reading one takes as long as dozens of runs, so the
 * runs of a journal share one copy of each, and their reports need only its manifest.
 */
import { keepNewest, type Result, type SkillPackage, success } from '../../contracts/index.ts';
import { type JournalReader, loadValue, type StoredValue } from '../../store/index.ts';

/** The total length of the cached sources. */
const SOURCES_LENGTH_MAX = 128 * 1024 * 1024;
const OUTLINES_MAX = 20_000;

export class StoredPackages {
  static readonly #ofJournals = new WeakMap<JournalReader, StoredPackages>();
  readonly #journal: JournalReader;
  /** The least recently used comes first. */
  readonly #whole = new Map<string, SkillPackage>();
  readonly #outlines = new Map<string, SkillPackage>();
  readonly #loading = new Map<string, Promise<Result<SkillPackage>>>();
  #sourcesLength = 0;

  static of(journal: JournalReader): StoredPackages {
    return StoredPackages.#ofJournals.getOrInsertComputed(
      journal,
      () => new StoredPackages(journal),
    );
  }

  private constructor(journal: JournalReader) {
    this.#journal = journal;
  }

  /** Returns a package if it is in memory. */
  cached(hash: string): SkillPackage | undefined {
    const skill = this.#whole.get(hash);
    if (skill) keepNewest(this.#whole, hash, skill, Infinity);
    return skill;
  }

  /** Fails as `loadValue` does. */
  async load(stored: StoredValue): Promise<Result<SkillPackage>> {
    if ('value' in stored) return success(stored.value as unknown as SkillPackage);
    const cached = this.cached(stored.hash);
    if (cached) return success(cached);
    const loading = this.#loading.get(stored.hash) ?? this.#read(stored);
    this.#loading.set(stored.hash, loading);
    return loading;
  }

  /** Like `load`, but the source may be empty. */
  async loadOutline(stored: StoredValue): Promise<Result<SkillPackage>> {
    const outline = 'hash' in stored && this.#outlines.get(stored.hash);
    return outline ? success(outline) : this.load(stored);
  }

  async #read(stored: Extract<StoredValue, { hash: string }>): Promise<Result<SkillPackage>> {
    const loaded = await loadValue(stored, this.#journal).finally(() =>
      this.#loading.delete(stored.hash),
    );
    if (!loaded.ok) return loaded;
    const skill = this.#withSharedSource(loaded.value as unknown as SkillPackage);
    keepNewest(this.#outlines, stored.hash, { ...skill, source: '' }, OUTLINES_MAX);
    this.#whole.set(stored.hash, skill);
    this.#sourcesLength += skill.source.length;
    for (const [hash, { source }] of this.#whole) {
      if (this.#sourcesLength <= SOURCES_LENGTH_MAX) break;
      this.#sourcesLength -= source.length;
      this.#whole.delete(hash);
    }
    return success(skill);
  }

  /** The workflows of one file have equal sources, of which one copy is enough. */
  #withSharedSource(skill: SkillPackage): SkillPackage {
    const sibling = this.#whole.values().find(({ source }) => source === skill.source);
    return sibling ? { ...skill, source: sibling.source } : skill;
  }
}
