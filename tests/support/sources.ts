/** The sources as the tests of the house read them, without the probes that one of these tests lays among them for a moment. */
import { readdirSync, readFileSync } from 'node:fs';
import { posix as path } from 'node:path';
import { fileURLToPath } from 'node:url';

export const ROOT = fileURLToPath(new URL('../../', import.meta.url));
/** Each room imports only those before it. */
export const ROOMS = [
  'contracts',
  'host',
  'transport',
  'telemetry',
  'kernel',
  'store',
  'supervisor',
  'cluster',
  'sandbox',
  'skills',
  'actors',
  'runs',
  'runtime',
  'ops',
  'chaos',
  'api',
  'features',
  'cli',
] as const;
/** What the package is entered by. */
export const DOORS = ['index.ts', 'plan.ts', 'skill.ts', 'testing.ts'] as const;
/** Where probes are laid. */
export const PROBES = 'lint-probe';

/** What the package is made of, as paths from the root of the repository. */
export const sourceFiles = (): readonly string[] => [
  ...DOORS,
  ...ROOMS.flatMap((room) =>
    readdirSync(`${ROOT}${room}`, { recursive: true, encoding: 'utf8' })
      .filter((file) => file.endsWith('.ts') && !file.includes(PROBES))
      .map((file) => `${room}/${file}`),
  ),
];

/** Files that are loaded when `entries` are: imports and re-exports that are not of types alone, and not made later. */
export function loadedBy(...entries: readonly string[]): ReadonlySet<string> {
  const seen = new Set<string>();
  const visit = (file: string): void => {
    if (seen.has(file)) return;
    seen.add(file);
    const text = readFileSync(path.join(ROOT, file), 'utf8');
    for (const [, specifier = ''] of text.matchAll(
      /^(?:import|export)\s+(?!type\b)[^;]*?from '(\.[^']+)';/gm,
    ))
      visit(path.join(path.dirname(file), specifier));
  };
  entries.forEach(visit);
  return seen;
}
