/** Connects a bundle with the author's files for a debugger. */
import { pathToFileURL } from 'node:url';
import { decode } from '@jridgewell/sourcemap-codec';
import type { SkillPackage } from '../../contracts/index.ts';
import { originOf } from './build-origins.ts';
import { mapComment, splitModule } from './inline-map.ts';

/** Returns a source map comment with the URLs of the files, or an empty text if they are unknown. */
export function debugMapOf(skill: SkillPackage): string {
  const { files } = originOf(skill) ?? {};
  return files ? debugMapIn(skill.source, (_, at) => files[at]) : '';
}

/** Returns the source map comment of a bundle, with the URL of each source for which `fileOf` returns a path. */
export function debugMapIn(
  source: string,
  fileOf: (name: string, at: number) => string | null | undefined,
): string {
  const map = splitModule(source)?.map;
  if (!map) return '';
  const { version, names, mappings } = map;
  const sources = map.sources.map((name, at) => {
    const file = fileOf(name, at);
    return file ? pathToFileURL(file).href : name;
  });
  return mapComment({ version, sources, names, mappings });
}

/**
 * Returns the line of a workflow's bundle for a place such as `order.ts:4:9`, or else the line that
 * defines the workflow. Lines count from 1.
 */
export function bundleLineOf({ source }: SkillPackage, place = ''): number {
  const { text = '', map } = splitModule(source) ?? {};
  const [, file, line, column] = /^(.+):(\d+):(\d+)$/.exec(place) ?? [];
  const mapped = decode(map?.mappings ?? '').findIndex((segments) =>
    segments.some(
      ([, from = -1, fromLine, fromColumn]) =>
        map?.sources[from] === file &&
        fromLine === Number(line) - 1 &&
        fromColumn === Number(column) - 1,
    ),
  );
  if (mapped >= 0) return mapped + 1;
  const [, variable = 'definition'] = /^ {2}(\S+) as definition,?$/m.exec(text) ?? [];
  return text.slice(0, text.lastIndexOf(`\nvar ${variable} = `) + 1).split('\n').length;
}
