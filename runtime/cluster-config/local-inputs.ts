/** A node's own configuration files, which are input to the cluster's configuration. */
import { existsSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { type Result, success } from '../../contracts/index.ts';
import { FileChanges } from '../../host/index.ts';
import { APPROVERS_FILE, POLICY_FILE } from '../../sandbox/index.ts';
import { REVOKED_KEYS_FILE, readRevokedKeys } from '../config-files/api-keys-file.ts';
import { groupDirOf, readLastStart } from '../data-directory/index.ts';
import type { NodeOptions } from '../node-options.ts';
import { refuseAmbiguous } from './ambiguous-schedules.ts';
import {
  type ConfigFiles,
  configFilesIn,
  FILE_SECTIONS,
  type FileSection,
  type Items,
  itemsOfSchedules,
  readConfigFile,
} from './config-files.ts';
import { DOCUMENTS, type Item, REGISTRY_SECTIONS, type Section, sectionOf } from './entry.ts';
import { type MisnamedFile, misnamedFilesIn } from './misnamed-files.ts';

type InputOptions = Pick<
  NodeOptions,
  'dataDir' | 'policyFile' | 'signersFile' | 'schedules' | 'schedulesFile' | 'ownConfig' | 'effects'
>;

/** A node uses the policy file of its group unless it has its own. */
export function policyFileOf({ policyFile, dataDir }: InputOptions): string | undefined {
  if (policyFile !== undefined || dataDir === 'memory') return policyFile;
  const own = join(dataDir, POLICY_FILE);
  const group = existsSync(own) ? undefined : groupDirOf(dataDir);
  return group === undefined ? own : join(group, POLICY_FILE);
}

export class LocalInputs {
  readonly files: ConfigFiles;
  /** The sections that this node neither takes from the cluster nor gives to it. */
  readonly ownSections: ReadonlySet<Section>;
  /** The IDs of the keys that `skein keys revoke` has revoked in this data directory. */
  revokedKeys: readonly string[] = [];
  readonly #folder: string | undefined;
  readonly #secrets: () => Result<Items>;
  readonly #givenSchedules: Items | undefined;
  readonly #read = new Map<Section, Result<Items | undefined>>();
  readonly #changes = new Map<FileSection, FileChanges>();
  readonly #anyChanges: FileChanges;
  #validSchedules: Items | undefined;

  /** `secrets` returns the node's own secrets that the cluster should have. */
  constructor(options: InputOptions, secrets: () => Result<Items>) {
    const { dataDir, signersFile, schedules, schedulesFile } = options;
    const group = dataDir === 'memory' ? undefined : groupDirOf(dataDir);
    this.#secrets = secrets;
    this.#folder = dataDir === 'memory' ? undefined : (group ?? dataDir);
    const defaults: ConfigFiles = this.#folder === undefined ? {} : configFilesIn(this.#folder);
    const policy = policyFileOf(options);
    const paths = {
      ...defaults,
      policy,
      approvers: policy && join(dirname(policy), APPROVERS_FILE),
      signers: signersFile ?? defaults.signers,
      schedules: schedulesFile,
    };
    this.files = Object.fromEntries(
      Object.entries(paths).flatMap(([section, file]) => (file ? [[section, resolve(file)]] : [])),
    );
    this.ownSections = new Set(
      options.ownConfig
        ? ([...DOCUMENTS, 'keys', 'secrets', ...REGISTRY_SECTIONS] as const)
        : differentFromGroup(this.files, group),
    );
    this.#givenSchedules = schedules && itemsOfSchedules(schedules);
    for (const [section, file] of Object.entries(this.files))
      if (file) this.#changes.set(section as FileSection, new FileChanges(file));
    const revoked = this.#folder && join(this.#folder, REVOKED_KEYS_FILE);
    const watched = [...Object.values(this.files), revoked, options.effects?.secretsFile];
    this.#anyChanges = new FileChanges(...watched.filter((file) => file !== undefined));
  }

  /** Returns the files in the data directory that look like configuration, and are not read. */
  ignoredFiles(): readonly MisnamedFile[] {
    if (this.#folder === undefined) return [];
    const { schedules } = configFilesIn(this.#folder);
    const isUnused = this.files.schedules === undefined && existsSync(schedules);
    const unused = { file: schedules, reason: 'a node reads only the file that --schedules names' };
    return [...misnamedFilesIn(this.#folder), ...(isUnused ? [unused] : [])];
  }

  /** Whether a file has changed, and has stayed the same since the previous call. */
  haveChanged(): boolean {
    return this.#anyChanges.hasChangedAndSettled();
  }

  /** Reads the files that have changed. Schedules are always read, because they include plan files. */
  async read(): Promise<void> {
    for (const section of FILE_SECTIONS) {
      const file = this.files[section];
      if (section === 'schedules') this.#read.set(section, await this.#readSchedules(file));
      else if (this.#changes.get(section)?.hasChanged())
        this.#read.set(section, await readConfigFile(section, file));
    }
    this.#read.set('secrets', this.#secrets());
    const revoked = this.#folder === undefined ? undefined : readRevokedKeys(this.#folder);
    if (revoked?.ok) this.revokedKeys = revoked.value;
  }

  /** The first content was checked when the node started. An edit may keep ambiguous times, but not add any. */
  async #readSchedules(file: string | undefined): Promise<Result<Items | undefined>> {
    if (file === undefined) return success(this.#givenSchedules);
    const read = await readConfigFile('schedules', file);
    if (!read.ok || !read.value) return read;
    const before = this.#validSchedules ?? read.value;
    const refused = refuseAmbiguous(read.value, (name) => [before.get(name)?.text], file);
    if (!refused) this.#validSchedules = read.value;
    return refused ?? read;
  }

  names(): readonly string[] {
    return [...this.#read.values()].flatMap((read) =>
      read.ok ? [...(read.value?.keys() ?? [])] : [],
    );
  }

  /** Returns null if the node has no such item, and undefined if its file is invalid. */
  item(name: string): Item | null | undefined {
    const read = this.#read.get(sectionOf(name));
    return read?.ok === false ? undefined : (read?.value?.get(name) ?? null);
  }

  hasFile(name: string): boolean {
    const read = this.#read.get(sectionOf(name));
    return read?.ok === true && read.value !== undefined;
  }

  /** Returns the error of each invalid file. */
  problems(): readonly (readonly [Section, string])[] {
    return [...this.#read].flatMap(([section, read]) =>
      read.ok ? [] : [[section, read.error.message] as const],
    );
  }
}

/** A node that was given other rules than the rest of its group is meant to differ. */
function differentFromGroup(files: ConfigFiles, group: string | undefined): readonly Section[] {
  const last = group === undefined ? undefined : readLastStart(group);
  if (group === undefined || !last?.ok) return [];
  const defaults = configFilesIn(group);
  const differs = (section: 'policy' | 'signers'): boolean =>
    ![defaults[section], last.value?.[section]].some(
      (shared) => shared !== undefined && resolve(shared) === files[section],
    );
  return [
    ...(differs('policy') ? (['policy', 'approvers'] as const) : []),
    ...(differs('signers') ? (['signers'] as const) : []),
  ];
}
