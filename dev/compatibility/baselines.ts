/** The stored baselines: what each release offered. Only `dev/baseline.ts` writes them. */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { Surface } from './surface.ts';
import type { TypeGraph } from './type-graph.ts';

/** The commits that the compatibility promise covers, oldest first. */
export const RELEASES = ['10e3ca1', '7ea7b46b', '028dcbf6', '60d2dff7', '454d930a'] as const;

export interface Baseline extends Surface {
  readonly types: TypeGraph;
  /** The example programs and the files that they read, by their path below `examples/`. */
  readonly examples: Readonly<Record<string, string>>;
}

export const baselineFile = (release: string): string =>
  fileURLToPath(new URL(`../../tests/fixtures/api-baselines/${release}.jsonl`, import.meta.url));

/** The archive of a release's whole folder `examples/`. Only the last release has one. */
export const examplesFile = (release: string): string =>
  baselineFile(release).replace(/\.jsonl$/, '-examples.zip');

/** These are written one member a line, so that a search finds a command or an operation. */
const SPLIT = /^(\w+|types\.(nodes|exports)|http\.paths)?$/;

/** Each line is a path and the value there. */
export function baselineText(value: unknown, path: readonly string[] = []): string {
  if (!SPLIT.test(path.join('.'))) return `${JSON.stringify([path, value])}\n`;
  const members = Object.entries(value as object).map(([name, inner]) =>
    baselineText(inner, [...path, name]),
  );
  return `${JSON.stringify([path, Array.isArray(value) ? [] : {}])}\n${members.join('')}`;
}

/** @throws when the baseline is missing: a guard without its baseline guards nothing */
export function readBaseline(release: string): Baseline {
  const top: Record<string, unknown> = {};
  for (const line of readFileSync(baselineFile(release), 'utf8').trimEnd().split('\n')) {
    const [path, value] = JSON.parse(line) as [readonly string[], unknown];
    const names = ['baseline', ...path];
    const parent = names.slice(0, -1).reduce((at, name) => at[name] as typeof top, top);
    parent[names.at(-1) as string] = value;
  }
  return top.baseline as Baseline;
}
