/**
 * Each run that uses files gets a workspace folder, created on its first call. The folder is
 * removed when the run succeeds, or an hour after it fails, and it survives a restart as the run
 * does. A workspace of another node's run, whose end is not reported here, is removed after an idle
 * hour. All steps of a run share the workspace, and their operations are serialized.
 */

import { hash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { lstat, mkdir, readdir, rmdir, unlink } from 'node:fs/promises';
import { join } from 'node:path';
import {
  type Clock,
  failure,
  type Json,
  LIMITS,
  type Random,
  type Result,
  success,
  type TenantId,
} from '../../contracts/index.ts';
import { makeFolder } from '../../host/index.ts';
import { resultOf } from './file-errors.ts';
import type { FileRequest } from './file-request.ts';
import { type Admit, PathJail } from './path-jail.ts';
import { removeTree } from './remove-tree.ts';
import { serveFile } from './serve-file.ts';

export interface WorkspaceQuota {
  /** The total size of all files. Defaults to LIMITS.workspaceBytes. */
  readonly bytes: number;
  /** The number of files and folders. Defaults to LIMITS.workspaceFiles. */
  readonly files: number;
}

/** The tenant and run that own a workspace. */
export interface WorkspaceOwner {
  readonly tenant: TenantId;
  readonly run: string;
}

export interface WorkspacesOptions {
  /** A folder exclusive to this node. It is created on first use with mode 0700. */
  readonly folder: string;
  readonly quota: WorkspaceQuota;
  readonly ports: { readonly clock: Pick<Clock, 'monotonicMs'>; readonly random: Random };
  /**
   * Whether the run is active or suspended. By default, an idle workspace's run counts as finished.
   */
  readonly goesOn?: (owner: WorkspaceOwner) => Promise<boolean>;
}

interface Workspace {
  readonly owner: WorkspaceOwner;
  readonly folder: string;
  readonly opened: Promise<Result<PathJail>>;
  readonly used: { bytes: number; files: number };
  last: Promise<unknown>;
  usedAtMs: number;
  /** Set when the run has failed and the workspace is retained for a resume. */
  isRetained: boolean;
}

const OWNER_ONLY = 0o700;
const RETAINED_MAX = 50;

/** Manages the workspace folders of a node's runs. */
export class Workspaces {
  readonly #options: WorkspacesOptions;
  readonly #byOwner = new Map<string, Workspace>();
  #made: Promise<Result<unknown>> | undefined;

  constructor(options: WorkspacesOptions) {
    this.#options = options;
  }

  /**
   * Removes workspaces left by a previous incarnation of the node, except those of the given
   * unfinished runs.
   */
  prepare(unfinished: readonly WorkspaceOwner[] = []): Promise<Result<void>> {
    const { folder } = this.#options;
    const kept = new Map(unfinished.map((owner) => [nameOf(owner), owner]));
    return resultOf('.', async () => {
      if (kept.size === 0) return removeTree(folder);
      for (const entry of existsSync(folder)
        ? await readdir(folder, { withFileTypes: true })
        : []) {
        const owner = kept.get(entry.name);
        const path = join(folder, entry.name);
        if (owner) this.#workspaceOf(owner);
        else await (entry.isDirectory() ? removeTree(path) : unlink(path));
      }
    });
  }

  /**
   * Fails with OVERLOADED (LIMITS.workspaces are in use, or half of them by this tenant),
   * WORKSPACE_FULL or a path jail error.
   */
  async serve(owner: WorkspaceOwner, request: FileRequest): Promise<Result<Json>> {
    const workspace = this.#workspaceOf(owner);
    if (!workspace) {
      return failure('OVERLOADED', { reason: `${this.#byOwner.size} workspaces are in use` });
    }
    const served = workspace.last.then(async () => {
      const jail = await workspace.opened;
      return jail.ok ? serveFile(jail.value, request, this.#admitTo(workspace)) : jail;
    });
    workspace.last = served.catch(() => undefined);
    return served;
  }

  /**
   * Retains the workspace of a failed run so that it can be resumed. The oldest retained workspaces
   * are evicted first.
   */
  leave(owner: WorkspaceOwner): void {
    const workspace = this.#byOwner.get(keyOf(owner));
    if (workspace) workspace.isRetained = true;
    const left = [...this.#byOwner.values()].filter(({ isRetained: isLeft }) => isLeft);
    for (const oldest of left.slice(0, Math.max(0, left.length - RETAINED_MAX)))
      void this.end(oldest.owner);
  }

  /** Removes the workspace of a run, if it has one. */
  async end(owner: WorkspaceOwner): Promise<void> {
    const key = keyOf(owner);
    const workspace = this.#byOwner.get(key);
    this.#byOwner.delete(key);
    if (workspace) await remove(workspace);
  }

  /** Removes the workspaces of the matching runs. */
  async endAll(matches: (owner: WorkspaceOwner) => boolean): Promise<void> {
    for (const { owner } of [...this.#byOwner.values()]) if (matches(owner)) await this.end(owner);
  }

  async endIdle(): Promise<void> {
    const oldestMs = this.#options.ports.clock.monotonicMs() - LIMITS.workspaceIdleMs;
    for (const [key, workspace] of [...this.#byOwner]) {
      if (workspace.usedAtMs >= oldestMs || (await this.#isRunActive(workspace))) continue;
      this.#byOwner.delete(key);
      await remove(workspace);
    }
  }

  get count(): number {
    return this.#byOwner.size;
  }

  /** Removes the workspaces of finished runs, and the parent folder if it is then empty. */
  async close(): Promise<void> {
    const all = [...this.#byOwner.values()];
    this.#byOwner.clear();
    await Promise.all(
      all.map(async (workspace) =>
        (await this.#isRunActive(workspace)) ? closeJail(workspace) : remove(workspace),
      ),
    );
    if (this.#made) await rmdir(this.#options.folder).catch(() => undefined);
  }

  async #isRunActive({ owner }: Workspace): Promise<boolean> {
    return (await this.#options.goesOn?.(owner)) ?? false;
  }

  #workspaceOf(owner: WorkspaceOwner): Workspace | undefined {
    const { clock } = this.#options.ports;
    const key = keyOf(owner);
    const known = this.#byOwner.get(key);
    if (known) {
      known.usedAtMs = clock.monotonicMs();
      known.isRetained = false;
      return known;
    }
    if (this.#byOwner.size >= LIMITS.workspaces || this.#isTenantAtLimit(owner)) return undefined;
    const folder = join(this.#options.folder, nameOf(owner));
    const used = { bytes: 0, files: 0 };
    const workspace: Workspace = {
      owner,
      folder,
      used,
      opened: this.#open(folder, used),
      last: Promise.resolve(),
      usedAtMs: clock.monotonicMs(),
      isRetained: false,
    };
    this.#byOwner.set(key, workspace);
    return workspace;
  }

  /** Whether the tenant already holds its fair share of workspaces. */
  #isTenantAtLimit({ tenant }: WorkspaceOwner): boolean {
    const own = [...this.#byOwner.values()].filter((each) => each.owner.tenant === tenant);
    return own.length >= LIMITS.workspaces / 2;
  }

  async #open(folder: string, used: Workspace['used']): Promise<Result<PathJail>> {
    this.#made ??= resultOf('.', async () => {
      makeFolder(this.#options.folder);
    });
    const made = await this.#made;
    if (!made.ok) return made;
    const own = await resultOf('.', async () => {
      if (existsSync(folder)) await count(folder, used);
      else await mkdir(folder, { mode: OWNER_ONLY });
    });
    return own.ok ? PathJail.open(folder, { random: this.#options.ports.random }) : own;
  }

  #admitTo({ used }: Workspace): Admit {
    const { quota } = this.#options;
    return ({ bytes, files }) => {
      if (bytes > 0 && used.bytes + bytes > quota.bytes) {
        return failure('WORKSPACE_FULL', { limit: quota.bytes, unit: 'bytes' });
      }
      if (files > 0 && used.files + files > quota.files) {
        return failure('WORKSPACE_FULL', { limit: quota.files, unit: 'files and folders' });
      }
      used.bytes += bytes;
      used.files += files;
      return success(undefined);
    };
  }
}

const keyOf = ({ tenant, run }: WorkspaceOwner): string => JSON.stringify([tenant, run]);

/** The name is a hash, so no tenant, run or skill controls the path. */
const nameOf = (owner: WorkspaceOwner): string => hash('sha256', keyOf(owner)).slice(0, 32);

/** Adds the files that the run wrote before a restart to its usage. */
async function count(folder: string, used: Workspace['used']): Promise<void> {
  for (const entry of await readdir(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    used.files++;
    if (entry.isDirectory()) await count(path, used);
    else used.bytes += (await lstat(path)).size;
  }
}

async function closeJail({ opened, last }: Workspace): Promise<void> {
  await last;
  const jail = await opened;
  if (jail.ok) await jail.value.close();
}

async function remove(workspace: Workspace): Promise<void> {
  const { folder } = workspace;
  await closeJail(workspace);
  // Anything that cannot be removed now is removed at the next start.
  await resultOf('.', () => removeTree(folder));
}
