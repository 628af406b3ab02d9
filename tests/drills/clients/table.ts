/** Generates the manual's table of API clients from the first comment of each use. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import versions from './versions.json' with { type: 'json' };

export const MANUAL = join(import.meta.dirname, '../../../docs/reference/skills.md');
const FOLDER = join(import.meta.dirname, 'packages');
const TABLE = /(?<=\| Package \| Tested use \|\n\| --- \| --- \|\n)(\|.*\n)*/;

function rowOf(file: string): string {
  const [, packages = '', use] =
    /^\/\*\* (.*?): (.*) \*\//.exec(readFileSync(join(FOLDER, file), 'utf8')) ?? [];
  const named = packages.replace(
    /`(.*?)`/g,
    (quoted, name: keyof typeof versions) => `${quoted} ${versions[name]}`,
  );
  return `| ${named} | ${use} |\n`;
}

export const manualWithTable = (manual: string): string =>
  manual.replace(TABLE, readdirSync(FOLDER).sort().map(rowOf).join(''));
