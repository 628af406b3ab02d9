/** Lists, measures and erases whole namespaces of the on-disk key-value store. */
import type { DatabaseSync } from 'node:sqlite';
import {
  type KeyValueSpaces,
  type Result,
  resultOf,
  success,
  valueIn,
} from '../../contracts/index.ts';
import { spaceWriter } from './key-value-file.ts';
import type { SpaceCounters } from './key-value-rules.ts';

interface SqliteSpacesParts {
  readonly database: DatabaseSync;
  /** Does work in the store's next transaction. */
  readonly submit: <T>(bytes: number, work: () => Result<T>) => Promise<Result<T>>;
  readonly evictExpired: (space: string) => void;
  readonly counters: (space: string) => SpaceCounters;
}

const ROWS_AT_ONCE = 200;
const SELECT_SPACES = "SELECT space FROM spaces WHERE space > ?1 AND space < ?1 || '~'";
const SELECT_BYTES =
  'SELECT total(octet_length(key) + octet_length(value)) AS bytes FROM entries WHERE space = ?';
const DELETE_ROWS = `DELETE FROM entries WHERE space = ?1 AND key IN (
  SELECT key FROM entries WHERE space = ?1 LIMIT ${ROWS_AT_ONCE}) RETURNING value IS NOT NULL AS isLive`;

export function sqliteSpaces({
  database,
  submit,
  evictExpired,
  counters,
}: SqliteSpacesParts): KeyValueSpaces {
  /** Returns the number of deleted keys, or undefined once the namespace no longer exists. */
  const deleteSome = (space: string): number | undefined => {
    const { live, deleted, floor } = counters(space);
    const rows = database.prepare(DELETE_ROWS).all(space);
    if (rows.length === 0)
      return void database.prepare('DELETE FROM spaces WHERE space = ?').run(space);
    const keys = rows.filter(({ isLive }) => isLive).length;
    spaceWriter(database)(space, {
      live: live - keys,
      deleted: deleted - (rows.length - keys),
      floor,
    });
    return keys;
  };
  const deleteAll = async (space: string): Promise<number> => {
    for (let total = 0; ;) {
      const keys = valueIn(await submit(0, () => success(deleteSome(space))));
      if (keys === undefined) return total;
      total += keys;
    }
  };
  return {
    ofTenant: (tenant) =>
      submit(0, () => {
        const rows = database.prepare(SELECT_SPACES).all(`skill/${tenant}/`);
        return success(rows.map(({ space }) => String(space)));
      }),
    bytesOf: (space) =>
      submit(0, () => {
        evictExpired(space);
        return success(Number(database.prepare(SELECT_BYTES).get(space)?.bytes));
      }),
    erase: (space) =>
      resultOf(async () => {
        await deleteAll(`writers/${space}`);
        await deleteAll(`displaced/${space}`);
        return deleteAll(space);
      }),
  };
}
