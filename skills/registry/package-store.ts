/**
 * Where registered packages are kept: in memory, or one file a version in a folder. A file appears whole or not at all, is on
 * the disk before `save` settles, and is checked against its content hash when it is loaded.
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
import { PublicationSchema } from '../packages/package-file.ts';
import { packageOf } from '../packages/skill-package.ts';
import { Lineages } from './lineage.ts';
import type { HeldSkill } from './stored-skill.ts';

/** Where a registry keeps its packages. */
export interface PackageStore {
  /** Of a store that lasts. */
  readonly lineages?: Lineages;
  /** Failures: FILE_UNREADABLE, REGISTRY_DAMAGED. */
  readonly load: () => Promise<Result<readonly HeldSkill[]>>;
  /** Durable when it settles with success. A version that is there already is replaced. */
  readonly save: (held: HeldSkill) => Promise<Result<void>>;
  /** Failure: FILE_UNWRITABLE. */
  readonly remove: (held: HeldSkill) => Promise<Result<void>>;
  /** What other nodes have done there since it was loaded, or since this was asked last. Failures: as of `load`. */
  readonly changes: () => Promise<Result<StoreChanges>>;
}

export interface StoreChanges {
  readonly added: readonly HeldSkill[];
  /** As `name@version`. */
  readonly removed: readonly string[];
}

/** Packages that end with their process. */
export function memoryPackageStore(): PackageStore {
  const packages = new Map<string, HeldSkill>();
  return {
    load: async () => success([...packages.values()]),
    save: async (held) => {
      packages.set(fileName(held), structuredClone(held));
      return success(undefined);
    },
    remove: async (held) => {
      packages.delete(fileName(held));
      return success(undefined);
    },
    changes: async () => success({ added: [], removed: [] }),
  };
}

const fileName = ({ skill: { manifest } }: HeldSkill): string =>
  `${manifest.name}@${manifest.version}.json`;

const checkPublication = checker(PublicationSchema);
/**
 * A manifest was checked in full when it was stored, and the content hash shows that it has not changed. The rules for new manifests
 * get stricter over time, and must not lock a node out of its own registry.
 */
const checkStoredManifest = checker(Type.Object({ name: Type.String(), version: VersionSchema }));

/** Packages as files in a folder, which the nodes of a group have together. */
export function folderPackageStore(folder: string): PackageStore {
  /** By the names of the files: as they were when this node read or wrote them. */
  const known = new Map<string, string>();
  const changes = async (): Promise<Result<StoreChanges>> => {
    try {
      // Who only looks makes nothing.
      const names = existsSync(folder) ? await readdir(folder) : [];
      const added: HeldSkill[] = [];
      // What is not told of, since a later file fails, is not known either.
      const seen = new Map<string, string>();
      for (const name of names.filter((each) => each.endsWith('.json')).sort()) {
        const stamp = await stampOf(join(folder, name));
        if (known.get(name) === stamp) continue;
        const held = await loadFile(join(folder, name));
        if (!held.ok) return held;
        seen.set(name, stamp);
        added.push(held.value);
      }
      for (const [name, stamp] of seen) known.set(name, stamp);
      const gone = [...known.keys()].filter((name) => !names.includes(name));
      for (const name of gone) known.delete(name);
      return success({ added, removed: gone.map((name) => name.replace(/\.json$/, '')) });
    } catch (thrown) {
      return failure('FILE_UNREADABLE', { file: folder, reason: reasonOf(thrown) });
    }
  };
  return {
    lineages: new Lineages(folder),
    changes,
    load: async () => {
      known.clear();
      const found = await changes();
      return found.ok ? success(found.value.added) : found;
    },
    save: async (held) => {
      const file = join(folder, fileName(held));
      const own = `${file}.${process.pid}.new`;
      try {
        makeFolder(folder);
        await writeFile(own, JSON.stringify(recordOf(held)), { flush: true, mode: 0o600 });
        await rename(own, file);
        await syncFolder(folder);
        known.set(fileName(held), await stampOf(file));
        return success(undefined);
      } catch (thrown) {
        return failure('FILE_UNWRITABLE', { file, reason: reasonOf(thrown) });
      }
    },
    remove: async (held) => {
      const file = join(folder, fileName(held));
      try {
        await rm(file, { force: true });
        known.delete(fileName(held));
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

/** One that was added by folder has no more than the package itself: the form of the first version. */
const recordOf = ({ skill, isAdded, published }: HeldSkill): object =>
  published ? { ...skill, isAdded, published } : skill;

async function loadFile(file: string): Promise<Result<HeldSkill>> {
  const damaged = (reason: string) => failure('REGISTRY_DAMAGED', { file, reason });
  let stored: Partial<ReturnType<typeof recordOf> & Record<string, unknown>> | null;
  try {
    stored = JSON.parse(await readFile(file, 'utf8')) as typeof stored;
  } catch (thrown) {
    return damaged(reasonOf(thrown));
  }
  const manifest = checkStoredManifest(stored?.manifest);
  if (!manifest.ok || typeof stored?.source !== 'string') return damaged('it holds no package');
  const skill = packageOf(manifest.value as SkillManifest, stored.source);
  if (skill.contentHash !== stored.contentHash)
    return damaged('its content does not have the hash that was stored with it');
  if (stored.published === undefined) return success({ skill, isBuiltIn: false, isAdded: true });
  const published = checkPublication(stored.published);
  if (!published.ok) return damaged(`${published.mismatch.pointer}: ${published.mismatch.found}`);
  const isAdded = stored.isAdded === true;
  return success({ skill, isBuiltIn: false, isAdded, published: published.value });
}

/** A rename is on the disk once its folder is. */
async function syncFolder(folder: string): Promise<void> {
  const handle = await open(folder, 'r');
  await handle.sync().finally(() => handle.close());
}
