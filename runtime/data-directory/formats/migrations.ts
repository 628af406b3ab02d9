/** Every migration, oldest first. The last one produces DATA_FORMAT. */
import { fromFormat1 } from './format-1/migration.ts';
import { fromFormat2 } from './format-2/migration.ts';
import { fromFormat3 } from './format-3/migration.ts';
import { fromFormat4 } from './format-4/migration.ts';
import { fromFormat5 } from './format-5/migration.ts';
import type { Migration } from './migration.ts';

const MIGRATIONS: readonly Migration[] = [
  fromFormat1,
  fromFormat2,
  fromFormat3,
  fromFormat4,
  fromFormat5,
];

/** The migrations that lead from `format` to the current one. */
export const migrationsFrom = (format: number): readonly Migration[] =>
  MIGRATIONS.filter(({ from }) => from >= format);
