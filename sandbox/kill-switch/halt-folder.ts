/**
 * Stores a node's halt orders in `halts/` in the data directory, one atomically written and synced
 * file per record. Separate files let a command add an order next to a hung node without either
 * overwriting the other. An unreadable file halts the node, because the kill switch must never lose
 * an order.
 */

import { hash } from 'node:crypto';
import fs from 'node:fs';
import { join } from 'node:path';
import { canonicalJson, failure, type Result, reasonOf, success } from '../../contracts/index.ts';
import { makeFolder } from '../../host/index.ts';
import { writeFileDurably } from '../../store/sqlite/database-file.ts';
import { mergeRecords } from './active-orders.ts';
import { DAMAGED, type HaltOrder, type HaltRecord, readHaltRecord } from './halt-order.ts';

export interface HaltFolderContent {
  readonly records: readonly HaltRecord[];
  /**
   * One synthetic order per unreadable file. It stays active until the file is repaired or
   * quarantined.
   */
  readonly damage: readonly HaltOrder[];
}

export const HALT_FOLDER = 'halts';
const OWNER_ONLY = 0o600;
const FILE = /^(h-[0-9a-f]{16})\.json$/;
const FILE_BYTES_MAX = 16 * 1024;
const DIGEST_CHARACTERS = 16;

/** A node's halt orders on disk, readable by every thread. */
export class HaltFolder {
  readonly path: string;
  #seen = '';
  #isSettled = false;

  constructor(dataDir: string) {
    this.path = join(dataDir, HALT_FOLDER);
  }

  /** Never throws. Every problem is reported as damage. */
  read(): HaltFolderContent {
    const version = this.#version();
    this.#isSettled = version === this.#seen;
    this.#seen = version;
    const records: HaltRecord[] = [];
    const damage: HaltOrder[] = [];
    let names: readonly string[] = [];
    try {
      names = fs.readdirSync(this.path).filter((name) => name.endsWith('.json'));
    } catch (thrown) {
      if ((thrown as NodeJS.ErrnoException).code !== 'ENOENT')
        damage.push(damageOf('halts', `${this.path} cannot be read: ${reasonOf(thrown)}`));
    }
    for (const name of names) {
      const record = this.#readFile(name);
      if (typeof record === 'string')
        damage.push(damageOf(name, `${join(this.path, name)}: ${record}`));
      else records.push(record);
    }
    return { records, damage };
  }

  /**
   * Returns the content if it may have changed since the last poll. File timestamps have the
   * resolution of a kernel tick, so a change is read again on the next poll, and polls must be more
   * than a tick apart.
   */
  changed(): HaltFolderContent | undefined {
    return this.#isSettled && this.#version() === this.#seen ? undefined : this.read();
  }

  /**
   * Merges a record into the file for its ID. Fails with FILE_UNREADABLE if it cannot be written.
   */
  keep(record: HaltRecord): Result<void> {
    const file = join(this.path, `${record.id}.json`);
    try {
      makeFolder(this.path);
      const before = this.#readFile(`${record.id}.json`);
      const merged = typeof before === 'string' ? record : mergeRecords(before, record);
      const text = canonicalJson(merged);
      writeFileDurably(file, `${text}\n${digestOf(text)}\n`, OWNER_ONLY);
      return success(undefined);
    } catch (thrown) {
      return failure('FILE_UNREADABLE', { file, reason: reasonOf(thrown) });
    }
  }

  /** Deletes a released record. */
  forget(id: string): void {
    fs.rmSync(join(this.path, `${id}.json`), { force: true });
  }

  /**
   * Quarantines the damaged file behind a synthetic order, so that it no longer halts the node.
   * Returns false if there is no such file.
   */
  quarantine(id: string): boolean {
    const name = id.slice(DAMAGED.length);
    if (!id.startsWith(DAMAGED) || !/^[\w.-]+$/.test(name)) return false;
    try {
      fs.renameSync(join(this.path, name), join(this.path, `${name}.damaged`));
      return true;
    } catch {
      return false;
    }
  }

  #readFile(name: string): HaltRecord | string {
    const [, id] = FILE.exec(name) ?? [];
    if (id === undefined) return 'the file name is not a halt order ID';
    try {
      const text = fs.readFileSync(join(this.path, name), 'utf8');
      if (text.length > FILE_BYTES_MAX) return 'the file is too large';
      const [body = '', digest, ...rest] = text.split('\n');
      if (digestOf(body) !== digest || rest.join('') !== '') return 'the file is damaged';
      const record = readHaltRecord(JSON.parse(body));
      if (typeof record === 'string') return record;
      return record.id === id ? record : 'the file contains a different order';
    } catch (thrown) {
      return reasonOf(thrown);
    }
  }

  /**
   * Returns a version stamp of the folder. Every write renames a temporary file, which changes the
   * folder's timestamp.
   */
  #version(): string {
    try {
      const { mtimeNs, ino } = fs.statSync(this.path, { bigint: true });
      return `${ino} ${mtimeNs}`;
    } catch (thrown) {
      return String((thrown as NodeJS.ErrnoException).code);
    }
  }
}

const digestOf = (text: string): string => hash('sha256', text).slice(0, DIGEST_CHARACTERS);

const damageOf = (name: string, reason: string): HaltOrder => ({
  id: `${DAMAGED}${name}`,
  scope: { kind: 'all' },
  reach: 'local',
  reason: reason.slice(0, 500),
  by: 'the node itself',
  atMs: 0,
  signed: null,
});
