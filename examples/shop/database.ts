import { readFile } from 'node:fs/promises';
import pg from 'pg';

export const db: pg.Pool = new pg.Pool({ connectionString: process.env.DATABASE_URL });

// Without a listener, a restart of the database would end the process.
db.on('error', (error) => console.error(`lost a database connection: ${error.message}`));

export async function createTables(): Promise<void> {
  await db.query(await readFile(new URL('./schema.sql', import.meta.url), 'utf8'));
}
