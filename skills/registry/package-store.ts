/**
 * Stores registered packages in memory, or as one file per version. Files are written atomically,
 * are durable before `save` settles, and are checked against their content hash on load.
 */

import { existsSync } from 'node:fs';
import { open, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import Type from 'typebox';
import {
  checker,
  failure,
  type Result,
  reasonOf,
  type SkillManifest,
  success,
} from '../../contracts/index.ts';
import { VersionSchema } from '../../contracts/schemas.ts';
import { makeFolder } from '../../host/index.ts';
import { packageOf } from '../packages/content-hash.ts';
import { PublicationSchema } from '../packages/package-file.ts';
import { Lineages } from './lineage.ts';
import type { StoredSkill } from './stored-skill.ts';

/** The storage behind a registry. */
export interface PackageStore {
  /** Only a persistent store has lineages. */
  readonly lineages?: Lineages;
  /** Stores the removed versions that actors may still need. */
  readonly removed?: PackageFiles;
  /** Fails with FILE_UNREADABLE or REGISTRY_DAMAGED. */
  readonly load: () => Promise<Result<readonly StoredSkill[]>>;
  /**
   * The package is durable once this succeeds. It replaces a stored package of the same version.
   */
  readonly save: (entry: StoredSkill) => Promise<Result<void>>;
  /** Fails with FILE_UNWRITABLE. */
  readonly remove: (entry: StoredSkill) => Promise<Result<void>>;
  /**
   * Returns what other nodes have changed since the last `load` or `changes`. Fails as `load` does.
   */
  readonly changes: () => Promise<Result<StoreChanges>>;
}

export type PackageFiles = Omit<PackageStore, 'lineages' | 'removed'>;

export interface StoreChanges {
  readonly added: readonly StoredSkill[];
  /** Each is a `name@version`. */
  readonly removed: readonly string[];
}

/** Creates a package store that is lost when the process exits. */
export function memoryPackageStore(): PackageStore {
  return { ...memoryFiles(), removed: memoryFiles() };
}

function memoryFiles(): PackageFiles {
  const packages = new Map<string, StoredSkill>();
  return {
    load: async () => success([...packages.values()]),
    save: async (entry) => {
      packages.set(idOf(entry), structuredClone(entry));
      return success(undefined);
    },
    remove: async (entry) => {
      packages.delete(idOf(entry));
      return success(undefined);
    },
    changes: async () => success({ added: [], removed: [] }),
  };
}

const idOf = ({ skill: { manifest } }: StoredSkill): string =>
  `${manifest.name}@${manifest.version}`;

const checkPublication = checker(PublicationSchema);
/**
 * A manifest was checked in full when it was stored, and the content hash shows that it has not changed. The rules for new manifests
 * get stricter over time, and must not lock a node out of its own registry.
 */
const checkStoredManifest = checker(Type.Object({ name: Type.String(), version: VersionSchema }));

/** Creates a package store over a directory that the nodes of a group share. */
export function folderPackageStore(folder: string): PackageStore {
  // Earlier releases would register any file that ends in `.json`.
  const removed = folderFiles(folder, '.removed');
  return { ...folderFiles(folder, '.json'), lineages: new Lineages(folder), removed };
}

function folderFiles(folder: string, extension: string): PackageFiles {
  const fileName = (entry: StoredSkill): string => `${idOf(entry)}${extension}`;
  /** The stamp of each file when this node last read or wrote it, by file name. */
  const known = new Map<string, string>();
  const changes = async (): Promise<Result<StoreChanges>> => {
    try {
      // Reading must not create the directory.
      const names = existsSync(folder) ? await readdir(folder) : [];
      const added: StoredSkill[] = [];
      // Files count as known only once all have loaded, so a failure does not hide them from the
      // next call.
      const seen = new Map<string, string>();
      for (const name of names.filter((each) => each.endsWith(extension)).sort()) {
        const stamp = await stampOf(join(folder, name));
        if (known.get(name) === stamp) continue;
        const entry = await loadFile(join(folder, name));
        if (!entry.ok) return entry;
        seen.set(name, stamp);
        added.push(entry.value);
      }
      for (const [name, stamp] of seen) known.set(name, stamp);
      const gone = [...known.keys()].filter((name) => !names.includes(name));
      for (const name of gone) known.delete(name);
      return success({ added, removed: gone.map((name) => name.slice(0, -extension.length)) });
    } catch (thrown) {
      return failure('FILE_UNREADABLE', { file: folder, reason: reasonOf(thrown) });
    }
  };
  return {
    changes,
    load: async () => {
      known.clear();
      const found = await changes();
      return found.ok ? success(found.value.added) : found;
    },
    save: async (entry) => {
      const file = join(folder, fileName(entry));
      const temporary = `${file}.${process.pid}.new`;
      try {
        makeFolder(folder);
        await writeFile(temporary, JSON.stringify(recordOf(entry)), { flush: true, mode: 0o600 });
        await rename(temporary, file);
        await syncFolder(folder);
        known.set(fileName(entry), await stampOf(file));
        return success(undefined);
      } catch (thrown) {
        return failure('FILE_UNWRITABLE', { file, reason: reasonOf(thrown) });
      }
    },
    remove: async (entry) => {
      const file = join(folder, fileName(entry));
      try {
        await rm(file, { force: true });
        known.delete(fileName(entry));
        await syncFolder(folder);
        return success(undefined);
      } catch (thrown) {
        return failure('FILE_UNWRITABLE', { file, reason: reasonOf(thrown) });
      }
    },
  };
}

const stampOf = async (file: string): Promise<string> => {
  const { ino, mtimeMs } = await stat(file);
  return `${ino} ${mtimeMs}`;
};

/** A package added from a folder is stored bare, as the first release did. */
const recordOf = ({ skill, isAdded, published }: StoredSkill): object =>
  published ? { ...skill, isAdded, published } : skill;

async function loadFile(file: string): Promise<Result<StoredSkill>> {
  const damaged = (reason: string) => failure('REGISTRY_DAMAGED', { file, reason });
  let stored: Partial<ReturnType<typeof recordOf> & Record<string, unknown>> | null;
  try {
    stored = JSON.parse(await readFile(file, 'utf8')) as typeof stored;
  } catch (thrown) {
    return damaged(reasonOf(thrown));
  }
  const manifest = checkStoredManifest(stored?.manifest);
  if (!manifest.ok || typeof stored?.source !== 'string')
    return damaged('the file does not contain a package');
  const skill = packageOf(manifest.value as SkillManifest, stored.source);
  if (skill.contentHash !== stored.contentHash)
    return damaged('the content does not match its stored hash');
  if (stored.published === undefined) return success({ skill, isBuiltIn: false, isAdded: true });
  const published = checkPublication(stored.published);
  if (!published.ok) return damaged(`${published.mismatch.pointer}: ${published.mismatch.found}`);
  const isAdded = stored.isAdded === true;
  return success({ skill, isBuiltIn: false, isAdded, published: published.value });
}

/** A rename is durable only after its directory is fsynced. */
async function syncFolder(folder: string): Promise<void> {
  const handle = await open(folder, 'r');
  await handle.sync().finally(() => handle.close());
}
